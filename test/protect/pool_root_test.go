//go:build root

package protect

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// removablePool is a fixture in which a replicates to a pool on b's removable disk.
type removablePool struct {
	t    *testing.T
	a, b *lab.Appliance
	disk *lab.Disk
	task string
	path string // path of the share on a
}

// The daemons must recover from every disk fault without a restart.
//
//test:full
func TestPool_RecoversFromDiskFaults(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	u := &removablePool{t: t, a: l.Nodes[0], b: l.Nodes[1], disk: lab.NewDisk(t)}
	u.b.Mount = lab.MountPoint(t, u.b.Pool.Path())
	u.a.Start()
	u.b.Start()
	u.wantAbsent("is a directory of the file system at " + u.b.Pool.Path())
	u.follow("sudo mount DEVICE " + u.b.Mount)
	u.wantState(control.PoolOpen, "")
	lab.Pair(u.a, u.b)
	u.task, u.path = u.a.Replicates("photos", u.b)

	u.wantUnmountWhileIdle()
	u.wantOtherDiskRefused()
	u.wantReadOnlyWhileIdle()
	u.wantRunEndsWithItsPool()
	u.wantWriteErrorRecovery()
	u.wantReattachedDiskAccepted()
	u.wantPartOfThePoolRefused()
	u.wantDiskReplaced()
}

// pool returns the pool as nas-b reports it.
func (u *removablePool) pool() control.Pool {
	u.t.Helper()
	return lab.Items[control.Pool](u.b, "pool", "list")[0]
}

func (u *removablePool) wantState(state control.PoolState, why string) {
	u.t.Helper()
	u.b.Eventually(lab.Patience, "the pool is "+string(state)+": "+why, func() bool {
		p := u.pool()
		return p.State == state && strings.Contains(p.Problem, why)
	})
}

// wantAbsent checks that the pool is reported as not mounted and that nothing is written to its mount
// point.
func (u *removablePool) wantAbsent(why string) {
	u.t.Helper()
	u.wantState(control.PoolAbsent, "pool tank is not mounted: ")
	u.wantState(control.PoolAbsent, why)
	if u.task != "" {
		u.wantRefused("pool tank is not mounted")
	}
	if _, err := os.Stat(filepath.Join(u.b.Mount, ".btrmesh")); !os.IsNotExist(err) {
		u.t.Errorf("something was written to %s (%v)", u.b.Mount, err)
	}
}

// wantRefused checks that a run fails with an error that contains why.
func (u *removablePool) wantRefused(why string) {
	u.t.Helper()
	u.write(100)
	if _, text, code := u.a.Run("task", "run", u.task, "--wait"); code == 0 || !strings.Contains(text, why) {
		u.t.Errorf("run: exit %d, want an error with %q:\n%s", code, why, text)
	}
}

// wantRun changes the share and checks that a run succeeds.
func (u *removablePool) wantRun() {
	u.t.Helper()
	u.write(100)
	u.a.Must("task", "run", u.task, "--wait")
}

// write fills a file in the share with random data.
func (u *removablePool) write(bytes int) {
	u.t.Helper()
	data := make([]byte, bytes)
	rand.Read(data)
	if err := os.WriteFile(filepath.Join(u.path, "file"), data, 0o600); err != nil {
		u.t.Fatal(err)
	}
}

// follow finds the hint in nas-b's warnings that contains the given text, and runs its command.
func (u *removablePool) follow(hint string) {
	u.t.Helper()
	var hints []string
	for _, w := range lab.JSONOf[control.Status](u.t, u.b.Must("status", "--json")).Warnings {
		hints = append(hints, w.Hints.Strings()...)
	}
	i := slices.IndexFunc(hints, func(h string) bool { return strings.Contains(h, hint) })
	if i < 0 {
		u.t.Fatalf("no hint %q in %q", hint, hints)
	}
	_, command, _ := strings.Cut(hints[i], "sudo ")
	command = strings.NewReplacer("sudo ", "", "DEVICE", u.disk.Device).Replace(command)
	u.b.Eventually(lab.Patience, command, func() bool { // a pool check may briefly keep the mount busy
		return exec.CommandContext(u.t.Context(), "sh", "-c", command).Run() == nil
	})
}

func (u *removablePool) shell(line string) {
	u.t.Helper()
	if out, err := exec.CommandContext(u.t.Context(), "sh", "-c", line).CombinedOutput(); err != nil {
		u.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// whenIdle retries a command on the mount point until it succeeds. Cleanup after a run, or a request
// from the peer, can briefly keep the mount busy.
func (u *removablePool) whenIdle(name string, args ...string) {
	u.t.Helper()
	u.b.Eventually(lab.Patience, name, func() bool {
		return exec.CommandContext(u.t.Context(), name, append(args, u.b.Mount)...).Run() == nil
	})
}

func (u *removablePool) wantUnmountWhileIdle() {
	u.t.Helper()
	u.whenIdle("umount")
	u.wantAbsent("is a directory of the file system at")
	u.follow("mount UUID=")
	u.wantState(control.PoolOpen, "")
	u.wantRun()
}

func (u *removablePool) wantOtherDiskRefused() {
	u.t.Helper()
	other := lab.NewDisk(u.t)
	u.whenIdle("umount")
	u.shell("mount " + other.Device + " " + u.b.Mount)
	u.wantAbsent("another file system is at ")
	u.follow("umount")
	u.wantRun()
}

func (u *removablePool) wantReadOnlyWhileIdle() {
	u.t.Helper()
	u.whenIdle("mount", "-o", "remount,ro")
	u.wantState(control.PoolReadOnly, "pool tank is read-only")
	u.wantRefused("pool tank is read-only")
	u.follow("remount,rw")
	u.wantRun()
}

// wantRunEndsWithItsPool checks that unmounting the pool fails the run that it is receiving.
func (u *removablePool) wantRunEndsWithItsPool() {
	u.t.Helper()
	u.a.Must("task", "edit", u.task, "--bwlimit", "1M")
	u.write(50 << 20)
	u.a.Must("task", "run", u.task)
	u.b.Eventually(lab.Patience, "something is staged", func() bool {
		staged, err := os.ReadDir(filepath.Join(u.b.Mount, ".btrmesh/incoming"))
		return err == nil && len(staged) > 0
	})
	if out, err := exec.CommandContext(u.t.Context(), "umount", u.b.Mount).CombinedOutput(); err == nil {
		u.t.Errorf("the pool could be unmounted during a run: %s", out)
	}
	u.shell("umount -l " + u.b.Mount)
	u.a.Eventually(lab.Patience, "the run fails", func() bool {
		run := lab.Items[control.Run](u.a, "task", "history", u.task)[0]
		return run.Result == control.ResultFailed &&
			strings.Contains(run.Error.Msg.String(), "pool tank is not mounted: it was unmounted")
	})
	u.a.Must("task", "edit", u.task, "--bwlimit", "off")
	u.follow("mount UUID=")
	u.wantRun()
}

// breakDown causes write errors during a run, so that the kernel makes the file system read-only.
func (u *removablePool) breakDown() {
	u.t.Helper()
	u.disk.BreakDown()
	u.write(50 << 20)
	number := u.a.Begin(u.task)
	u.b.Eventually(lab.Patience, "the pool is not open any more", func() bool { return u.pool().State != control.PoolOpen })
	u.disk.Repair()
	if run := u.a.Finished(u.task, number); run.Result == control.ResultOK {
		u.t.Errorf("a run into a broken disk ended %+v", run)
	}
}

func (u *removablePool) wantWriteErrorRecovery() {
	u.t.Helper()
	u.breakDown()
	u.follow("umount")
	u.wantState(control.PoolOpen, "")
	u.wantRun()
}

// wantReattachedDiskAccepted reattaches the disk as a new device while the old mount is still in use.
// The kernel then assigns it a temporary fsid.
func (u *removablePool) wantReattachedDiskAccepted() {
	u.t.Helper()
	held, err := os.Open(u.b.Mount)
	if err != nil {
		u.t.Fatal(err)
	}
	defer func() { _ = held.Close() }() // opened for reading
	u.breakDown()
	u.shell("umount -l " + u.b.Mount)
	u.disk.Plug()
	u.shell("mount " + u.disk.Device + " " + u.b.Mount)
	u.wantRun()
}

// wantDiskReplaced checks that a replacement disk is used only after "pool adopt".
func (u *removablePool) wantDiskReplaced() {
	u.t.Helper()
	u.disk = lab.NewDisk(u.t)
	u.whenIdle("umount")
	u.shell("mount " + u.disk.Device + " " + u.b.Mount)
	u.wantAbsent("another file system is at ")
	u.b.Refuses(2, "adopt requires confirmation", "pool", "adopt", "tank")
	if plan := u.b.Must("pool", "adopt", "tank", "--dry-run"); !strings.Contains(plan, "nas-a keeps its access") {
		u.t.Errorf("plan is\n%s", plan)
	}
	u.wantAbsent("another file system is at ")
	u.b.Must("pool", "adopt", "tank", "--yes")
	u.wantState(control.PoolOpen, "")
	u.a.Must("task", "run", u.task, "--full", "--wait")
}

// wantPartOfThePoolRefused checks that a share mounted at the pool's path is not accepted as the pool.
func (u *removablePool) wantPartOfThePoolRefused() {
	u.t.Helper()
	u.shell("btrfs subvolume create " + u.b.Mount + "/vm")
	u.whenIdle("umount")
	u.shell("mount -o subvol=vm " + u.disk.Device + " " + u.b.Mount)
	u.wantAbsent("a different subvolume is mounted")
	u.whenIdle("umount")
	u.shell("mount " + u.disk.Device + " " + u.b.Mount)
	u.wantState(control.PoolOpen, "")
}

// No pool is configured. When the daemon first sees the disk, only one of its shares is mounted.
func TestPool_DiscoveryIgnoresMountedShare(t *testing.T) {
	t.Parallel()
	a, d := lab.New(t, "nas-a").Nodes[0], lab.NewDisk(t)
	share := lab.MountPoint(t, a.Pool.Path())
	lab.MustRun(t, "btrfs", "filesystem", "label", d.Device, "first")
	lab.MustRun(t, "mount", d.Device, share)
	lab.MustRun(t, "btrfs", "subvolume", "create", filepath.Join(share, "photos"))
	lab.MustRun(t, "umount", share)
	lab.MustRun(t, "mount", "-o", "subvol=photos", d.Device, share)
	a.Finds = true
	a.Start()
	top := t.TempDir()
	_, stderr, _ := a.Run("pool", "list")
	_, hint, ok := strings.Cut(stderr,
		"only part of the btrfs first is mounted there, such as a share.\n  hint: mount the top level of the btrfs too: sudo ")
	if !ok {
		t.Fatalf("pool list printed:\n%s", stderr)
	}
	hint, _, _ = strings.Cut(strings.Replace(hint, "DIRECTORY", top, 1), "\n")
	lab.MustRun(t, "sh", "-c", hint)
	t.Cleanup(func() { lab.MustRun(t, "umount", top) })
	a.Eventually(lab.Patience, "the pool is found at its top-level mount", func() bool {
		return slices.ContainsFunc(lab.Items[control.Pool](a, "pool", "list"), func(p control.Pool) bool {
			return p.Name == "first" && p.Path == top
		})
	})
	if files := listing(t, share, top); !slices.Equal(files, []string{"photos"}) {
		t.Errorf("before any grant, the share and the pool contain %q", files)
	}
	a.Must("pair", "invite", "--receive-into", "first", "--no-wait")
	if files := listing(t, share, top); !slices.Equal(files, []string{".btrmesh", "photos"}) {
		t.Errorf("the share and the pool contain %q", files)
	}
	a.Kill(syscall.SIGTERM)
}
