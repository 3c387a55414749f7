package tasks

import (
	"reflect"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
)

func merge(s *task.Settings, text []byte) error {
	patch, err := ParsePatch(text)
	if err != nil {
		return err
	}
	*s, err = patched(state.Task{Settings: *s}, patch)
	return err
}

func TestMerge_ChangesOnlyNamedSettings(t *testing.T) {
	before := control.TaskSettings{EverySeconds: 300, KeepSource: 7, KeepTarget: "last=500", Window: "22:00-06:00"}
	got, want := before, before
	want.EverySeconds, want.Window = 60, ""
	if err := merge(&got, []byte(`{"every_seconds":60,"window":""}`)); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestMerge_RejectsInvalidSettings(t *testing.T) {
	for patch, code := range map[string]string{
		`{"every_seconds":59}`:              problem.CodeFrequencyTooSmall,
		`{"keep_source":1001}`:              problem.CodeUsage,
		`{"keep_target":"often"}`:           problem.CodeUsage,
		`{"verify_every_seconds":60}`:       problem.CodeUsage,
		`{"unknown":1}`:                     problem.CodeUsage,
		`{"window":"night"}`:                problem.CodeBadWindow,
		`{"outside_bytes_per_second":2048}`: problem.CodeBadWindow,
		`{"limit_bytes_per_second":1}`:      problem.CodeBadRate,
	} {
		settings := withDefaults(Request{Settings: control.TaskSettings{EverySeconds: 60}}, control.TaskSettings{})
		if err := merge(&settings, []byte(patch)); err == nil || problem.AsError(err).Code != code {
			t.Errorf("%s: got %v, want code %s", patch, err, code)
		}
	}
}

func TestWithDefaults_InheritsEverySetting(t *testing.T) {
	var inherited control.TaskSettings
	for _, field := range reflect.ValueOf(&inherited).Elem().Fields() {
		switch {
		case field.CanInt():
			field.SetInt(77)
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		default:
			field.SetString("inherited")
		}
	}
	want := inherited
	want.EverySeconds = 60
	want.Schedule = "" // the interval replaces it
	if got := withDefaults(Request{Settings: control.TaskSettings{EverySeconds: 60}}, inherited); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
