//go:build root

package guides

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

// newExt4Image returns a file with an empty file system.
func newExt4Image(t *testing.T) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "disk.img")
	lab.MustRun(t, "mkfs.ext4", "-q", image, "128M")
	return image
}

// runUnit runs the commands of the packaged systemd unit, with an image as the disk.
func runUnit(a *lab.Appliance, image, mountPoint string) error {
	ctx, cancel := context.WithTimeout(a.T.Context(), 3*lab.Patience)
	defer cancel()
	actual := strings.NewReplacer("$$", "$", "/usr/bin/btrmesh", lab.Program(a.T))
	for line := range strings.Lines(a.Must("generate", "systemd-disk")) {
		command, isCommand := strings.CutPrefix(line, "ExecStart=")
		if !isCommand {
			continue
		}
		cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+actual.Replace(command))
		cmd.Env = append(os.Environ(), "BTRMESH_SOCKET="+a.Socket(), "DISK="+image, "MOUNT_POINT="+mountPoint)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", command, err, out)
		}
	}
	return nil
}

//test:full
func TestGuide_OneNASAndUSBDisks(t *testing.T) {
	t.Parallel()
	first, second := newExt4Image(t), newExt4Image(t)
	usb := filepath.Join(t.TempDir(), "usb")
	lab.MustRun(t, "mount", "--mkdir", first, usb)
	t.Cleanup(func() { _ = syscall.Unmount(usb, syscall.MNT_DETACH) }) // the test may end without a disk
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-new"))
	r.Substitute("/mnt/usb", usb)
	if _, diag, code := r.A.Run("protect", "--to", usb); code == 0 || !strings.Contains(diag, "--yes") {
		t.Errorf("a script got a vault without agreeing to it: exit %d, %s", code, diag)
	}
	r.Follow(startPage, "2. Check the pools and shares")
	r.Follow(startPage, "3. Copy the shares to the disk")
	firstKey := r.Key
	r.Follow(startPage, "4. Check the status")
	r.Follow(startPage, "5. Delete a file and restore it")
	wantTree(r, r.A, "photos", "first")
	unmount(r.A, usb)
	r.Follow(startPage, "6. Unplug the disk")
	r.A.Must("status", "--check")

	r.Write(r.A, "second")
	if err := runUnit(r.A, first, usb); err != nil {
		t.Fatal(err)
	}
	if entries, err := os.ReadDir(usb); err != nil || len(entries) > 0 {
		t.Fatalf("after the unit, the mount point has %v, %v", entries, err)
	}
	r.A.Must("status", "--check")

	r.Write(r.A, "third")
	lab.MustRun(t, "mount", second, usb)
	r.Follow(placesPage, "Rotate two disks")
	lab.WantShares("safe safe", r.A)
	r.A.Kill(syscall.SIGKILL)

	unmount(r.A, usb)
	lab.MustRun(t, "mount", first, usb)
	r.Key = firstKey
	r.B.Must("recover", "--from", filepath.Join(usb, "vault"), "--key-file", r.KeyFile(), "--yes")
	wantTree(r, r.B, "photos", "second")
}
