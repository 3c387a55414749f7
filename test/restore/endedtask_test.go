package restore

import (
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// waysToStop end the tasks of a policy without giving up any share.
var waysToStop = map[string]func(a *meshtest.Member, policy string){
	"disabled": func(a *meshtest.Member, policy string) {
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: policy, Enabled: new(false)})
		a.Check(err)
	},
	"removed": func(a *meshtest.Member, policy string) {
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: policy})
		a.Check(err)
	},
	"moved to another place": func(a *meshtest.Member, policy string) {
		a.MustAddVault("other")
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: policy, To: []string{"other"}})
		a.Check(err)
	},
}

//test:full
func TestRecover_AfterADeadDiskRestoresSharesWhoseTasksHadStopped(t *testing.T) {
	for name, stop := range waysToStop {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				stop(a, "everything")
				time.Sleep(time.Minute)
				a.ReplaceDisk()
				for range 2 {
					a.Check(a.RecoverAll())
					a.WantFile("docs", "letter", "good")
					a.WantFile("photos/raw", "two", "good")
				}
				_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: "docs-nas-b"})
				a.Check(err)
				a.WantSynced("docs")
			})
		})
	}
}

//test:full
func TestRecover_FromAVaultRestoresSharesWhoseTasksHadStopped(t *testing.T) {
	for name, stop := range waysToStop {
		t.Run(name, func(t *testing.T) {
			meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
				stop(a, "usb")
				inheritVault(a, spare, v)
				for range 2 {
					spare.Check(spare.RecoverAll())
					spare.WantFile("photos", "one", "good")
					spare.WantFile("photos/raw", "two", "good")
				}
			})
		})
	}
}

//test:full
func TestRecover_RestoresAnExcludedShareOnlyByName(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.WantSynced()
		a.MustProtect(control.SetPolicy{To: []string{"usb"}, Exclude: []string{"docs"}})
		inheritVault(a, spare, v)
		spare.Check(spare.RecoverAll())
		spare.WantNoShare("docs")
		spare.MustRecover(control.RecoveryScope{Shares: []string{"docs"}})
		spare.WantFile("docs", "letter", "good")
	})
}

func inheritVault(lost, successor *meshtest.Member, v meshtest.Vault) {
	time.Sleep(2 * time.Hour)
	lost.Halt()
	_, err := successor.AddVault(successor.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
	successor.Check(err)
}

func TestFile_OnTheTargetGoesByThePresentName(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		wantLetter := func(share, want string) {
			if got, err := b.RestoredFile(fileapi.RestoreFile{Path: share + "/letter"}); got != want {
				a.T.Errorf("%s has %q, want %q: %v", share, got, want, err)
			}
		}
		a.Move("docs", "docs-2025")
		a.WantSynced()
		wantLetter("docs", "good")
		a.NewShare("docs", map[string]string{"letter": "new"})
		a.WantSynced()
		wantLetter("docs-2025@nas-a", "good")
		a.Halt()
		b.LoseState()
		time.Sleep(time.Minute)
		wantLetter("docs", "new")
		wantLetter("docs-2025", "good")
	})
}
