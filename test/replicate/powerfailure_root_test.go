//go:build root

package replicate

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// writeAndLosePower makes a file durable, and remounts the disk as if the power had failed before the next commit.
// btrfs then replays the file from its log.
func writeAndLosePower(d *lab.Disk, mount, file string, content []byte) {
	d.T.Helper()
	lab.MustRun(d.T, "sync", "--file-system", mount)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		d.T.Fatal(err)
	}
	lab.MustRun(d.T, "sync", file)
	crashed := d.Image() + ".crashed"
	lab.MustRun(d.T, "cp", "--sparse=always", d.Image(), crashed)
	lab.MustRun(d.T, "umount", mount)
	lab.MustRun(d.T, "dd", "if="+crashed, "of="+d.Device, "bs=1M", "conv=fsync")
	lab.MustRun(d.T, "mount", "-o", "noatime", d.Device, mount)
}

//test:full
func TestPowerFailure_EarlierSnapshotDoesNotStandInForReplayedWrites(t *testing.T) {
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	source := lab.NewDisk(t)
	a.Mount = lab.MountPoint(t, t.TempDir())
	lab.MustRun(t, "mount", "-o", "noatime,commit=300", source.Device, a.Mount)
	share := filepath.Join(a.Mount, "photos")
	lab.MustRun(t, "btrfs", "subvolume", "create", share)
	lab.WriteRandom(t, filepath.Join(share, "file"), 1<<16)
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.Must("protect")
	a.Must("sync")

	a.Kill(syscall.SIGKILL)
	marker := []byte("saved before the power failed ")
	writeAndLosePower(source, a.Mount, filepath.Join(share, "file"), bytes.Repeat(marker, 1000))
	a.Start()
	a.Must("sync")
	snapshot := filepath.Base(filepath.Dir(b.Newest("nas-a", "photos")))

	btrfstest.Corrupt(t, b.Pool, marker)
	if out, _, code := b.Run("verify", "photos@nas-a", "--deep"); code == 0 {
		t.Fatalf("the verification found no damage:\n%s", out)
	}
	a.Kill(syscall.SIGTERM)
	out, diag, code := b.Run("restore", "photos@nas-a", "--at", snapshot, "--as", "restored")
	if code == 0 || !strings.Contains(diag, "damaged") {
		t.Errorf("no intact copy has the file, but the restore exits with %d:\n%s%s", code, out, diag)
	}
}
