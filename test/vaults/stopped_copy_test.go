package vaults

import (
	"os"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestHint_StoppedCopyIsCheckedBeforeItIsGivenUp(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, old meshtest.Vault) {
		a.NewShare("docs", map[string]string{"letter": "text"})
		time.Sleep(time.Hour)
		a.WantSynced()
		meshtest.DisableTask(a, "docs-usb")
		moved := old.Dir + ".new"
		must(a.T, os.CopyFS(moved, os.DirFS(old.Dir)))
		loseData(a.T, moved)
		mustMove(a, control.AddVault{Name: "usb", Location: moved})
		time.Sleep(2 * time.Hour) // the running tasks repair their copies
		got := a.ConditionsOf("replica.damaged")
		if len(got) != 1 || got[0].Hints[0].String() != "sudo btrmesh vault check usb" {
			a.T.Errorf("the warnings are %+v, want one that suggests a check", got)
		}
	})
}
