package inventory

import (
	"testing"

	"btrmesh/state"
	"btrmesh/state/task"
)

func TestReport_LeavesOut(t *testing.T) {
	for name, test := range map[string]struct {
		policy, partPool string
		partPhase        task.Phase
		want             bool
	}{
		"sent elsewhere":     {"some", "usb", task.Active, true},
		"sent there before":  {"some", "tank", task.Archived, true},
		"sent there by hand": {"some", "tank", task.Active, false},
		"other policy":       {"all", "usb", task.Active, false},
		"no policy":          {"", "usb", task.Active, false},
	} {
		r := Report{
			Policies: []state.Policy{{Name: "some", Exclude: []string{"*/raw"}}, {Name: "all"}},
			Tasks:    []Task{{ShareName: "photos/raw", TargetPool: test.partPool, Phase: test.partPhase}},
		}
		if got := r.LeavesOut(Task{Policy: test.policy, TargetPool: "tank"}, "photos/raw"); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
