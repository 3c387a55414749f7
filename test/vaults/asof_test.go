package vaults

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

// quietMoment returns a time that lies between two runs.
func quietMoment() string {
	time.Sleep(2 * time.Minute)
	defer time.Sleep(2 * time.Minute)
	return time.Now().UTC().Format(time.RFC3339)
}

// wantStateRefused checks that the state of a time is refused, also in a dry run.
func wantStateRefused(m *meshtest.Member, open control.AddVault, asOf string) {
	m.T.Helper()
	open.AsOf = asOf
	for _, open.DryRun = range []bool{true, false} {
		if _, err := m.AddVault(m.Ctx(), open); err == nil || problem.AsError(err).Code != problem.CodeVaultNotFound {
			m.T.Errorf("dry run %t: the error is %v", open.DryRun, err)
		}
	}
}

//test:full
func TestAsOf_ExpiredStateLeavesBucketIntact(t *testing.T) {
	for name, test := range map[string]struct {
		keep                  string
		prunes, hasOtherShare bool
	}{
		"data":          {keep: "last=2", prunes: true},
		"all snapshots": {keep: "last=1"},
		"one share":     {keep: "last=1", hasOtherShare: true},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithBucket(t, s3test.Options{Versioning: true}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
				if test.hasOtherShare {
					a.NewShare("docs", map[string]string{"letter": "good"})
				}
				edit := control.SetPolicy{Name: "cloud"}
				edit.Set.KeepTarget = &test.keep
				_, err := a.EditPolicy(a.Ctx(), edit)
				a.Check(err)
				var beforeLast string
				for seed := range byte(3) {
					beforeLast = quietMoment()
					a.Write("photos", map[string]string{"video": meshtest.Blob(seed, 100<<10), "kept": "kept"})
					a.WantSynced()
				}
				time.Sleep(time.Minute)
				if test.prunes {
					a.Check(a.PruneVault(a.Ctx(), control.PruneVault{Vault: "cloud"}, func(control.Operation) error { return nil }))
				}
				a.Halt()
				server.ExpireVersions(a.T)

				add.TakeOver = true
				wantStateRefused(spare, add, beforeLast)
				_, err = spare.AddVault(spare.Ctx(), add)
				spare.Check(err)
				spare.Check(spare.RecoverAll())
				spare.WantFile("photos", "video", meshtest.Blob(2, 100<<10))
			})
		})
	}
}

//test:full
func TestAsOf_IncompleteStateAtFriendNeedsConsent(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		const size = 100 << 10
		f.A.Write("photos", map[string]string{"one": meshtest.Blob(1, size)})
		f.A.WantSynced()
		f.A.Write("photos", map[string]string{"one": "wanted"})
		f.A.WantSynced()
		before := quietMoment()
		f.A.Write("photos", map[string]string{"one": "encrypted"})
		f.A.WantSynced()
		f.A.Halt()
		packs, err := filepath.Glob(filepath.Join(f.dir, "data/*/*"))
		f.A.Check(err)
		for _, pack := range packs {
			info, err := os.Stat(pack)
			f.A.Check(err)
			if info.Size() > size/2 {
				f.A.Check(os.Remove(pack))
			}
		}
		f.B.Restart()
		time.Sleep(time.Minute)

		wantStateRefused(f.spare, f.sheet, before)
		f.sheet.AsOf = before
		f.sheet.SkipDamaged = true
		_, err = f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)
		f.spare.Check(f.spare.RecoverAll())
		f.spare.WantFile("photos", "one", "wanted")
	})
}
