//go:build root

package test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
)

// writeAndLosePower makes a file durable, and remounts the disk as if the power had failed before the next commit.
// btrfs then replays the file from its log.
func (d *disk) writeAndLosePower(mount, file string, content []byte) {
	d.t.Helper()
	mustRun(d.t, "sync", "--file-system", mount)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		d.t.Fatal(err)
	}
	mustRun(d.t, "sync", file)
	crashed := d.image() + ".crashed"
	mustRun(d.t, "cp", "--sparse=always", d.image(), crashed)
	mustRun(d.t, "umount", mount)
	mustRun(d.t, "dd", "if="+crashed, "of="+d.device, "bs=1M", "conv=fsync")
	mustRun(d.t, "mount", "-o", "noatime", d.device, mount)
}

func TestPowerFailure_EarlierSnapshotDoesNotStandInForReplayedWrites(t *testing.T) {
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	source := newDisk(t)
	a.mount = mountPoint(t, t.TempDir())
	mustRun(t, "mount", "-o", "noatime,commit=300", source.device, a.mount)
	share := filepath.Join(a.mount, "photos")
	mustRun(t, "btrfs", "subvolume", "create", share)
	writeRandom(t, filepath.Join(share, "file"), 1<<16)
	a.start()
	b.start()
	pair(a, b)
	a.must("protect")
	a.must("sync")

	a.kill(syscall.SIGKILL)
	marker := []byte("saved before the power failed ")
	source.writeAndLosePower(a.mount, filepath.Join(share, "file"), bytes.Repeat(marker, 1000))
	a.start()
	a.must("sync")
	snapshot := filepath.Base(filepath.Dir(b.newest("nas-a", "photos")))

	btrfstest.Corrupt(t, b.pool, marker)
	if out, _, code := b.run("replica", "verify", "photos@nas-a", "--deep"); code == 0 {
		t.Fatalf("the verification found no damage:\n%s", out)
	}
	a.kill(syscall.SIGTERM)
	out, diag, code := b.run("replica", "restore", "photos@nas-a", "--snapshot", snapshot, "--as", "restored")
	if code == 0 || !strings.Contains(diag, "damaged") {
		t.Errorf("no intact copy has the file, but the restore exits with %d:\n%s%s", code, out, diag)
	}
}
