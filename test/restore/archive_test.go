package restore

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withArchive runs test once the owner has made photos/raw read-only, after its last copy.
func withArchive(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{b.Name}})
		a.WantSynced()
		raw, err := a.Fake.Share(a.Ctx(), "photos/raw")
		a.Check(err)
		a.Check(a.Fake.Freeze(a.Ctx(), raw))
		test(a, b)
	})
}

func TestRecover_ReturnsAnArchiveReadOnly(t *testing.T) {
	for name, lose := range map[string]func(a, b *meshtest.Member){
		"disk": func(a, _ *meshtest.Member) { a.ReplaceDisk() },
		"appliance": func(a, b *meshtest.Member) {
			a.SwapDisk()
			a.Reinstall()
			a.SucceedItself(b)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withArchive(t, func(a, b *meshtest.Member) {
				a.Cluster.Advance(3 * time.Minute)
				lose(a, b)
				a.Check(a.RecoverAll())
				a.WantFile("photos/raw", "negative", "1")
				a.WantWritable(false, "photos/raw")
				a.WantWritable(true, "photos")
				a.WantSynced()
				if last := a.Last("photos-raw-nas-b"); last.Kind == "full" {
					a.T.Errorf("the archive was sent again: %+v", last)
				}
			})
		})
	}
}

func TestHandover_ReturnsAnArchiveReadOnly(t *testing.T) {
	for name, comeBack := range map[string]func(a, b *meshtest.Member){
		"undo": func(a, _ *meshtest.Member) {
			_, err := a.UndoHandover("photos")
			a.Check(err)
		},
		"failback": func(a, b *meshtest.Member) {
			b.Succeeds(b.TryFailover(a))
			b.WantWritable(false, "photos/raw")
			b.Succeeds(b.HandOverAll(a))
			a.Succeeds(a.TryFailback(b))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withArchive(t, func(a, b *meshtest.Member) {
				a.Succeeds(a.HandOverAll(b))
				a.Cluster.Advance(3 * time.Minute)
				comeBack(a, b)
				a.WantWritable(false, "photos/raw")
				a.WantWritable(true, "photos")
				a.WantSynced()
			})
		})
	}
}

func TestRecover_ReturnsAnArchiveReadOnlyFromAVault(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.WantSynced()
		raw, err := a.Fake.Share(a.Ctx(), "photos/raw")
		a.Check(err)
		a.Check(a.Fake.Freeze(a.Ctx(), raw))
		a.WantSynced()
		a.Cluster.Advance(3 * time.Minute)
		a.Halt()
		_, err = spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		spare.Check(err)
		spare.Check(spare.RecoverAll())
		spare.WantWritable(false, "photos/raw")
		spare.WantWritable(true, "photos")
	})
}

func TestFailover_KeepsAnArchiveReadOnly(t *testing.T) {
	withArchive(t, func(a, b *meshtest.Member) {
		a.Cluster.Advance(3 * time.Minute)
		a.Crash()
		time.Sleep(time.Minute)
		for range 2 {
			b.Succeeds(b.TryFailover(a))
			b.WantFile("photos/raw", "negative", "1")
			b.WantWritable(false, "photos/raw")
			b.WantWritable(true, "photos")
		}
	})
}
