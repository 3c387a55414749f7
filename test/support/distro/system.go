package distro

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/image"
	"btrmesh/test/support/daemon"
)

// StateDir is the state directory of the packaged unit.
const StateDir = "/var/lib/btrmesh"

// TempDir is in no share that a test protects. The daemon reaches a directory of the test below it without a symbolic link.
const TempDir = "/tmp"

const diskSize = 400 << 20 // smaller than any data pool

// System is an installed Layout, which a daemon enters with chroot. Its programs are those of the test's machine.
type System struct {
	tb  testing.TB
	dir string // a tmpfs with the image and the mount points

	layout Layout
	daemon daemon.Config

	// Rockstor's database.
	pools  []string // the newest first, which is the order of its imports
	shares map[string]share
}

// Install creates and mounts a system disk for the daemon c. The daemon sees c.Dir under the same path, with the
// mounts that propagate from there.
func Install(tb testing.TB, layout Layout, c daemon.Config) *System {
	tb.Helper()
	dir, err := os.MkdirTemp("", "system") //nolint:usetesting // removing t.TempDir would follow the bind mounts
	if err != nil {
		tb.Fatal(err)
	}
	s := &System{tb: tb, dir: dir, layout: layout, daemon: c, shares: map[string]share{}}
	tb.Cleanup(func() { s.must(os.Remove(dir)) })
	s.run("mount", "--make-private", "-t", "tmpfs", "system", dir)
	tb.Cleanup(func() { s.must(syscall.Unmount(dir, syscall.MNT_DETACH)) })

	s.format(layout)
	s.mountRoot(layout.Root)
	for _, name := range []string{"bin", "lib", "lib64", "sbin"} {
		s.must(os.Symlink("usr/"+name, s.Path(name)))
	}
	for _, name := range append([]string{"/etc", filepath.Dir(StateDir)}, layout.Dirs...) {
		s.mkdir(s.Path(name))
	}
	return s
}

// Boot makes another subvolume the root, while the daemon is stopped. It does not mount the data pools again.
func (s *System) Boot(root string) {
	s.tb.Helper()
	s.must(syscall.Unmount(s.Path("/"), syscall.MNT_DETACH))
	s.mountRoot(root)
}

func (s *System) mountRoot(root string) {
	s.Bind(s.Top(root), "/")
	s.borrow("/usr", "/usr")
	for _, sub := range s.layout.Subvolumes {
		if sub.MountedAt != "" {
			s.Bind(s.Top(sub.Path), sub.MountedAt)
		}
	}
	s.mkdir(s.Path("/proc"))
	s.run("mount", "-t", "proc", "proc", s.Path("/proc"))
	source, err := daemon.SourceRoot()
	s.must(err)
	s.borrow("/dev", "/dev")
	s.borrow("/sys", "/sys")
	for _, dir := range []string{source, filepath.Dir(s.daemon.Program)} {
		s.borrow(dir, s.mountPointFor(dir))
	}
	s.Bind(s.daemon.Dir, s.mountPointFor(s.daemon.Dir))
}

// Run returns c changed to run on the system, with the state directory of the packaged unit.
func (s *System) Run(c daemon.Config) daemon.Config {
	c.State = StateDir
	c.Wrapper = append(slices.Clone(c.Wrapper), "chroot", s.Path("/"))
	return c
}

// Path returns the path at which the test finds a path of the system.
func (s *System) Path(path string) string { return filepath.Join(s.dir, "root", path) }

// Top returns the path of a subvolume of the system disk, given its path from the top level.
func (s *System) Top(path string) string { return filepath.Join(s.dir, "top", path) }

// Bind mounts a directory of the test at a path of the system.
func (s *System) Bind(dir, at string) {
	s.tb.Helper()
	s.mkdir(s.Path(at))
	s.run("mount", "--rbind", "--make-rslave", dir, s.Path(at))
}

// Shell runs a command line on the system as its owner would paste it, and returns the output.
func (s *System) Shell(line string) (string, error) {
	const sudo = `sudo() { "$@"; }; `
	out, err := exec.CommandContext(s.tb.Context(), "chroot", s.Path("/"), "sh", "-c", sudo+line).CombinedOutput()
	return string(out), err
}

// borrow shows a directory of the test's machine read-only.
func (s *System) borrow(dir, at string) {
	s.mkdir(s.Path(at))
	s.run("mount", "--bind", "--make-private", "-o", "ro", dir, s.Path(at))
}

// mountPointFor returns where to mount a directory of the test's machine, and makes its own path lead there. At that path, the
// mount could be inside a share such as /var or /home, and the daemon would rightly report that its files have no copy.
func (s *System) mountPointFor(dir string) string {
	if strings.HasPrefix(dir, TempDir+"/") {
		return dir
	}
	at := filepath.Join("/host", dir)
	if _, err := os.Lstat(s.Path(dir)); err == nil { // since an earlier boot, or inside another borrowed directory
		return at
	}
	parent := filepath.Dir(dir)
	target, err := filepath.Rel(parent, at) // so that the link also works outside the system
	s.must(err)
	s.mkdir(s.Path(parent))
	s.must(os.Symlink(target, s.Path(dir)))
	return at
}

func (s *System) format(layout Layout) {
	file := filepath.Join(s.dir, "image")
	s.must(image.Create(file, diskSize, layout.Label))
	s.mkdir(s.Top(""))
	_, err := image.Mount(file, s.Top(""), "noatime")
	s.must(err)
	first := layout.Root
	if layout.Origin != "" {
		first = layout.Origin
	}
	for _, sub := range append([]Subvolume{{Path: first}}, layout.Subvolumes...) {
		s.mkdir(filepath.Dir(s.Top(sub.Path)))
		s.run("btrfs", "subvolume", "create", s.Top(sub.Path))
	}
	if layout.Origin == "" {
		return
	}
	s.mkdir(filepath.Dir(s.Top(layout.Root)))
	s.run("btrfs", "subvolume", "snapshot", s.Top(layout.Origin), s.Top(layout.Root))
	s.run("btrfs", "subvolume", "set-default", s.Top(layout.Root))
	for _, sub := range layout.Subvolumes {
		if sub.MountedAt != "" { // the snapshot has a stub there, which cannot be a mount point
			s.must(os.Remove(s.Top(layout.Root + sub.MountedAt)))
		}
	}
}

func (s *System) mkdir(dir string) {
	s.tb.Helper()
	s.must(os.MkdirAll(dir, 0o755))
}

func (s *System) must(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}

func (s *System) run(name string, args ...string) string {
	s.tb.Helper()
	cmd := exec.CommandContext(s.tb.Context(), name, args...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.tb.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
