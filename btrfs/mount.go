package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/machine/mounts"
)

const mountTable = "/proc/self/mountinfo"

// Mount describes the file system mounted at a path, or the reason it cannot be a pool.
type Mount struct {
	Path      string
	ID        uint64 // mount ID; may be reused after an unmount
	Label     string // may be empty
	UUID      UUID   // zero unless a readable btrfs is mounted
	Top       bool   // the top level is mounted, not a subvolume or directory below it
	ReadOnly  bool
	Used      bool   // a .btrmesh directory exists
	Owner     string // ID of the appliance that last used the pool; empty if not recorded
	Gone      bool   // the device node is missing; a reconnected disk gets a new name
	Duplicate bool   // another file system with this UUID was mounted first, as happens with a cloned disk
	Err       error  // an *UnmountedError, a *ForeignError or another failure
}

// IsForeign reports whether an appliance other than the one with the given ID last used the pool.
func (m Mount) IsForeign(id string) bool { return m.Owner != "" && m.Owner != id }

// MountAt inspects the mount at path without writing to it.
func MountAt(path string) Mount {
	p, err := OpenMounted(path)
	if err != nil {
		return Mount{Path: path, Err: err}
	}
	defer p.Close() //nolint:errcheck // opened for reading
	m := Mount{Path: path, ID: p.MountID(), Label: p.label, UUID: p.uuid, ReadOnly: p.ReadOnly(), Duplicate: p.fsid != p.uuid}
	if m.Owner, m.Used, m.Err = p.owner(); m.Err != nil {
		return m
	}
	at, err := fstree.LocationOf(p.dir)
	m.Top, m.Err = at == fstree.Location{Tree: fstree.TreeTop}, err
	return m
}

// Mounts inspects every btrfs mount that is not hidden by another mount.
func Mounts() ([]Mount, error) { return InspectMounts(MountAt) }

// InspectMounts is like Mounts, with inspect in the place of MountAt.
func InspectMounts(inspect func(path string) Mount) ([]Mount, error) {
	table, err := btrfsMounts()
	if err != nil {
		return nil, sys.Fail("list mounts", mountTable, err)
	}
	var inspected []Mount
	for _, e := range table {
		if container.IsOwnRoot(e.Path) {
			continue
		}
		m := inspect(e.Path)
		if !m.Used && container.IsSystemVolume(e.Path, e.Shows.Path) { // hints must not make a pool of the host's system disk
			continue
		}
		_, err := os.Stat(e.Source)
		m.Gone = errors.Is(err, fs.ErrNotExist)
		inspected = append(inspected, m)
	}
	return inspected, nil
}

// btrfsMounts returns the btrfs entries of the mount table that are not hidden by another mount.
func btrfsMounts() (mounts.Table, error) {
	table, err := mounts.Read()
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(table, func(m mounts.Mount) bool { return m.Type != "btrfs" }), nil
}

// UnmountedError reports that a directory is not a mount point.
type UnmountedError struct {
	On   string // mount point of the file system that contains the directory
	Type string // type of that file system, such as "ext4"
}

// Error implements error.
func (e *UnmountedError) Error() string {
	return "not a mount point: the path is a directory of the file system at " + e.On
}

// checkMountPoint returns an UnmountedError if path is not a mount point. It does not open the
// directory or trigger an automount.
func checkMountPoint(path string) error {
	st, err := mountOf(unix.AT_FDCWD, path)
	if err != nil || st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return err
	}
	on, err := mountinfo.MountOf(path)
	if err != nil {
		return err
	}
	return &UnmountedError{On: on.Mountpoint, Type: on.FSType}
}

// MountID returns the ID of the mount that the pool was opened on.
func (p *Pool) MountID() uint64 {
	id, _ := mountID(p.dir) // cannot fail for an open file
	return id
}

// mountUnder describes the mount that contains an open file, even if the file's path now resolves
// to another mount.
func mountUnder(file *os.File) (*mountinfo.Info, error) {
	return mountinfo.MountOf(fmt.Sprintf("/proc/self/fd/%d", file.Fd()))
}

// mountOf returns a statx result with the mount ID and the mount root attribute of path.
func mountOf(at int, path string) (unix.Statx_t, error) {
	var st unix.Statx_t
	err := unix.Statx(at, path, unix.AT_EMPTY_PATH|unix.AT_NO_AUTOMOUNT, unix.STATX_MNT_ID, &st)
	return st, err
}

func mountID(dir *os.File) (uint64, error) {
	st, err := mountOf(int(dir.Fd()), "")
	runtime.KeepAlive(dir)
	return st.Mnt_id, err
}

// WatchMounts calls changed once the watch is established, and then whenever a mount or its options
// change, until ctx is done. Several changes may be coalesced into one call.
func WatchMounts(ctx context.Context, changed func()) error {
	// Avoid os.File: the runtime's poller would consume events, which are delivered only once.
	table, err := unix.Open(mountTable, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return sys.Fail("watch mounts", mountTable, err)
	}
	defer unix.Close(table) //nolint:errcheck // opened for reading
	stop, stopped, err := os.Pipe()
	if err != nil {
		return err
	}
	defer stop.Close()                                             //nolint:errcheck // nothing is read from it
	defer stopped.Close()                                          //nolint:errcheck // nothing is written to it
	defer context.AfterFunc(ctx, func() { _ = stopped.Close() })() // interrupts Poll
	changed()                                                      // covers changes before the watch began
	for {
		wait := []unix.PollFd{{Fd: int32(table), Events: unix.POLLPRI}, {Fd: int32(stop.Fd()), Events: unix.POLLIN}}
		_, err := unix.Poll(wait, -1)
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return sys.Fail("watch mounts", mountTable, err)
		default:
			changed()
		}
	}
}
