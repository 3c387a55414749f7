//go:build root

package restore

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/machine/mkfs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// mountFUSE mounts a new directory through rclone. hang stops its server.
func mountFUSE(t *testing.T) (path string, hang func(bool)) {
	t.Helper()
	backing := t.TempDir()
	path = lab.MountPoint(t, t.TempDir())
	server := exec.Command("rclone", "mount", "--config=", "--vfs-cache-mode=writes", "--cache-dir", t.TempDir(), backing, path)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	for start := time.Now(); exec.Command("mountpoint", "-q", path).Run() != nil; time.Sleep(50 * time.Millisecond) {
		if time.Since(start) > lab.Patience {
			t.Fatal("rclone does not mount")
		}
	}
	return path, func(on bool) {
		_ = server.Process.Signal(map[bool]syscall.Signal{true: syscall.SIGSTOP, false: syscall.SIGCONT}[on])
	}
}

func withFUSEVault(t *testing.T, a *lab.Appliance) (target string, hang func(bool)) {
	t.Helper()
	path, hang := mountFUSE(t)
	a.Start()
	a.Must("vault", "add", "usb", path+"/vault", "--key-file", filepath.Join(a.Dir, "key"))
	return "usb", hang
}

func withFreezingDisk(t *testing.T, a *lab.Appliance) (target string, hang func(bool)) {
	t.Helper()
	disk := lab.NewDisk(t)
	a.Shelf = lab.MountPoint(t, t.TempDir())
	lab.MustRun(t, "mount", disk.Device, a.Shelf)
	a.Start()
	return "nas-a:usb", func(on bool) {
		lab.MustRun(t, "fsfreeze", map[bool]string{true: "--freeze", false: "--unfreeze"}[on], a.Shelf)
	}
}

// withDyingDisk adds a pool whose block device stops completing requests.
func withDyingDisk(t *testing.T, a *lab.Appliance) (target string, hang func(bool)) {
	t.Helper()
	path, hang := mountFUSE(t)
	image := filepath.Join(path, "image")
	lab.MustRun(t, "truncate", "-s", "400M", image)
	if err := mkfs.Btrfs("--label", "usb", image); err != nil {
		t.Fatal(err)
	}
	a.Shelf = lab.MountPoint(t, t.TempDir())
	lab.MustRun(t, "mount", "-o", "loop", image, a.Shelf)
	a.Start()
	return "nas-a:usb", hang
}

// mainThreadIO returns the kernel's count of the reads by the daemon's main thread.
func mainThreadIO(t *testing.T, a *lab.Appliance) string {
	t.Helper()
	return regexp.MustCompile(`syscr: \d+`).FindString(lab.ReadText(t, fmt.Sprintf("/proc/%[1]d/task/%[1]d/io", a.Process.PID())))
}

// The log has the real delays.
//
//test:long
func TestHungMount_CommandsCompleteWhileItHangs(t *testing.T) {
	t.Parallel()
	for name, setUp := range map[string]func(*testing.T, *lab.Appliance) (target string, hang func(bool)){
		"vault on FUSE": withFUSEVault, "frozen disk": withFreezingDisk, "dead disk": withDyingDisk,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := lab.New(t, "nas-a").Nodes[0]
			file := filepath.Join(a.Share("photos"), "file")
			lab.WriteRandom(t, file, 1<<10)
			want := lab.ReadText(t, file)
			target, hang := setUp(t, a)
			idle := mainThreadIO(t, a)
			a.Must("protect", "--to", target, "--yes")
			a.Must("sync")
			task := lab.Items[control.Task](a, "task", "list")[0]

			hang(true)
			defer hang(false)
			began := time.Now()
			done := func(what string) { t.Logf("%5.1fs %s", time.Since(began).Seconds(), what) }
			restores := func(path string, args ...string) {
				a.Must(args...)
				done(args[0])
				if lab.ReadText(t, path) != want {
					t.Errorf("%v has restored other bytes", args)
				}
			}
			restores(file+".1", "restore", file, "--to", file+".1")
			lab.MustRun(t, "rm", file)
			restores(file, "restore", filepath.Dir(file))
			a.Must("task", "run", task.Name)
			restores(a.Pool.Path()+"/copy/file", "restore", task.Name, "--as", "copy")
			lab.WriteRandom(t, file, 1<<10)
			restores(file, "rollback", "photos", "--to", "latest", "--yes")
			a.Eventually(5*time.Minute, "status names the place", func() bool {
				out, _, _ := a.Run("status", "--verbose")
				return strings.Contains(out, "does not answer")
			})
			done("status names the place")
			restores(file+".2", "restore", file, "--to", file+".2")

			hang(false)
			a.Eventually(5*time.Minute, "the place is used again", func() bool {
				_, _, code := a.Run("sync")
				return code == 0
			})
			restores(file+".3", "restore", "photos@nas-a:"+task.TargetPool+"/file.2", "--to", file+".3")

			hang(true)
			a.Must("task", "run", task.Name)
			a.Run("status")
			done("status")
			if now := mainThreadIO(t, a); now != idle {
				t.Errorf("the thread that gets signals does I/O, so it can hang: its calls went from %q to %q", idle, now)
			}
			if err := a.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			// The kernel keeps a process whose thread writes to a frozen file system.
			a.Eventually(lab.Patience, "the daemon stops", func() bool { return strings.Contains(a.Daemon().Log(), "appliance stopped") })
			done("shutdown")
			hang(false)
			<-a.Process.Exited()
			hang(true)
			a.Start()
			done("start")
			restores(file+".4", "restore", file, "--to", file+".4")
		})
	}
}
