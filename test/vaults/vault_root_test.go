//go:build root

package vaults

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
)

//test:full
func TestVault_BucketSurvivesKillsOfARunAndARecovery(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, spare := l.Nodes[0], l.Nodes[1]
	server := s3test.StartReal(t, s3test.Options{Versioning: true, Restricted: true})
	location, credentials, key := server.Location.String(), filepath.Join(a.Dir, "s3.env"), filepath.Join(a.Dir, "key")
	if err := os.WriteFile(credentials, []byte(server.Credentials), 0o600); err != nil {
		t.Fatal(err)
	}
	a.Forward(server.Location.Host)
	spare.Forward(server.Location.Host)
	a.Start()
	a.Share("photos")
	lab.WriteRandom(t, filepath.Join(a.Pool.Path(), "photos", "video"), 24<<20)
	if sheet := a.Must("vault", "add", "cloud", location, "--credentials", credentials, "--key-file", key); lab.RecoveryKey.MatchString(sheet) {
		t.Errorf("the output for a script contains the key:\n%s", sheet)
	}
	a.Must("protect", "--to", "cloud", "--every", "1h", "--yes")
	a.Kill(syscall.SIGKILL)
	a.Start()
	a.Must("sync")
	lab.WantShares("safe", a)
	a.Kill(syscall.SIGKILL)
	lab.Restic(t, location, key, server.Env(), "check", "--read-data", "--no-lock")

	spare.Start()
	spare.Must("vault", "add", "cloud", location, "--credentials", credentials, "--key-file", key, "--take-over")
	spare.Kill(syscall.SIGKILL)
	spare.Start()
	spare.Must("recover", "--from", location, "--credentials", credentials, "--key-file", key, "--yes")
	lab.WantSameShare(t, "photos", a, spare)
	lab.WantCheapIncrement(t, spare, "photos-cloud")
}
