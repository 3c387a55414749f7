package mesh

import (
	"strings"
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// The two limits differ by less than the precision of their display.
const (
	limitBefore = 12 << 20
	limitAfter  = 12_500_000
)

func TestApply_ChangesSettingThatDisplaysTheSame(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, _ *member, name string) {
		a.set(name, `{"limit_bytes_per_second":12582912}`)
		applied, err := a.Apply(a.ctx(), control.Apply{TOML: "[[task]]\nshare = 'photos'\nto = 'nas-b'\nbwlimit = '100 Mbit/s'\n"})
		a.check(err)
		if got := a.shown(name).LimitBytesPerSecond; got != limitAfter || !applied.Changed {
			f.t.Errorf("the limit is %d after %+v, want %d", got, applied, limitAfter)
		}

		change := a.set(name, `{"limit_bytes_per_second":12582912}`)
		if change.Unchanged || change.Task.LimitBytesPerSecond != limitBefore || len(change.Changes) != 1 {
			f.t.Fatalf("the edit reports %+v", change)
		}
		if before, after, _ := strings.Cut(change.Changes[0].Text, " → "); before == after {
			f.t.Errorf("the change reads %q", change.Changes[0].Text)
		}
	})
}

func TestEditPolicy_KeepsTaskSettingThatThePolicyOnlyRepeats(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.editPolicy(control.SetPolicy{Set: task.Patch{KeepTarget: new("30")}})
		a.set("photos-nas-b", `{"keep_target":"500"}`)
		a.editPolicy(control.SetPolicy{Set: task.Patch{KeepTarget: new("30"), EverySeconds: new(int64(90))}})
		if got := a.shown("photos-nas-b"); got.EverySeconds != 90 || got.KeepTarget != "last=500" {
			f.t.Errorf("the task has %+v", got.TaskSettings)
		}
	})
}
