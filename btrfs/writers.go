package btrfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// initialPIDNamespace is the inode of the PID namespace that contains every process.
const initialPIDNamespace = 0xEFFFFFFC

// writersOf lists the processes that have a file of the subvolume open or mapped for writing,
// as "name (PID)". An error means that the list may be incomplete.
func writersOf(ctx context.Context, subvolume *os.File) ([]string, error) {
	var root unix.Stat_t
	if err := unix.Fstat(int(subvolume.Fd()), &root); err != nil {
		return nil, err
	}
	// An unmounted /proc would look like a machine without processes.
	var namespace unix.Stat_t
	if err := unix.Stat("/proc/self/ns/pid", &namespace); err != nil {
		return nil, fmt.Errorf("read /proc: %w", err)
	}
	var incomplete error
	if namespace.Ino != initialPIDNamespace {
		incomplete = errors.New("processes outside this PID namespace are not visible")
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var writers []string
	for _, entry := range entries {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue // not a process
		}
		writes, err := process(pid).writesTo(root.Dev)
		if errors.Is(err, fs.ErrPermission) {
			incomplete = fmt.Errorf("inspect %s, which requires CAP_SYS_PTRACE: %w", process(pid), err)
		} else if err != nil {
			incomplete = fmt.Errorf("inspect %s: %w", process(pid), err)
		}
		if writes {
			writers = append(writers, process(pid).String())
		}
	}
	slices.Sort(writers)
	return writers, incomplete
}

// process is a process ID in /proc.
type process int

func (p process) path(name string) string { return fmt.Sprintf("/proc/%d/%s", int(p), name) }

func (p process) String() string {
	name, _ := os.ReadFile(p.path("comm")) // the ID alone identifies the process
	return fmt.Sprintf("%s (%d)", cmp.Or(strings.TrimSpace(string(name)), "process"), int(p))
}

// writesTo reports whether p can write to a file on a device. Each subvolume has its own device
// number. Mappings count because they stay writable after their descriptor is closed.
func (p process) writesTo(device uint64) (bool, error) {
	for _, dir := range []string{p.path("fd"), p.path("map_files")} {
		links, err := os.ReadDir(dir)
		if err != nil && !vanished(dir, err) {
			return false, err
		}
		for _, entry := range links {
			link := filepath.Join(dir, entry.Name())
			writable, err := isWritableFileOn(device, link)
			if err != nil && !vanished(link, err) {
				return false, err
			}
			if writable {
				return true, nil
			}
		}
	}
	return false, nil
}

// isWritableFileOn reports whether a link in /proc refers to a regular file on device that was
// opened for writing. The permissions of such a link reflect the access mode of the file.
func isWritableFileOn(device uint64, link string) (bool, error) {
	info, err := os.Lstat(link)
	if err != nil || info.Mode()&unix.S_IWUSR == 0 {
		return false, err
	}
	// Request no attributes, so that an unrelated NFS or FUSE mount neither blocks nor refuses
	// the call. The device is always returned, and btrfs always returns the mode.
	var file unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, 0, &file); err != nil {
		return false, &fs.PathError{Op: "statx", Path: link, Err: err}
	}
	return unix.Mkdev(file.Dev_major, file.Dev_minor) == device && file.Mode&unix.S_IFMT == unix.S_IFREG, nil
}

// vanished reports whether an operation on a path in /proc failed only because the process
// exited or closed the file.
func vanished(path string, err error) bool {
	if errors.Is(err, fs.ErrPermission) { // also returned if the process exits during the call
		_, err = os.Lstat(path)
	}
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH)
}
