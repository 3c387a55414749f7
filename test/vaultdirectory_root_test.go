//go:build root

package test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// mountExt4 returns the mount point of a new disk.
func mountExt4(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	image := filepath.Join(dir, "disk.img")
	mustRun(t, "mkfs.ext4", "-q", "-m", "0", image, size)
	at := mountPoint(t, dir)
	mustRun(t, "mount", "-o", "loop", image, at)
	return at
}

// keepVaultAt protects the shares of a in a directory of host.
func (a *appliance) keepVaultAt(host *appliance, dir string) {
	a.t.Helper()
	code := inviteCode.FindString(host.must("vault", "host", dir, "--quota", "1G"))
	a.must("vault", "add", "friend", code, "--at", host.addr, "--key-file", filepath.Join(a.dir, "key"))
	a.must("protect", "--to", "friend", "--yes")
}

func TestVault_MemoryIsNoCopy(t *testing.T) {
	t.Parallel()
	disk := mountExt4(t, "64M")
	memory := mountPoint(t, t.TempDir())
	mustRun(t, "mount", "-t", "tmpfs", "tmpfs", memory)
	l := newLab(t, "nas-a", "nas-b")
	a, host := l.nodes[0], l.nodes[1]
	file := filepath.Join(a.share("photos"), "file")
	writeRandom(t, file, 1<<10)
	want := readText(t, file)
	a.start()
	host.start()
	for dir, reason := range map[string]string{memory + "/new": "in memory", a.pool.Path() + "/.btrmesh": "reserved"} {
		a.refuses(control.ExitConflict, reason, "vault", "add", "usb", dir, "--dry-run")
		a.refuses(control.ExitConflict, reason, "vault", "host", dir, "--name", "guest", "--quota", "1G", "--dry-run")
	}

	a.must("vault", "add", "usb", disk+"/own", "--key-file", filepath.Join(a.dir, "key"))
	a.must("protect", "--to", "usb", "--yes")
	a.keepVaultAt(host, disk+"/guest")
	a.must("sync")
	wantShares("safe", a)
	a.kill(syscall.SIGTERM)
	host.kill(syscall.SIGTERM)
	mustRun(t, "cp", "-a", disk+"/own", disk+"/guest", memory)
	mustRun(t, "mount", "--bind", memory, disk)
	host.start()
	a.start()
	a.eventually(patience, "both vaults are reported", func() bool {
		return strings.Count(a.must("vault", "list", "--json"), `"in_memory"`) == 2
	})
	wantShares("offline", a)
	t.Log(a.must("status"))
	a.must("restore", "photos@nas-a:vault/usb/file", "--to", file+".restored")
	if readText(t, file+".restored") != want {
		t.Error("the restored file differs")
	}
}

func TestGuest_LeavesTheReserveFree(t *testing.T) {
	t.Parallel()
	disk := mountExt4(t, "128M")
	free := func() (bytes, reserve int64) {
		var st syscall.Statfs_t
		if err := syscall.Statfs(disk, &st); err != nil {
			t.Fatal(err)
		}
		return int64(st.Bavail) * st.Bsize, int64(st.Blocks) * st.Bsize / 20
	}
	l := newLab(t, "nas-a", "nas-b")
	a, host := l.nodes[0], l.nodes[1]
	share := a.share("photos")
	a.start()
	host.start()
	a.keepVaultAt(host, disk+"/guest")
	a.must("sync")
	room, reserve := free()
	if err := os.WriteFile(disk+"/own", make([]byte, room-reserve-2<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	writeRandom(t, filepath.Join(share, "video"), 4<<20)
	out, diag, code := a.run("sync")
	if left, _ := free(); left < reserve || code == 0 || !strings.Contains(out+diag, "friend's disk") {
		t.Errorf("%d of the reserve of %d bytes are free; exit %d: %s%s", left, reserve, code, out, diag)
	}
	a.must("vault", "check", "friend", "--read-data")
	mustRun(t, "rm", disk+"/own")
	a.must("sync")
}
