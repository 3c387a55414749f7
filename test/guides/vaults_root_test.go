//go:build root

package guides

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/sftptest"
)

//test:full
func TestManual_FriendAndGateway(t *testing.T) {
	t.Parallel()
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b", "nas-c", "nas-new", "nas-spare"))
	r.Substitute("gateway.example.org", r.C.Addr)
	spare := r.Host("nas-spare")
	lab.WriteRandom(t, filepath.Join(r.A.Pool.Path(), "photos", "video"), 3<<20)
	r.Follow("second-nas.md", "Use a rented server")
	r.Follow("places.md", "A friend's NAS")
	r.Follow("reference/vaults.md", "Manage guests")
	lab.WantShares("safe safe", r.A)

	dir := filepath.Join(r.B.Pool.Path(), "guests", "nas-a")
	location := lab.Items[control.Vault](r.A, "vault", "list")[0].Location
	lab.Restic(t, dir, r.KeyFile(), nil, "check", "--read-data", "--no-lock")
	before := time.Now().Truncate(time.Second) // it stands for the whole second
	r.A.Eventually(lab.Patience, "the next second begins", func() bool { return time.Since(before) > time.Second })
	r.Write(r.A, "encrypted")
	r.A.Must("sync")
	r.A.Kill(syscall.SIGKILL)
	r.B.Kill(syscall.SIGKILL)
	r.B.Start()
	r.B.Eventually(lab.Patience, "the host is back at its gateway", func() bool {
		return !strings.Contains(r.B.Must("gateway", "status"), string(control.GatewayDisconnected))
	})

	recoverFromVault(r, r.Host("nas-new"), "friend", location)
	wantTree(r, r.Host("nas-new"), "photos", "encrypted")
	r.Host("nas-new").Kill(syscall.SIGTERM)

	spare.Must("recover", "--from", location, "--key-file", r.KeyFile(), "--as-of", before.Format(time.RFC3339), "--yes")
	wantTree(r, spare, "photos", "first")
	lab.WantCheapIncrement(t, spare, "photos-friend")
	r.B.Must("guest", "end", "nas-a", "--yes")
	if _, diag, code := spare.Run("vault", "check", "friend"); code == 0 || !strings.Contains(diag, "cannot be used") {
		t.Errorf("an ended guest's check: exit %d, %s", code, diag)
	}
}

//test:full
func TestManual_SSHServer(t *testing.T) {
	t.Parallel()
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	server := r.StartSSHServer(t.TempDir())
	r.A.Must("vault", "add", "box", sftptest.Location(server.Address, "nas-a"),
		"--host-key", server.Fingerprint, "--ssh-key", server.KeyFile, "--key-file", r.A.Dir+"/box.key")
	r.Follow("places.md", "An SSH server")
	lab.WantShares("safe safe", r.A)
}

//test:full
func TestManual_Vaults(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	lab.WriteRandom(t, filepath.Join(r.A.Pool.Path(), "photos", "video"), 3<<20)
	if err := os.Chmod(filepath.Join(r.A.Pool.Path(), "photos/raw"), 0o770); err != nil { //nolint:gosec // a group's directory
		t.Fatal(err)
	}
	usb := lab.MountExt4(t, "256M")
	r.Substitute("/mnt/usb", usb)
	r.Follow("reference/vaults.md", "Add a vault on a disk")
	r.Write(r.A, "second")
	r.A.Must("sync")
	r.A.Must("verify", "photos@nas-a", "--deep")
	r.A.Must("vault", "check", "usb", "--read-data")
	r.A.Must("vault", "prune", "usb")
	lab.WantShares("safe safe", r.A, r.B)
	r.A.Kill(syscall.SIGKILL)
	r.B.Kill(syscall.SIGKILL)

	vault, restored := filepath.Join(usb, "vault"), t.TempDir()
	lab.Restic(t, vault, r.KeyFile(), nil, "check", "--read-data")
	lab.Restic(t, vault, r.KeyFile(), nil, "restore", "latest", "--path", "/photos/raw", "--target", restored)
	lab.Restic(t, vault, r.KeyFile(), nil, "restore", "latest", "--path", "/photos", "--exclude", "/photos/raw", "--target", restored)
	if info, err := os.Stat(filepath.Join(restored, "photos/raw")); err != nil || info.Mode().Perm() != 0o770 {
		t.Errorf("restic restored the nested subvolume as %v, %v; want the mode 770", info, err)
	}
	for _, file := range []string{"photos/beach.jpg", "photos/raw/beach.jpg"} {
		if got := lab.ReadText(t, filepath.Join(restored, file)); got != lab.Photo("second") {
			t.Errorf("restic restored %s as %.20q, want its second content", file, got)
		}
	}

	r.Follow(recoveryPage, "Only a vault is left")
	r.Follow(recoveryPage, "Do without the second NAS")
	wantTree(r, r.C, "photos", "second")
	lab.WantSameShare(t, "photos/raw", r.A, r.C)
	lab.WantCheapIncrement(t, r.C, "photos-usb")
	lab.Restic(t, vault, r.KeyFile(), nil, "check", "--read-data")
}
