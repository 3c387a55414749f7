package warning

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
)

// lateTask returns a task that is late for the given reason.
func lateTask(share, target string, lag float64, reason string) control.Task {
	t := taskWithLag(share, target, lag)
	t.State, t.Reason = control.StateLate, phrase.Of(reason)
	return t
}

func TestWithTasks_OneConditionPerCause(t *testing.T) {
	away := control.Condition{Code: warncode.ApplianceOffline, Subject: "b", Level: control.Degraded, Text: "b has been offline for 9m."}
	for name, c := range map[string]struct {
		tasks []control.Task
		want  []string
	}{
		"nothing follows": {[]control.Task{taskWithLag("photos", "c", 60)}, []string{"degraded, can wait: b has been offline for 9m."}},
		"a late task": {
			[]control.Task{lateTask("photos", "b", 700, "b did not answer")},
			[]string{"degraded: b has been offline for 9m; photos-b is late (lag 11m40s, interval 5m)."},
		},
		"with another copy": {
			[]control.Task{lateTask("photos", "b", 700, "b did not answer"), taskWithLag("photos", "c", 60)},
			[]string{"degraded, can wait: b has been offline for 9m; photos-b is late (lag 11m40s, interval 5m)."},
		},
		"a very late one": {
			[]control.Task{lateTask("photos", "b", 4000, "b did not answer")},
			[]string{"critical: b has been offline for 9m; photos-b is late (lag 1h06m, interval 5m)."},
		},
		"for another reason": {
			[]control.Task{lateTask("photos", "c", 700, "it is slow")},
			[]string{"degraded, can wait: b has been offline for 9m.", "degraded: photos-c is late (lag 11m40s, interval 5m): it is slow."},
		},
		"many": {
			[]control.Task{
				lateTask("a", "b", 700, ""), lateTask("b", "b", 700, ""), lateTask("c", "b", 700, ""),
				lateTask("d", "b", 700, ""), lateTask("e", "b", 700, ""),
			},
			[]string{"degraded: b has been offline for 9m; a-b is late (lag 11m40s, interval 5m); b-b is late (lag 11m40s, interval 5m); c-b is late (lag 11m40s, interval 5m); 2 more tasks affected."},
		},
	} {
		var got []string
		for _, one := range withTasks([]control.Condition{away}, c.tasks, map[btrfs.UUID]bool{{}: name == "with another copy"}) {
			level := one.Level
			if one.CanWait {
				level += ", can wait"
			}
			got = append(got, level+": "+one.Text.String())
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestWatched_ReportsBeginAndEnd(t *testing.T) {
	one, two := control.Condition{Code: "a", Subject: "x"}, control.Condition{Code: "a", Subject: "y"}
	first, later := time.Unix(100, 0), time.Unix(200, 0)
	var w watched
	if begun, over := w.update([]control.Condition{one}, first); len(begun) != 1 || len(over) != 0 || !begun[0].Since.Equal(first) {
		t.Errorf("at first %+v began and %+v ended", begun, over)
	}
	found := []control.Condition{one, two}
	if begun, over := w.update(found, later); len(begun) != 1 || begun[0].Subject != "y" || len(over) != 0 || !found[0].Since.Equal(first) {
		t.Errorf("then %+v began and %+v ended; the first is since %s", begun, over, found[0].Since)
	}
	if begun, over := w.update([]control.Condition{two}, later); len(begun) != 0 || len(over) != 1 || over[0].Subject != "x" {
		t.Errorf("in the end %+v began and %+v ended", begun, over)
	}
}

// taskWithLag returns an enabled task with a lag in seconds; 0 means that it has never succeeded.
func taskWithLag(share, target string, lag float64) control.Task {
	t := control.Task{
		Name: share + "-" + target, Share: share, Pool: "tank", Target: target, TargetPool: "usb", Enabled: true, State: control.StateOK,
		EverySeconds: 300,
	}
	if lag > 0 {
		t.LagSeconds = &lag
	}
	return t
}
