package setting

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

func read(name, text string) (task.Settings, error) {
	var patch task.Patch
	fields := Inputs()
	err := fields[slices.IndexFunc(fields, func(f Input) bool { return f.Name == name })].Read(&patch, name, text)
	return patch.Apply(task.Settings{}), err
}

func TestInputs_AcceptOrdinaryInput(t *testing.T) {
	night := task.Settings{Window: "22:00-06:00"}
	for line, want := range map[string]task.Settings{
		"every 60 min":                 {EverySeconds: 3600},
		"every daily":                  {EverySeconds: 86400},
		"at 2am":                       {Schedule: "0 2 * * *"},
		"schedule 02:30":               {Schedule: "30 2 * * *"},
		"schedule 0 3 * * 5-7":         {Schedule: "0 3 * * 5-7"},
		"schedule @Weekly":             {Schedule: "@weekly"},
		"window 10pm-6am":              night,
		"window 22:00–06:00":           night,
		"window 22:00 - 06:00":         night,
		"window 22:00 to 6:00":         night,
		"window 22:00-24:00":           {Window: "22:00-00:00"},
		"window any time":              {},
		"bwlimit OFF":                  {},
		"bwlimit 0":                    {},
		"verify-every never":           {},
		"keep-source 010":              {KeepSource: 10},
		"keep-source 7 days":           {KeepSourcePolicy: "last=24,hourly=26,daily=9"},
		"keep-target 30d":              {KeepTarget: "last=24,hourly=26,daily=32"},
		"keep-target 24 Yearly=3":      {KeepTarget: "last=24,yearly=3"},
		"keep-target 48h 4w 6 months":  {KeepTarget: "last=24,hourly=50,daily=14,weekly=8,monthly=8"},
		"keep-target 1 year":           {KeepTarget: "last=24,hourly=24,daily=14,weekly=8,monthly=14,yearly=1"},
		"keep-target last=2, 1 day":    {KeepTarget: "last=2,hourly=26,daily=1"},
		"keep-target 7 daily":          {KeepTarget: "last=24,hourly=24,daily=7"},
		"keep-target yearly=1":         {KeepTarget: "last=24,hourly=24,daily=14,weekly=8,monthly=6,yearly=1"},
		"keep-target last=24, daily=7": {KeepTarget: "last=24,daily=7"},
	} {
		name, text, _ := strings.Cut(line, " ")
		if got, err := read(name, text); err != nil || got != want {
			t.Errorf("%s = %+v, %v; want %+v", line, got, err, want)
		}
	}
}

func TestInputs_RejectUnclearInput(t *testing.T) {
	for _, line := range []string{
		"every 59", "every 1m0.5s", "at 25:00", "schedule 0 0 30 2 *", "schedule TZ=UTC", "schedule @every 1s", "schedule 5",
		"window 10-6pm", "window never", "window 22:00-06:00,outside=off", "bwlimit 0.5", "keep-source 0", "keep-source 1.5",
		"keep-target 6m", "keep-target last=1,last=2", "keep-target off", "keep-target 1,000",
	} {
		name, text, _ := strings.Cut(line, " ")
		if got, err := read(name, text); err == nil {
			t.Errorf("%s = %+v; want an error", line, got)
		}
	}
}

// randomAmount is spread evenly over the orders of magnitude from 1<<least to 1<<most.
func randomAmount(r *rand.Rand, least, most int) int64 {
	n := int64(1) << (least + r.IntN(most-least))
	return n + r.Int64N(n)
}

func TestInputs_ReadTheirOwnTextExactly(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		want := task.Settings{
			EverySeconds: randomAmount(r, 6, 24), VerifyEverySeconds: r.Int64N(50) * 3600, KeepSource: 1 + r.Int64N(1000),
			KeepTarget:          plan.Keep{Last: 1 + r.IntN(9), Daily: r.IntN(3), Yearly: r.IntN(3)}.String(),
			Window:              plan.Window{Begin: r.IntN(720), End: 720 + r.IntN(720)}.String(),
			LimitBytesPerSecond: randomAmount(r, 10, 40), OutsideBytesPerSecond: r.Int64N(3) << 20,
		}
		if r.IntN(2) == 0 {
			want.EverySeconds, want.Schedule = 0, fmt.Sprintf("%d %d * * %c", r.IntN(60), r.IntN(24), "*1"[r.IntN(2)])
		}
		var patch task.Patch
		for _, f := range Inputs() {
			if text := f.Text(want); text != "" {
				if err := f.Read(&patch, f.Name, text); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := patch.Apply(task.Settings{}); got != want {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		schedule := "schedule"
		if want.Schedule == "" {
			schedule = "every"
		}
		for i, name := range []string{schedule, "keep-source", "keep-target", "bwlimit", "window", "verify-every", "delta"} {
			if _, err := read(name, All[i].Show(want, quantity.IEC)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestAll_DescribesEveryField(t *testing.T) {
	for field := range reflect.TypeFor[task.Settings]().Fields() {
		var changed task.Settings
		value := reflect.ValueOf(&changed).Elem().FieldByName(field.Name)
		switch {
		case value.CanInt():
			value.SetInt(77)
		case value.Kind() == reflect.Bool:
			value.SetBool(true)
		default:
			value.SetString("77")
		}
		if got := Changed(task.Settings{}, changed); len(got) != 1 {
			t.Errorf("%d settings describe the field %s, want 1", len(got), field.Name)
		}
		if got := changed.Patch().Apply(task.Settings{}); got != changed {
			t.Errorf("task.Patch does not carry the field %s", field.Name)
		}
	}
	for _, in := range Inputs() {
		if in.usage == "" || in.Label == "" || in.Help == "" {
			t.Errorf("%s lacks its usage, label or help", in.Name)
		}
	}
}

func TestDefaults_AreValid(t *testing.T) {
	keep := plan.DefaultKeep().String()
	if got, want := Defaults(true), (task.Settings{KeepSourcePolicy: keep}); got != want {
		t.Errorf("without a target: got %+v, want %+v", got, want)
	}
	if got, want := Defaults(false), (task.Settings{KeepSource: 2, KeepTarget: keep, VerifyEverySeconds: 30 * 86400}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
