//go:build root

package guides

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/machine/mkfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// mountAs mounts a disk at a new path with a given last element.
func mountAs(t *testing.T, source, name string, options ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), name)
	lab.MustRun(t, "mount", append(options, "--mkdir", source, dir)...)
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // the test may have unmounted it
	return dir
}

func hasWarning(a *lab.Appliance, code string) bool {
	st, _ := a.Overview()
	return slices.ContainsFunc(st.Value.Warnings, func(c control.Condition) bool { return c.Code == code })
}

//test:full
func TestGuide_TwoAppliancesShareAPlainDisk(t *testing.T) {
	t.Parallel()
	image := newExt4Image(t)
	usb := mountAs(t, image, "usb")
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b", "nas-new"))
	r.Substitute("/mnt/usb", usb)
	r.Follow(startPage, "3. Copy the shares to the disk")
	keyFile := r.KeyFile()
	key := r.Key

	unmount(r.A, usb)
	usb = mountAs(t, image, "usb")
	r.Substitute("/mnt/usb", usb)
	r.Write(r.A, "second")
	r.Follow(placesPage, "Copy whenever the disk is plugged in")
	r.A.Must("status", "--check")
	r.C.Must("restore", "photos/beach.jpg", "--from", usb, "--key-file", keyFile, "--to", r.C.Pool.Path()+"/")
	wantPhoto(r, r.C, ".", "second")
	r.C.Must("recover", "--from", usb, "--key-file", keyFile, "--test")

	r.B.Share("music")
	r.Follow(placesPage, "Plug in a disk")
	r.B.Must("sync", "--to", usb)
	r.Write(r.A, "third")
	r.A.Must("sync", "--to", usb)
	r.A.Kill(syscall.SIGKILL)
	r.Key = key
	r.C.Refuses(problem.ExitNotFound, "several vaults", "recover", "--from", usb, "--key-file", r.KeyFile(), "--yes")
	r.C.Must("recover", "--from", usb+"/vault", "--key-file", r.KeyFile(), "--yes")
	wantTree(r, r.C, "photos", "third")
}

//test:full
func TestGuide_UnitFailsWithItsOwnDisk(t *testing.T) {
	t.Parallel()
	image := newExt4Image(t)
	usb := mountAs(t, image, "usb")
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	r.Substitute("/mnt/usb", usb)
	r.Follow(startPage, "3. Copy the shares to the disk")
	r.A.Must("protect", "--to", mountAs(t, newExt4Image(t), "other"), "--yes")
	filler := filepath.Join(usb, "filler")
	if err := exec.CommandContext(t.Context(), "dd", "if=/dev/zero", "of="+filler, "bs=64k").Run(); err == nil {
		t.Fatal("the disk did not fill up")
	}
	lab.WriteRandom(t, filepath.Join(r.A.Pool.Path(), "photos", "film"), 40<<20)
	r.A.Must("sync", "--to", "other")
	device, err := exec.CommandContext(t.Context(), "findmnt", "-no", "SOURCE", usb).Output() // the unit cannot tell that an image is mounted
	if err != nil {
		t.Fatal(err)
	}
	if err := runUnit(r.A, strings.TrimSpace(string(device)), usb); err == nil || !strings.Contains(err.Error(), "is full") {
		t.Fatalf("the unit ended with %v, want the error for a full disk", err)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatalf("the disk has not stayed mounted: %v", err)
	}
	unmount(r.A, usb)
	r.A.Must("sync")
	if !hasWarning(r.A, "task.no_space") {
		t.Error("the failure has left with the disk")
	}

	r.Write(r.A, "second")
	if err := runUnit(r.A, image, usb); err != nil {
		t.Fatal(err)
	}
	if hasWarning(r.A, "task.no_space") {
		t.Error("the warning has outlasted a copy")
	}
	r.B.Must("recover", "--from", mountAs(t, image, "found"), "--key-file", r.KeyFile(), "--yes")
	wantTree(r, r.B, "photos", "second")
}

// useShelf restarts an appliance with the disk at dir as its pool usb, or without one.
func useShelf(a *lab.Appliance, dir string) {
	a.Kill(syscall.SIGTERM)
	a.Shelf = dir
	a.Start()
}

//test:full
func TestGuide_BtrfsDiskGetsAVault(t *testing.T) {
	t.Parallel()
	usb := mountAs(t, lab.NewDisk(t).Device, "usb")
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-new"))
	useShelf(r.A, usb)
	r.Substitute("/mnt/usb", usb)
	r.Follow(startPage, "3. Copy the shares to the disk")
	if readable, _ := filepath.Glob(usb + "/.btrmesh/replicas/*"); len(readable) > 0 {
		t.Errorf("the disk has the readable copies %q", readable)
	}
	if again := r.A.Must("protect", "--to", usb); !strings.Contains(again, "already does this") {
		t.Errorf("repeating the command prints:\n%s", again)
	}
	if st, _ := r.A.Overview(); len(st.Value.Destinations) > 0 || slices.ContainsFunc(st.Value.Warnings, func(c control.Condition) bool {
		return c.Level != control.Note || strings.Contains(c.Text.String(), usb)
	}) {
		t.Errorf("status offers %+v and warns of %+v", st.Value.Destinations, st.Value.Warnings)
	}
	r.A.Must("sync", "--to", usb)
	r.A.Kill(syscall.SIGKILL)
	r.B.Must("recover", "--from", usb, "--key-file", r.KeyFile(), "--yes")
	wantTree(r, r.B, "photos", "first")
}

//test:full
func TestGuide_RecoverFromADiskThatTheSuccessorHasUsed(t *testing.T) {
	t.Parallel()
	usb := mountAs(t, lab.NewDisk(t).Device, "usb")
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-new"))
	old, successor := r.A, r.B
	write := func(a *lab.Appliance, share, content string) {
		if err := os.WriteFile(filepath.Join(a.Share(share), "beach.jpg"), []byte(lab.Photo(content)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(old, "docs", "old docs")
	write(old, "home", "old home")
	useShelf(old, usb)
	old.Must("protect", "--to", "nas-a:usb", "--away", "14d")
	old.Must("sync", "--to", usb)
	old.Kill(syscall.SIGKILL)

	successor.Share("home")
	write(successor, "docs", "new docs")
	useShelf(successor, usb)
	if out := successor.Must("protect", "--to", usb); !strings.Contains(out, "from nas-a") {
		t.Errorf("protect does not say whose copies the disk has:\n%s", out)
	}
	successor.Must("sync")
	out, _, _ := successor.Run("status", "--verbose")
	if strings.Contains(out, "lost with") || !strings.Contains(out, "recover --from") {
		t.Errorf("status must offer a recovery without claiming a loss:\n%s", out)
	}
	successor.Must("notice", "dismiss", "appliance.unknown")
	successor.Must("status", "--check")

	_, diag, code := successor.Run("recover", "--from", usb, "--yes")
	_, hint, hasHint := strings.Cut(diag, "sudo btrmesh restore ")
	if code == 0 || !hasHint {
		t.Fatalf("recover left out docs with exit code %d:\n%s", code, diag)
	}
	wantPhoto(r, successor, "home", "old home")
	wantTree(r, successor, "photos", "first")
	wantPhoto(r, successor, "docs", "new docs")
	hint, _, _ = strings.Cut(hint, "\n")
	successor.Must(strings.Fields("restore " + strings.Replace(hint, "DIRECTORY", successor.Pool.Path()+"/home/docs", 1))...)
	wantPhoto(r, successor, "home/docs", "old docs")
	successor.Must("sync", "--to", usb)
	successor.Must("status", "--check")
}

//test:full
func TestGuide_ProtectAndForgetANewDisk(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	guest := mountAs(t, lab.NewDisk(t).Device, "usb")
	lab.MustRun(t, "btrfs", "subvolume", "create", guest+"/films")
	useShelf(r.A, guest)
	r.A.AwaitWarning("pool.unprotected")
	r.Substitute("guest", "usb")
	r.Follow(placesPage, "A new or visiting disk")
	r.A.Must("sync", "films")
	r.A.Refuses(problem.ExitConflict, "has your shares", "pool", "forget", "usb", "--yes")
	useShelf(r.A, "")
	unmount(r.A, guest)
	r.A.Must("pool", "forget", "usb", "--dry-run")
	if _, _, code := r.A.Run("sync"); code == 0 {
		t.Error("after a dry run, sync no longer waits for the disk")
	}
	r.Follow(placesPage, "Forget a disk with shares")
	r.A.Must("sync")
	r.A.Must("status", "--check")
	r.B.Must("status", "--check")
}

//test:full
func TestGuide_ReplaceARAIDDisk(t *testing.T) {
	t.Parallel()
	attach := func() string {
		image := filepath.Join(t.TempDir(), "disk.img")
		lab.MustRun(t, "truncate", "--size", "3G", image)
		out, err := exec.CommandContext(t.Context(), "losetup", "--find", "--show", image).Output()
		if err != nil {
			t.Fatal(err)
		}
		device := strings.TrimSpace(string(out))
		t.Cleanup(func() { lab.MustRun(t, "losetup", "--detach", device) })
		return device
	}
	survivor, dead, spare := attach(), attach(), attach()
	if err := mkfs.Btrfs("--data", "raid1", "--metadata", "raid1", survivor, dead); err != nil {
		t.Fatal(err)
	}
	lab.MustRun(t, "wipefs", "--all", dead)
	lab.MustRun(t, "btrfs", "device", "scan", "--forget", dead)
	pool := mountAs(t, survivor, "tank", "-o", "degraded")
	l := lab.New(t, "nas-a", "nas-b")
	l.Nodes[0].Mount = pool
	r := lab.ReaderOf(l)
	r.Substitute("/tank", pool)
	if hints := r.A.AwaitWarning("pool.device_missing").Hints; !strings.Contains(hints[len(hints)-1].String(), "-dconvert=raid1,soft -mconvert=raid1,soft") {
		t.Errorf("the hints lack the balance: %q", hints)
	}
	file, err := os.Create(filepath.Join(pool, "written on one disk"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(syscall.Fallocate(int(file.Fd()), 0, 0, 600<<20), file.Close()); err != nil {
		t.Fatal(err)
	}
	lab.MustRun(t, "btrfs", "replace", "start", "-B", "-K", "2", spare, pool)
	r.A.AwaitWarning("pool.mixed_profiles")
	r.Follow("maintenance.md", "Replace a RAID disk")
	if pools := lab.Items[control.Pool](r.A, "pool", "list"); pools[0].Profile != "raid1" || len(pools[0].Warnings) > 0 {
		t.Errorf("after the balance, the pools are %+v", pools)
	}
}

//test:full
func TestGuide_GiveUpAWipedDisk(t *testing.T) {
	t.Parallel()
	usb := mountAs(t, newExt4Image(t), "usb")
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	r.Substitute("/mnt/usb", usb)
	r.Follow(startPage, "3. Copy the shares to the disk")
	if err := os.RemoveAll(usb + "/vault"); err != nil {
		t.Fatal(err)
	}
	r.A.Refuses(problem.ExitTransfer, "if it will not return: sudo btrmesh vault remove usb", "sync")
	for _, flag := range []string{"--dry-run", "--yes"} {
		if out := r.A.Must("vault", "remove", "usb", flag); !strings.Contains(out, "no other task copies photos") {
			t.Errorf("with %s, the command does not name the share at risk:\n%s", flag, out)
		}
	}
	r.A.Must("status", "--check")
}
