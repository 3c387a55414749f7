package restore

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

const codeNewerWork = "snapshot.abandoned"

// saveAndSync saves a file whose content is its name.
func saveAndSync(m *meshtest.Member, share, file string) {
	m.T.Helper()
	time.Sleep(time.Second)
	m.Write(share, map[string]string{file: file})
	m.WantSynced()
}

// wantKeptWork checks that status warns of newer work, and that the hint for the innermost part restores a file from saveAndSync.
func wantKeptWork(m *meshtest.Member, file string) {
	m.T.Helper()
	time.Sleep(time.Minute)
	warnings := m.ConditionsOf(codeNewerWork)
	if len(warnings) == 0 {
		m.T.Fatalf("status has %+v", m.Overview().Warnings)
	}
	innermost := slices.MaxFunc(warnings, func(a, b control.Condition) int { return len(a.Subject) - len(b.Subject) })
	restored := pasteRestore(m, innermost.Hints[0].String())
	m.WantFile(restored, file, file)
	m.DeleteShares(restored)
}

// pasteRestore follows a hint with the command restore, and returns the name of the new share.
func pasteRestore(m *meshtest.Member, hint string) string {
	m.T.Helper()
	var req control.RestoreShare
	_, args, _ := strings.Cut(hint, "restore ")
	_, err := fmt.Sscanf(args, "%s --at %s --as %s", &req.Share, &req.At, &req.As)
	m.Check(err)
	m.Check(m.RestoreAs(req))
	return req.As
}

func putIn(m *meshtest.Member, clone func()) {
	m.Halt()
	clone()
	m.Start()
	time.Sleep(time.Minute)
}

// inEachPlace runs test with photos and photos/raw, whose copies are in a pool or in a vault.
func inEachPlace(t *testing.T, test func(a, holder *meshtest.Member)) {
	t.Helper()
	t.Run("pool", func(t *testing.T) {
		meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) { test(a, b) })
	})
	t.Run("vault", func(t *testing.T) {
		meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) { test(a, a) })
	})
}

//test:full
func TestClonedDisk_NewerWorkAwaitsTheOwner(t *testing.T) {
	inEachPlace(t, func(a, holder *meshtest.Member) {
		for _, runs := range []int{30, 0} {
			a.WantSynced()
			clone := a.Fake.Image()
			saveAndSync(a, "photos/raw", "draft")
			saveAndSync(a, "photos/raw", "thesis")
			putIn(a, clone)
			a.WantSynced()
			for i := range runs {
				saveAndSync(a, "photos/raw", fmt.Sprint("later", i))
			}
			wantKeptWork(a, "thesis")
			_, err := holder.Acknowledge(a.Ctx(), control.Acknowledge{NewerWork: true})
			a.Check(err)
			saveAndSync(a, "photos/raw", "decided")
			a.WantCondition(codeNewerWork, false)
		}
	})
}

//test:full
func TestClonedDisk_RaisesNoAlarmIfItIsCurrent(t *testing.T) {
	inEachPlace(t, func(a, _ *meshtest.Member) {
		for i := range 3 {
			saveAndSync(a, "photos", fmt.Sprint("work", i))
			putIn(a, a.Fake.Image())
		}
		a.WantQuiet()
	})
}

//test:full
func TestClonedDisk_OriginalReturns(t *testing.T) {
	inEachPlace(t, func(a, _ *meshtest.Member) {
		a.WantSynced()
		clone := a.Fake.Image()
		saveAndSync(a, "photos/raw", "on the original")
		original := a.Fake.Image()
		putIn(a, clone)
		saveAndSync(a, "photos/raw", "on the clone")
		putIn(a, original)
		a.WantSynced()
		wantKeptWork(a, "on the clone")
	})
}

//test:full
func TestClonedDisk_PlaceReturnsLater(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		clone := a.Fake.Image()
		saveAndSync(a, "docs", "thesis")
		b.Halt()
		putIn(a, clone)
		for i := range 3 {
			a.Write("docs", map[string]string{"diary": fmt.Sprint(i)})
			a.Cluster.Advance(10 * time.Minute)
			a.Restart()
		}
		b.Start()
		a.Cluster.Advance(10 * time.Minute)
		wantKeptWork(a, "thesis")
	})
}

//test:full
func TestRestoreByHand_RaisesTheAlarmUnlessItUsedTheNewestCopy(t *testing.T) {
	for _, isNewest := range []bool{false, true} {
		t.Run(fmt.Sprint("newest=", isNewest), func(t *testing.T) {
			meshtest.WithGuardedShare(t, func(a, _ *meshtest.Member, task string) {
				snap := a.SnapshotsOf()[0]
				var stream bytes.Buffer
				_, err := btrfstest.Send(a.Ctx(), a.Fake, &stream, btrfs.SendRequest{Snapshot: snap.UUID, Version: 1})
				a.Check(err)
				if !isNewest {
					saveAndSync(a, "docs", "thesis")
				}
				time.Sleep(time.Minute)
				a.ReplaceDisk()
				got, err := a.Fake.Receive(a.Ctx(), receive.Spec{
					Source: a.Cluster.NewIdentity().ID().String(), SourceName: "usb", Share: "docs", ShareUUID: snap.ShareUUID,
					Snapshot: snap.UUID, CTransID: snap.CTransID, Taken: snap.Time,
				}, &stream)
				a.Check(err)
				a.Check(a.Fake.Restore(a.Ctx(), got, "docs"))
				a.Trigger(task, true)
				saveAndSync(a, "docs", "later")
				saveAndSync(a, "docs", "latest")
				a.WantCondition(codeNewerWork, !isNewest)
				if !isNewest {
					wantKeptWork(a, "thesis")
				}
			})
		})
	}
}

//test:full
func TestVaultTakenBack_RaisesTheAlarmOnlyForWorkOnTheSpare(t *testing.T) {
	for _, hasWorked := range []bool{false, true} {
		t.Run(fmt.Sprint("worked=", hasWorked), func(t *testing.T) {
			meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
				a.WantSynced()
				_, err := spare.AddVault(a.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
				a.Check(err)
				spare.MustRecover(everything)
				spare.WantSynced()
				if hasWorked {
					saveAndSync(spare, "photos/raw", "thesis")
				}
				spare.Halt()
				_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, TakeOver: true})
				a.Check(err)
				saveAndSync(a, "photos", "later")
				a.WantCondition(codeNewerWork, hasWorked)
				if hasWorked {
					wantKeptWork(a, "thesis")
				}
			})
		})
	}
}
