//go:build root

package monitor

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// withDamagedDeletedFile returns a replica whose older snapshot alone has a file, and damages that file.
func withDamagedDeletedFile(t *testing.T) (a, b *lab.Appliance) {
	t.Helper()
	a, b, share := lab.TwoPaired(t)
	const text = "only in the old snapshot "
	err := errors.Join(os.WriteFile(filepath.Join(share, "deleted"), bytes.Repeat([]byte(text), 1000), 0o600),
		os.WriteFile(filepath.Join(share, "kept"), bytes.Repeat([]byte("kept "), 2000), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "1h")
	a.Must("task", "run", "photos-nas-b", "--wait")
	if err := os.Remove(filepath.Join(share, "deleted")); err != nil {
		t.Fatal(err)
	}
	a.Must("task", "run", "photos-nas-b", "--wait")
	b.Must("verify", "photos@nas-a")
	btrfstest.Corrupt(t, b.Pool, []byte(text))
	return a, b
}

//test:full
func TestVerify_FindsDamageInAnOldSnapshot(t *testing.T) {
	a, b := withDamagedDeletedFile(t)
	b.FindsDamage("Z: deleted", "photos@nas-a")
	a.FindsDamage("Z: deleted", "photos")
	out, _, code := a.Run("status", "--check")
	if code != 11 || !strings.Contains(out, "files cannot be read in 1 older snapshot") {
		t.Errorf("status: exit %d: %s", code, out)
	}
	const safe = `"state":"safe"`
	if out, _, _ := a.Run("status", "--json"); strings.Contains(out, safe) {
		t.Errorf("the share is safe: %s", out)
	}
	b.Must("replica", "repair", "photos@nas-a")
	a.Must("verify", "photos")
	if out, _, _ := a.Run("status", "--json"); !strings.Contains(out, safe) {
		t.Errorf("after the owner accepted the loss, status says: %s", out)
	}
}

//test:full
func TestVerify_StartsAfterAChecksumErrorEvenWithoutTheSource(t *testing.T) {
	a, b := withDamagedDeletedFile(t)
	a.Kill(syscall.SIGTERM)
	files, err := filepath.Glob(filepath.Join(b.Pool.Path(), ".btrmesh/replicas/*/*/2*/data/deleted"))
	if err != nil || len(files) == 0 {
		t.Fatalf("found %q: %v", files, err)
	}
	if _, err := os.ReadFile(files[0]); err == nil {
		t.Fatal("the damaged file is readable")
	}
	b.Eventually(2*time.Minute, "the warning about the damage", func() bool {
		out, _, _ := b.Run("status")
		return strings.Contains(out, "files cannot be read in 1 older snapshot")
	})
	b.Must("restore", "photos@nas-a", "--as", "back") // the newest snapshot stays usable
	if got, err := os.ReadFile(filepath.Join(b.Pool.Path(), "back/kept")); !bytes.Equal(got, bytes.Repeat([]byte("kept "), 2000)) {
		t.Errorf("the intact file has %d bytes: %v", len(got), err)
	}
	b.Must("replica", "repair", "photos@nas-a")
	if out := b.Must("verify", "photos@nas-a"); !strings.Contains(out, "its source is offline") {
		t.Errorf("verify printed: %s", out)
	}
}
