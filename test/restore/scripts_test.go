package restore

import (
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// shareCommand creates the share as from the copies of a share of nas-a, and returns the appliance that has it.
type shareCommand func(a, b *meshtest.Member, share, as string) (on *meshtest.Member, warning string, err error)

var shareCommands = map[string]shareCommand{
	"restore on the target": func(_, b *meshtest.Member, share, as string) (*meshtest.Member, string, error) {
		done, err := b.TryRestore(control.RestoreShare{Share: share + "@nas-a", As: as})
		return b, done.Warning, err
	},
	"failover": func(_, b *meshtest.Member, share, as string) (*meshtest.Member, string, error) {
		req := control.TakeOver{Shares: []string{share}, As: as}
		done, err := b.TakeOver(req)
		if req.AllowMissing = err != nil && problem.AsError(err).Code == problem.CodePartMissing; req.AllowMissing {
			done, err = b.TakeOver(req)
		}
		return b, meshtest.WarningsOf(done), err
	},
	"restore on the source": func(a, _ *meshtest.Member, share, as string) (*meshtest.Member, string, error) {
		warning, err := restoreWithWarning(a, control.RestoreShare{Share: share, As: as})
		return a, warning, err
	},
}

func restoreWithWarning(m *meshtest.Member, req control.RestoreShare) (warning string, err error) {
	err = m.RestoreShare(m.Ctx(), req, func(o control.Operation) error {
		warning = o.Warning
		if o.Error != nil {
			return o.Error
		}
		return nil
	})
	return warning, err
}

func forEachShareCommand(t *testing.T, test func(*testing.T, shareCommand)) {
	t.Helper()
	for name, command := range shareCommands {
		t.Run(name, func(t *testing.T) { test(t, command) })
	}
}

//test:full
func TestRestore_WarnsOfPartThatNeverHadATask(t *testing.T) {
	forEachShareCommand(t, func(t *testing.T, restore shareCommand) {
		t.Helper()
		meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
			a.Add("photos", b, 60)
			time.Sleep(time.Minute)
			b.WantRefusal(b.TryFailover(a), problem.CodePartMissing)
			if end := b.RehearseRestore("photos@nas-a"); end.Error != nil || !strings.Contains(end.Warning, "raw") {
				b.T.Errorf("the test restore ended with %v and the warning %q", end.Error, end.Warning)
			}
			on, warning, err := restore(a, b, "photos", "copy")
			on.Check(err)
			on.WantFile("copy", "one", "1")
			if !strings.Contains(warning, "raw is left empty") {
				on.T.Errorf("the warning is %q", warning)
			}
		})
	})
}

//test:race
func TestFailover_RefusesWithoutPartThatIsCopiedElsewhere(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.Add("photos", b, meshtest.Daily)
		time.Sleep(time.Minute)
		a.Add("photos/raw", c, meshtest.Daily)
		time.Sleep(time.Minute)
		_, err := b.TakeOverAs("photos@nas-a", "")
		meshtest.WantCode(b.T, err, problem.CodePartMissing)
		b.WantEnd(b.RehearseRestore("photos@nas-a"), problem.CodePartMissing, "raw")
	})
}

//test:full
func TestRestore_ContinuesPastPartWhosePathIsOccupied(t *testing.T) {
	forEachShareCommand(t, func(t *testing.T, restore shareCommand) {
		t.Helper()
		meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
			a.NewShare("photos/scans", map[string]string{"page": "1"})
			a.Write("photos", map[string]string{"raw": "file"}) // as if it had replaced the subvolume just before the snapshot
			for _, share := range []string{"photos/raw", "photos/scans", "photos"} {
				a.Add(share, b, 60)
			}
			time.Sleep(3 * time.Minute)
			b.WantEnd(b.RehearseRestore("photos@nas-a"), problem.CodeRestoreIncomplete)
			on, _, err := restore(a, b, "photos", "copy")
			meshtest.WantError(on.T, err, problem.CodeRestoreIncomplete, "raw")
			on.WantFile("copy", "raw", "file")
			on.WantFile("copy/scans", "page", "1")
		})
	})
}

func TestRestore_WarnsOfMassChange(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, task string) {
		good := b.NewestName(a, "docs")
		a.Rewrite(0, 100, "encrypted")
		time.Sleep(time.Minute)
		attacked := b.NewestName(a, "docs")
		wantWarning := func(snapshot, as string, want bool) {
			warning, err := restoreWithWarning(a, control.RestoreShare{Share: task, At: snapshot, As: as})
			if err != nil || strings.Contains(warning, good) != want {
				a.T.Errorf("%s: warning %q, error %v", as, warning, err)
			}
		}
		wantWarning(good, "good", false)
		wantWarning("", "newest", true)
		wantWarning(attacked, "named", true)
		a.Write("docs", map[string]string{"later": "1"})
		if change := a.RollBack("docs", attacked); !strings.Contains(strings.Join(change.Warnings.Strings(), " "), good) {
			a.T.Errorf("the rollback warns of %q", change.Warnings)
		}
		b.Halt()
		time.Sleep(time.Minute)
		wantWarning("", "offline", true)
	})
}
