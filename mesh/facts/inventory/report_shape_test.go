package inventory

import (
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestSameShape_IgnoresOnlyTheProgressOfRuns(t *testing.T) {
	later := time.Unix(2e9, 0)
	for name, c := range map[string]struct {
		change func(*Task)
		same   bool
	}{
		"commit":             {func(t *Task) { t.Base, t.CommittedAt, t.BasePosition.Sequence = btrfs.UUID{1}, later, 7 }, true},
		"run without change": {func(t *Task) { t.AsOf, t.Due = later, true }, true},
		"failed run":         {func(t *Task) { t.Failing, t.Failure = true, "no space" }, true},
		"another fetch":      {func(t *Task) { t.CreatedAt = later }, true},
		"renamed share":      {func(t *Task) { t.ShareName = "pictures" }, false},
		"renamed task":       {func(t *Task) { t.Name = "pictures-nas-b" }, false},
		"renamed part":       {func(t *Task) { t.Parts = []Part{{Path: "originals"}} }, false},
		"deleted share":      {func(t *Task) { t.Drift = Deleted }, false},
		"other policy":       {func(t *Task) { t.Policy = "offsite" }, false},
		"stand-in":           {func(t *Task) { t.StandIn = true }, false},
	} {
		before := Task{Name: "photos-nas-b", ShareName: "photos", Policy: "everything", Parts: []Part{{Path: "raw"}}}
		after := before
		c.change(&after)
		if got := sameShape(Report{Tasks: []Task{before}}, Report{Tasks: []Task{after}}); got != c.same {
			t.Errorf("%s: sameShape = %v, want %v", name, got, c.same)
		}
	}
}

// After a kill, the stored goals judge the shares until the policies have been applied.
func TestSameShape_CountsTheGoals(t *testing.T) {
	if sameShape(Report{Goals: []Goal{{Wanted: 2}}}, Report{Goals: []Goal{{Wanted: 1}}}) {
		t.Error("a report that wants fewer copies is not stored")
	}
}
