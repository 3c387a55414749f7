package task

import (
	"reflect"
	"testing"
)

func TestKeys_EachFieldBelongsToOneSetting(t *testing.T) {
	for field := range reflect.TypeFor[Settings]().Fields() {
		var s Settings
		switch value := reflect.ValueOf(&s).Elem().FieldByName(field.Name); {
		case value.CanInt():
			value.SetInt(1)
		case value.Kind() == reflect.Bool:
			value.SetBool(true)
		default:
			value.SetString("x")
		}
		key := s.Differences(Settings{})
		if key == 0 || key&(key-1) != 0 || s.Only(key) != s {
			t.Errorf("%s belongs to the settings %b", field.Name, key)
		}
	}
}

func TestDerive_MostSpecificWins(t *testing.T) {
	policy := Settings{EverySeconds: 300, KeepTarget: "last=1", Window: "22:00-06:00", LimitBytesPerSecond: 9000}
	place := Settings{EverySeconds: 86400, Schedule: "0 2 * * *", KeepTarget: "last=2"}.Layer(KeyFrequency | KeyKeepTarget | KeyWindow)
	own := Settings{EverySeconds: 60}.Layer(KeyFrequency)
	want := Settings{EverySeconds: 60, KeepTarget: "last=2", LimitBytesPerSecond: 9000}
	if got := Derive(policy, place, own); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPatch_KeysCoverEachField(t *testing.T) {
	for field := range reflect.TypeFor[Patch]().Fields() {
		var p Patch
		reflect.ValueOf(&p).Elem().FieldByName(field.Name).Set(reflect.New(field.Type.Elem()))
		if key := p.Keys(); key == 0 || key&(key-1) != 0 {
			t.Errorf("%s gives the settings %b", field.Name, key)
		}
	}
}

func TestLayer_PatchGivesExactlyItsSettings(t *testing.T) {
	layer := Settings{EverySeconds: 60, KeepTarget: "last=2", Ignore: "*.iso"}.Layer(KeyFrequency | KeyWindow | KeyIgnore)
	base := Settings{EverySeconds: 86400, Schedule: "0 2 * * *", KeepTarget: "last=9", Window: "22:00-06:00"}
	if p := layer.Patch(); p.Keys() != layer.Keys || p.Apply(base) != layer.Over(base) {
		t.Errorf("the patch gives %b, and turns the base into %+v", p.Keys(), p.Apply(base))
	}
}
