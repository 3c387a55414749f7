package web

import (
	"net/url"
	"testing"

	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

func TestEditSettings_RetentionInputs(t *testing.T) {
	const stored = "last=24,daily=14"
	for _, c := range []struct {
		stored, posted string
		want           string // empty: no change
		isInvalid      bool
	}{
		{stored: stored, posted: "keep-target.last=24&keep-target.hourly=&keep-target.daily=14&keep-target.weekly=0"},
		{stored: stored, posted: "keep-target.last=&keep-target.yearly=+3+", want: "yearly=3"},
		{stored: stored, posted: "keep-target=7+days", want: "last=24,hourly=26,daily=9"},
		{stored: stored, posted: "keep-target=5", want: "last=5"},
		{stored: stored, posted: "keep-target=", want: defaultSettings(false).KeepTarget},
		{stored: stored, posted: "keep-target.last=0&keep-target.daily=", isInvalid: true},
		{stored: stored, posted: "keep-target.last=24&keep-target.daily=-1", isInvalid: true},
		{stored: stored, posted: "keep-target.last=24&keep-target.daily=10000", isInvalid: true},
		{stored: stored, posted: "keep-target.last=24,daily%3D14", isInvalid: true},
		{stored: "last=2,quarterly=4", posted: "keep-target=last%3D2,quarterly%3D4"},
	} {
		current := defaultSettings(false)
		current.KeepTarget = c.stored
		e := editSettings(current, false)
		values, err := url.ParseQuery(c.posted + "&keep-source.last=2&every=5m")
		if err != nil {
			t.Fatal(err)
		}
		form.JoinGroups(values, e.fields)
		err = (&form.State{Form: &form.Form{Fields: e.fields}}).Parse(values, true)
		got := ""
		if e.patch.KeepTarget != nil {
			got = *e.patch.KeepTarget
		}
		e.patch.KeepTarget = nil
		if (err != nil) != c.isInvalid || got != c.want || e.patch != (task.Patch{}) {
			t.Errorf("%s: %q, %v, other changes %+v; want %q", c.posted, got, err, e.patch, c.want)
		}
	}
	if inputs := new(form.KeepGroup).Inputs("last=2,quarterly=4"); inputs != nil {
		t.Errorf("numbers %v stand for a rule that they cannot express", inputs)
	}
}
