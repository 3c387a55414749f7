package mesh

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// shareCommand creates the share as from the copies of a share of nas-a, and returns the appliance that has it.
type shareCommand func(a, b *member, share, as string) (on *member, warning string, err error)

var shareCommands = map[string]shareCommand{
	"replica restore": func(_, b *member, share, as string) (*member, string, error) {
		done, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: share + "@nas-a", As: as})
		return b, done.Warning, err
	},
	"replica promote": func(_, b *member, share, as string) (*member, string, error) {
		done, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: share + "@nas-a", As: as})
		return b, done.Warning, err
	},
	"task restore": func(a, _ *member, share, as string) (*member, string, error) {
		warning, err := a.restoreWithWarning(control.RestoreTask{Task: share, As: as})
		return a, warning, err
	},
}

func (m *member) restoreWithWarning(req control.RestoreTask) (warning string, err error) {
	err = m.RestoreTask(m.ctx(), req, func(o control.Operation) error {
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

func TestRestore_AcceptsOneCommandForEachPart(t *testing.T) {
	forEachShareCommand(t, func(t *testing.T, restore shareCommand) {
		t.Helper()
		withTree(t, false, func(f *cluster, a, b, _ *member) {
			for _, part := range treeShares {
				on, _, err := restore(a, b, "photos"+part, "copy"+part)
				on.check(err)
				on.wantTree("copy", "1")
			}
			for share, as := range map[string]string{"photos": "copy", "photos/raw/2026": "copy/raw"} {
				if _, _, err := restore(a, b, share, as); err == nil {
					f.t.Errorf("%s was accepted as the existing %s", share, as)
				}
			}
		})
	})
}

func TestRestoreTask_ComparesAnExistingPart(t *testing.T) {
	withTree(t, false, func(f *cluster, a, b, _ *member) {
		first := b.newestName(a, "photos")
		for _, version := range []string{"2", "3", "4"} { // only nas-b keeps the first
			a.writeTree(version)
			time.Sleep(6 * time.Minute)
		}
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos", Snapshot: first, As: "copy"}))
		part := control.RestoreTask{Task: "photos/raw", Snapshot: first, As: "copy/raw"}
		a.check(a.restoreFromTask(part))
		a.wantTree("copy", "1")
		wantCode(f.t, a.restoreFromTask(control.RestoreTask{Task: "photos/raw", As: "copy/raw"}), control.CodeShareExists)

		a.write("copy/raw/2026", map[string]string{"version": "edited"})
		wantCode(f.t, a.restoreFromTask(part), control.CodeShareExists)
		a.wantFile("copy/raw/2026", "version", "edited")
	})
}

func TestRestore_WarnsOfPartThatNeverHadATask(t *testing.T) {
	forEachShareCommand(t, func(t *testing.T, restore shareCommand) {
		t.Helper()
		withNestedShare(t, func(a, b, _ *member) {
			a.add("photos", b, 60)
			time.Sleep(time.Minute)
			b.wantRefusal(b.tryFailover(a), control.CodePartMissing)
			if end := b.verify(control.VerifyReplica{Deep: true, Restored: true}); end.Error != nil || !strings.Contains(end.Warning, "raw") {
				b.t.Errorf("the test restore ended with %v and the warning %q", end.Error, end.Warning)
			}
			on, warning, err := restore(a, b, "photos", "copy")
			on.check(err)
			on.wantFile("copy", "one", "1")
			if !strings.Contains(warning, "raw is left empty") {
				on.t.Errorf("the warning is %q", warning)
			}
		})
	})
}

func TestPromote_RefusesWithoutPartThatIsCopiedElsewhere(t *testing.T) {
	withNestedShare(t, func(a, b, c *member) {
		a.add("photos", b, daily)
		time.Sleep(time.Minute)
		a.add("photos/raw", c, daily)
		time.Sleep(time.Minute)
		_, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
		wantCode(b.t, err, control.CodePartMissing)
		b.wantEnd(b.verify(control.VerifyReplica{Deep: true, Restored: true}), control.CodePartMissing, "raw")
	})
}

func TestRestore_ContinuesPastPartWhosePathIsOccupied(t *testing.T) {
	forEachShareCommand(t, func(t *testing.T, restore shareCommand) {
		t.Helper()
		withNestedShare(t, func(a, b, _ *member) {
			a.newShare("photos/scans", map[string]string{"page": "1"})
			a.write("photos", map[string]string{"raw": "file"}) // as if it had replaced the subvolume just before the snapshot
			for _, share := range []string{"photos/raw", "photos/scans", "photos"} {
				a.add(share, b, 60)
			}
			time.Sleep(3 * time.Minute)
			b.wantEnd(b.verify(control.VerifyReplica{Deep: true, Restored: true}), control.CodeRestoreIncomplete)
			on, _, err := restore(a, b, "photos", "copy")
			wantError(on.t, err, control.CodeRestoreIncomplete, "raw")
			on.wantFile("copy", "raw", "file")
			on.wantFile("copy/scans", "page", "1")
		})
	})
}

func TestRestore_WarnsOfMassChange(t *testing.T) {
	withGuardedShare(t, func(a, b *member, task string) {
		good := b.newestName(a, "docs")
		a.rewrite(0, 100, "encrypted")
		time.Sleep(time.Minute)
		attacked := b.newestName(a, "docs")
		wantWarning := func(snapshot, as string, want bool) {
			warning, err := a.restoreWithWarning(control.RestoreTask{Task: task, Snapshot: snapshot, As: as})
			if err != nil || strings.Contains(warning, good) != want {
				a.t.Errorf("%s: warning %q, error %v", as, warning, err)
			}
		}
		wantWarning(good, "good", false)
		wantWarning("", "newest", true)
		wantWarning(attacked, "named", true)
		a.write("docs", map[string]string{"later": "1"})
		if change := a.rollBack("docs", attacked); !strings.Contains(strings.Join(change.Warnings, " "), good) {
			a.t.Errorf("the rollback warns of %q", change.Warnings)
		}
		b.halt()
		time.Sleep(time.Minute)
		wantWarning("", "offline", true)
	})
}
