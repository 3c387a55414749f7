package btrfs

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// anyInode selects all files of a subvolume in place of one inode number.
const anyInode = 0

// writersOf lists the processes that have a file of the subvolume open or mapped for writing, as "name (PID)". The
// list serves only messages, and omits the processes that cannot be inspected.
func writersOf(ctx context.Context, subvolume *os.File, number uint64) []string {
	var root unix.Stat_t
	if err := unix.Fstat(int(subvolume.Fd()), &root); err != nil {
		return nil
	}
	entries, _ := os.ReadDir("/proc")
	var writers []string
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err == nil && ctx.Err() == nil && process(pid).writesTo(root.Dev, number) {
			writers = append(writers, process(pid).String())
		}
	}
	slices.Sort(writers)
	return writers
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
func (p process) writesTo(device, number uint64) bool {
	for _, dir := range []string{p.path("fd"), p.path("map_files")} {
		links, _ := os.ReadDir(dir) // the process may have exited
		for _, entry := range links {
			if isWritableFileOn(device, number, filepath.Join(dir, entry.Name())) {
				return true
			}
		}
	}
	return false
}

// isWritableFileOn reports whether a link in /proc refers to a regular file on device that was
// opened for writing. The permissions of such a link reflect the access mode of the file.
func isWritableFileOn(device, number uint64, link string) bool {
	info, err := os.Lstat(link)
	if err != nil || info.Mode()&unix.S_IWUSR == 0 {
		return false
	}
	// Request no attributes, so that an unrelated NFS or FUSE mount neither blocks nor refuses
	// the call. The device is always returned, and btrfs always returns the mode and the inode number.
	var file unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, 0, &file); err != nil {
		return false
	}
	isSelected := number == anyInode || file.Ino == number
	return isSelected && unix.Mkdev(file.Dev_major, file.Dev_minor) == device && file.Mode&unix.S_IFMT == unix.S_IFREG
}
