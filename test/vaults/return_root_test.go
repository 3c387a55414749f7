//go:build root

package vaults

import (
	"path/filepath"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestSync_AsksAgainAfterAnOutage(t *testing.T) {
	t.Parallel()
	for _, away := range []string{"off", "14d"} {
		t.Run("away "+away, func(t *testing.T) {
			t.Parallel()
			a := lab.New(t, "nas-a").Nodes[0]
			served := t.TempDir()
			address := startRcloneIn(t, served, "--cache-objects=false")
			a.Forward(address)
			a.Start()
			a.Share("photos")
			a.Must("vault", "add", "server", "rest:http://"+address+"/vault", "--key-file", filepath.Join(a.Dir, "key"))
			a.Must("protect", "--to", "server", "--every", "1h", "--away", away, "--yes")
			a.Must("sync")

			lab.MustRun(t, "mv", served+"/vault", served+"/moved")
			a.InPool("echo new > photos/new")
			for range 2 {
				if stdout, _, exit := a.Run("sync"); exit == 0 {
					t.Fatalf("sync succeeded without the vault: %s", stdout)
				}
			}
			lab.MustRun(t, "rm", "-rf", served+"/vault") // upkeep that was under way may have made the server create it
			lab.MustRun(t, "mv", "-T", served+"/moved", served+"/vault")
			a.Must("sync")
			lab.WantShares("safe", a)
		})
	}
}
