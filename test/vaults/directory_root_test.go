//go:build root

package vaults

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
)

// keepVaultAt protects the shares of a in a directory of host.
func keepVaultAt(a *lab.Appliance, host *lab.Appliance, dir string) {
	a.T.Helper()
	code := lab.InviteCode.FindString(host.Must("vault", "host", dir, "--quota", "1G"))
	a.Must("vault", "add", "friend", code, "--at", host.Addr, "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "friend", "--yes")
}

//test:full
func TestVault_MemoryIsNoCopy(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "64M")
	memory := lab.MountPoint(t, t.TempDir())
	lab.MustRun(t, "mount", "-t", "tmpfs", "tmpfs", memory)
	l := lab.New(t, "nas-a", "nas-b")
	a, host := l.Nodes[0], l.Nodes[1]
	file := filepath.Join(a.Share("photos"), "file")
	lab.WriteRandom(t, file, 1<<10)
	want := lab.ReadText(t, file)
	a.Start()
	host.Start()
	for dir, reason := range map[string]string{memory + "/new": "in memory", a.Pool.Path() + "/.btrmesh": "reserved"} {
		a.Refuses(problem.ExitConflict, reason, "vault", "add", "usb", dir, "--dry-run")
		a.Refuses(problem.ExitConflict, reason, "vault", "host", dir, "--name", "guest", "--quota", "1G", "--dry-run")
	}

	a.Must("vault", "add", "usb", disk+"/own", "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "usb", "--yes")
	keepVaultAt(a, host, disk+"/guest")
	a.Must("sync")
	lab.WantShares("safe", a)
	a.Kill(syscall.SIGTERM)
	host.Kill(syscall.SIGTERM)
	lab.MustRun(t, "cp", "-a", disk+"/own", disk+"/guest", memory)
	lab.MustRun(t, "mount", "--bind", memory, disk)
	host.Start()
	a.Start()
	a.Eventually(lab.Patience, "both vaults are reported", func() bool {
		vaults := lab.Items[control.Vault](a, "vault", "list")
		return len(seq.Filter(vaults, func(v control.Vault) bool { return v.State == control.VaultInMemory })) == 2
	})
	lab.WantShares("offline", a)
	t.Log(a.Must("status"))
	a.Must("restore", "photos@nas-a:vault/usb/file", "--to", file+".restored")
	if lab.ReadText(t, file+".restored") != want {
		t.Error("the restored file differs")
	}
}

//test:full
func TestGuest_LeavesTheReserveFree(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "128M")
	free := func() (bytes, reserve int64) {
		var st syscall.Statfs_t
		if err := syscall.Statfs(disk, &st); err != nil {
			t.Fatal(err)
		}
		return int64(st.Bavail) * st.Bsize, int64(st.Blocks) * st.Bsize / 20
	}
	l := lab.New(t, "nas-a", "nas-b")
	a, host := l.Nodes[0], l.Nodes[1]
	share := a.Share("photos")
	a.Start()
	host.Start()
	keepVaultAt(a, host, disk+"/guest")
	a.Must("sync")
	room, reserve := free()
	if err := os.WriteFile(disk+"/own", make([]byte, room-reserve-2<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	lab.WriteRandom(t, filepath.Join(share, "video"), 4<<20)
	out, diag, code := a.Run("sync")
	if left, _ := free(); left < reserve || code == 0 || !strings.Contains(out+diag, "friend's disk") {
		t.Errorf("%d of the reserve of %d bytes are free; exit %d: %s%s", left, reserve, code, out, diag)
	}
	a.Must("vault", "check", "friend", "--read-data")
	lab.MustRun(t, "rm", disk+"/own")
	a.Must("sync")
}

//test:full
func TestGuest_OnlyAMountedDiskReplacesTheHosts(t *testing.T) {
	t.Parallel()
	disk, newDisk := lab.MountExt4(t, "64M"), lab.MountExt4(t, "64M")
	l := lab.New(t, "nas-a", "nas-b")
	a, host := l.Nodes[0], l.Nodes[1]
	file := filepath.Join(a.Share("photos"), "file")
	lab.WriteRandom(t, file, 1<<10)
	a.Start()
	host.Start()
	keepVaultAt(a, host, disk+"/guest")
	a.Must("sync")

	lab.MustRun(t, "umount", "--lazy", disk)
	hostAgain := []string{"vault", "host", disk + "/guest", "--quota", "1G", "--min-keep", "30d"}
	if out, _, _ := host.Run("status", "--verbose"); !strings.Contains(out, strings.Join(hostAgain, " ")) {
		t.Errorf("the host's status lacks the hint:\n%s", out)
	}
	host.Refuses(exitUnusable, "not mounted at "+disk, hostAgain...)
	if entries, err := os.ReadDir(disk); err != nil || len(entries) > 0 {
		t.Errorf("the mount point has %v, %v", entries, err)
	}

	lab.MustRun(t, "mount", "--bind", newDisk, disk)
	code := lab.InviteCode.FindString(host.Must(hostAgain...))
	t.Log(a.Must("vault", "add", "friend", code, "--at", host.Addr))
	a.Must("sync")
	lab.WantShares("safe", a)
	a.Must("restore", "photos@nas-a:vault/friend/file", "--to", file+".restored")
	if lab.ReadText(t, file+".restored") != lab.ReadText(t, file) {
		t.Error("the restored file differs")
	}
}

//test:full
func TestVault_ReadOnlyDiskIsNamed(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "128M")
	l := lab.New(t, "nas-a", "nas-b")
	a, host := l.Nodes[0], l.Nodes[1]
	file := filepath.Join(a.Share("photos"), "file")
	lab.WriteRandom(t, file, 1<<10)
	want := lab.ReadText(t, file)
	a.Start()
	host.Start()
	a.Must("vault", "add", "usb", disk+"/own", "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "usb", "--yes")
	keepVaultAt(a, host, disk+"/guest")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	host.Kill(syscall.SIGTERM)
	lab.MustRun(t, "mount", "-o", "remount,ro", disk)
	host.Start()
	a.Start()

	lab.WriteRandom(t, file, 1<<10)
	remount := "sudo mount -o remount,rw " + disk
	for _, command := range []string{"sync", "status"} {
		out, diag, _ := a.Run(command)
		if text := out + diag; !strings.Contains(text, "/own is read-only") || !strings.Contains(text, "friend's disk is read-only") {
			t.Errorf("%s does not name the causes:\n%s", command, text)
		}
	}
	if out, _, _ := a.Run("status", "--verbose"); !strings.Contains(out, remount+"\n") || strings.Contains(out, "vault check") {
		t.Errorf("status has the wrong hints:\n%s", out)
	}
	if out, _, _ := host.Run("status", "--verbose"); !strings.Contains(out, remount+"\n") {
		t.Errorf("the host's status lacks the hint:\n%s", out)
	}
	for _, vault := range []string{"usb", "friend"} {
		a.Must("restore", "photos@nas-a:vault/"+vault+"/file", "--to", file+vault)
		if lab.ReadText(t, file+vault) != want {
			t.Errorf("the file from %s differs", vault)
		}
	}

	lab.MustRun(t, "mount", "-o", "remount,rw", disk)
	a.Must("sync")
	lab.WantShares("safe", a)
	host.Must("doctor", "--only", "vaults")
}

//test:full
func TestRecover_SaysWhenToRepeatItAfterACrashedPrune(t *testing.T) {
	t.Parallel()
	dir := lab.MountExt4(t, "64M") + "/vault"
	l := lab.New(t, "nas-a", "nas-b")
	a, spare := l.Nodes[0], l.Nodes[1]
	keyFile := filepath.Join(a.Dir, "key")
	startWithPhotos(t, a)
	a.Must("vault", "add", "usb", dir, "--key-file", keyFile)
	a.Must("protect", "--to", "usb", "--yes")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	key := strings.TrimSpace(lab.ReadText(t, keyFile))
	pruner, err := repo.Open(t.Context(), lockLeaver{backend.NewDir(dir)}, key, repo.Options{Host: "nas-a"})
	must(t, err)
	_, err = pruner.Prune(t.Context(), repo.PruneOptions{})
	must(t, err)
	must(t, pruner.Close())

	spare.Start()
	_, diag, code := spare.Run("recover", "--from", dir, "--key-file", keyFile, "--pool", "tank", "--yes")
	if !regexp.MustCompile(`hint: once the lock has expired, after .*: sudo btrmesh recover --pool tank\n$`).MatchString(diag) || code == 0 {
		t.Errorf("exit %d: %s", code, diag)
	}
	if !strings.Contains(diag, "sudo btrmesh vault unlock usb\n") {
		t.Errorf("no hint removes the lock: %s", diag)
	}
	spare.Must("vault", "unlock", "usb")
	spare.Must("recover", "--pool", "tank", "--yes")
	lab.WantSameShare(t, "photos", a, spare)
}
