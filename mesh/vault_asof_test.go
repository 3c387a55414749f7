package mesh

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/internal/vault/s3/s3test"
	"btrmesh/mesh/control"
)

// quietMoment returns a time that lies between two runs.
func quietMoment() string {
	time.Sleep(2 * time.Minute)
	defer time.Sleep(2 * time.Minute)
	return time.Now().UTC().Format(time.RFC3339)
}

// wantStateRefused checks that the state of a time is refused, also in a dry run.
func (m *member) wantStateRefused(open control.AddVault, asOf string) {
	m.t.Helper()
	open.AsOf = asOf
	for _, open.DryRun = range []bool{true, false} {
		if _, err := m.AddVault(m.ctx(), open); err == nil || control.AsError(err).Code != control.CodeVaultNotFound {
			m.t.Errorf("dry run %t: the error is %v", open.DryRun, err)
		}
	}
}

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
			withBucket(t, s3test.Options{Versioning: true}, func(a, spare *member, server *s3test.Fake, add control.AddVault) {
				if test.hasOtherShare {
					a.newShare("docs", map[string]string{"letter": "good"})
				}
				edit := control.SetPolicy{Name: "cloud"}
				edit.Set.KeepTarget = &test.keep
				_, err := a.EditPolicy(a.ctx(), edit)
				a.check(err)
				var beforeLast string
				for seed := range byte(3) {
					beforeLast = quietMoment()
					a.write("photos", map[string]string{"video": blob(seed, 100<<10), "kept": "kept"})
					a.wantSynced()
				}
				time.Sleep(time.Minute)
				if test.prunes {
					a.check(a.PruneVault(a.ctx(), control.PruneVault{Vault: "cloud"}, func(control.Operation) error { return nil }))
				}
				a.halt()
				server.ExpireVersions(a.t)

				add.TakeOver = true
				spare.wantStateRefused(add, beforeLast)
				_, err = spare.AddVault(spare.ctx(), add)
				spare.check(err)
				spare.check(spare.recoverAll())
				spare.wantFile("photos", "video", blob(2, 100<<10))
			})
		})
	}
}

func TestAsOf_IncompleteStateAtFriendNeedsConsent(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		const size = 100 << 10
		f.a.write("photos", map[string]string{"one": blob(1, size)})
		f.a.wantSynced()
		f.a.write("photos", map[string]string{"one": "wanted"})
		f.a.wantSynced()
		before := quietMoment()
		f.a.write("photos", map[string]string{"one": "encrypted"})
		f.a.wantSynced()
		f.a.halt()
		packs, err := filepath.Glob(filepath.Join(f.dir, "data/*/*"))
		f.a.check(err)
		for _, pack := range packs {
			info, err := os.Stat(pack)
			f.a.check(err)
			if info.Size() > size/2 {
				f.a.check(os.Remove(pack))
			}
		}
		f.b.restart()
		time.Sleep(time.Minute)

		f.spare.wantStateRefused(f.sheet, before)
		f.sheet.AsOf = before
		f.sheet.SkipDamaged = true
		_, err = f.spare.AddVault(f.spare.ctx(), f.sheet)
		f.spare.check(err)
		f.spare.check(f.spare.recoverAll())
		f.spare.wantFile("photos", "one", "wanted")
	})
}
