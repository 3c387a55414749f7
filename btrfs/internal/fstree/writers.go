package fstree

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

// AnyInode selects all files of a subvolume in place of one inode number.
const AnyInode = 0

// WritersOf lists the processes that have a file of the subvolume open or mapped for writing, as "name (PID)". The
// list serves only messages.
func WritersOf(ctx context.Context, subvolume *os.File, number uint64) []string {
	var writers []string
	for file, processes := range VisibleWriters(ctx, subvolume) {
		if number != AnyInode && file != number {
			continue
		}
		for _, p := range processes {
			writers = append(writers, p.String())
		}
	}
	slices.Sort(writers)
	return slices.Compact(writers)
}

// VisibleWriters returns the writers of a subvolume's files, by inode number. It omits the kernel, and the processes
// that cannot be inspected.
func VisibleWriters(ctx context.Context, subvolume *os.File) map[uint64][]Process {
	var root unix.Stat_t
	if err := unix.Fstat(int(subvolume.Fd()), &root); err != nil {
		return nil
	}
	entries, _ := os.ReadDir("/proc")
	writers := map[uint64][]Process{}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || ctx.Err() != nil {
			continue
		}
		for _, number := range Process(pid).writableFiles(root.Dev) {
			writers[number] = append(writers[number], Process(pid))
		}
	}
	return writers
}

// Process is a process ID in /proc.
type Process int

func (p Process) Path(name string) string { return fmt.Sprintf("/proc/%d/%s", int(p), name) }

func (p Process) String() string {
	name, _ := os.ReadFile(p.Path("comm")) // the ID alone identifies the process
	return fmt.Sprintf("%s (%d)", cmp.Or(strings.TrimSpace(string(name)), "process"), int(p))
}

// writableFiles returns the inodes on a device that p can write to. Each subvolume has its own device
// number. Mappings count because they stay writable after their descriptor is closed.
func (p Process) writableFiles(device uint64) (numbers []uint64) {
	for _, dir := range []string{p.Path("fd"), p.Path("map_files")} {
		links, _ := os.ReadDir(dir) // the process may have exited
		for _, entry := range links {
			if number, found := writableFileOn(device, filepath.Join(dir, entry.Name())); found {
				numbers = append(numbers, number)
			}
		}
	}
	return numbers
}

// writableFileOn returns the inode that a link in /proc refers to, if it is a regular file on device that was
// opened for writing. The permissions of such a link reflect the access mode of the file.
func writableFileOn(device uint64, link string) (number uint64, found bool) {
	info, err := os.Lstat(link)
	if err != nil || info.Mode()&unix.S_IWUSR == 0 {
		return 0, false
	}
	// Request no attributes, so that an unrelated NFS or FUSE mount neither blocks nor refuses
	// the call. The device is always returned, and btrfs always returns the mode and the inode number.
	var file unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, 0, &file); err != nil {
		return 0, false
	}
	return file.Ino, unix.Mkdev(file.Dev_major, file.Dev_minor) == device && file.Mode&unix.S_IFMT == unix.S_IFREG
}
