package monitor

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestSourceGuard_YieldsOnlyToExplicitDeletions(t *testing.T) {
	tests := map[string]struct {
		command func(a *meshtest.Member, good string) error
		isKept  bool
	}{
		"release": {command: func(a *meshtest.Member, _ string) error {
			_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: "docs-nas-b", Release: true})
			return err
		}},
		"by name": {command: func(a *meshtest.Member, good string) error {
			_, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "docs", Snapshot: good})
			return err
		}},
		"by time": {isKept: true, command: func(a *meshtest.Member, _ string) error {
			_, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "docs", Before: "latest"})
			return err
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				write := func(content string) {
					a.Write("docs", meshtest.NumberedFiles(0, 30, content))
					a.Write("docs", map[string]string{"state": content})
					a.WantSynced()
					time.Sleep(time.Minute)
				}
				write("good")
				good, onTarget := b.NewestName(a, "docs"), b.NewestPath("docs@nas-a")
				write("locked")
				a.Check(test.command(a, good))
				if got := a.HasSourceSnapshotWith("state", "good"); got != test.isKept {
					a.T.Errorf("the source has the good snapshot: %t, want %t", got, test.isKept)
				}
				b.WantFile(onTarget, "state", "good")
				b.WantCondition("guard.mass_change", true)
			})
		})
	}
}
