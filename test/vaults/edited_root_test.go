//go:build root

package vaults

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRestic_EditedOutFileIsNotTakenForDeleted(t *testing.T) {
	withRestic(t, func(a, _ *meshtest.Member, u *resticUser) {
		for i := range 3 { // until only the vault has the first state
			a.Write("photos", map[string]string{"one": fmt.Sprint(i)})
			a.WantSynced()
			time.Sleep(time.Minute)
		}
		u.run("rewrite --exclude deep --forget")
		checkVault(a, "usb", true)
		for _, target := range []string{"photos", "photos/dir"} {
			if refused := a.TryRollback(control.Rollback{Shares: []string{target}, To: u.first}); refused.Error == nil {
				a.T.Errorf("%s was rolled back", target)
			}
			a.WantFile("photos", "dir/deep", "good")
		}
		diff, err := a.DiffSnapshots(a.Ctx(), fileapi.DiffSnapshots{Path: "photos", From: "latest", To: u.first})
		a.Check(err)
		for _, change := range diff.Changes {
			if change.Change == fileapi.FileDeleted {
				a.T.Errorf("%s counts as deleted", change.Path)
			}
		}
		a.RollBack("photos", "latest") // the pool has its original
		a.WantFile("photos", "dir/deep", "good")
	})
}

func TestRestic_EditIsNoMassChange(t *testing.T) {
	withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
		for _, files := range []map[string]string{meshtest.NumberedFiles(0, 20, "good"), {"one": "newest"}} {
			a.Write("photos", files)
			a.WantSynced()
			time.Sleep(time.Minute)
		}
		u.run("rewrite --exclude /photos/* --forget --path /photos latest")
		checkVault(a, "usb", true)
		a.WantCondition("guard.mass_change", false)
		a.Halt()
		takeOver(spare, u.Vault)
		a.Cluster.Advance(10 * time.Minute)
		spare.WantCondition("guard.mass_change", false)
	})
}

//test:full
func TestRestic_FirstRestoreAfterRewriteAndPruneSucceeds(t *testing.T) {
	for name, restore := range map[string]func(a *meshtest.Member, snapshot string){
		"file": func(a *meshtest.Member, snapshot string) {
			if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/one", At: snapshot}); err != nil || got != "good" {
				a.T.Errorf("restored %q: %v", got, err)
			}
		},
		"share": func(a *meshtest.Member, snapshot string) {
			a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", As: "old", At: snapshot}))
			a.WantFile("old", "one", "good")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRestic(t, func(a, _ *meshtest.Member, u *resticUser) {
				for i := range 3 { // until only the vault has the first state
					a.Write("photos", map[string]string{"one": fmt.Sprint(i)})
					a.WantSynced()
					time.Sleep(time.Minute)
				}
				u.run("rewrite --exclude deep --forget; prune --max-unused 0")
				restore(a, u.first)
			})
		})
	}
}
