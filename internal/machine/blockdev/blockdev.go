// Package blockdev finds the disk beneath a file system, through partitions, LVM, encryption and RAID. It reads only
// sysfs, so it wakes no disk.
package blockdev

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix" //nolint:depguard // package syscall cannot split a device number
)

// Disk is the kernel's name of a whole device, such as sda. It is empty for a file system that has several or none,
// and where sysfs does not tell.
type Disk string

// Image returns the path of the file that a loop device shows, and "" for any other disk.
func (d Disk) Image() string {
	line, _ := os.ReadFile("/sys/block/" + string(d) + "/loop/backing_file")
	return strings.TrimSuffix(string(line), "\n")
}

// OfBtrfs returns the disk of the mounted btrfs with the given UUID.
func OfBtrfs(uuid string) Disk { return only(entriesOf("/sys/fs/btrfs/" + uuid + "/devices")) }

// IsEncrypted reports whether dm-crypt lies beneath every device of the mounted btrfs with the given UUID.
func IsEncrypted(uuid string) bool {
	return allEncrypted(entriesOf("/sys/fs/btrfs/" + uuid + "/devices"))
}

// allEncrypted reports whether there are devices, and each is encrypted or lies only on encrypted ones.
func allEncrypted(devices []string) bool {
	for _, device := range devices {
		dir, err := filepath.EvalSymlinks(device)
		if err != nil {
			return false
		}
		if _, err := os.Stat(dir + "/partition"); err == nil {
			dir = filepath.Dir(dir)
		}
		id, _ := os.ReadFile(dir + "/dm/uuid") // only the device mapper has it
		kind, isCryptsetup := strings.CutPrefix(string(id), "CRYPT-")
		encrypts := isCryptsetup && !strings.HasPrefix(kind, "INTEGRITY") && !strings.HasPrefix(kind, "VERITY")
		if !encrypts && !allEncrypted(entriesOf(dir+"/slaves")) {
			return false
		}
	}
	return len(devices) > 0
}

// OfDevice returns the disk of a device that the kernel has named, such as /dev/loop0p1.
func OfDevice(device string) Disk { return beneath("/sys/class/block/" + filepath.Base(device)) }

// OfPath returns the disk of a directory that is not on btrfs.
func OfPath(dir string) (Disk, error) {
	var st unix.Stat_t
	if err := unix.Stat(dir, &st); err != nil {
		return "", &os.PathError{Op: "stat", Path: dir, Err: err}
	}
	return only([]string{fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))}), nil
}

// only returns the disk that holds all the devices, which are given as directories in sysfs.
func only(devices []string) Disk {
	var disks []Disk
	for _, device := range devices {
		disks = append(disks, beneath(device))
	}
	if len(slices.Compact(disks)) != 1 {
		return ""
	}
	return disks[0]
}

func beneath(device string) Disk {
	dir, err := filepath.EvalSymlinks(device)
	if err != nil {
		return ""
	}
	if _, err := os.Stat(dir + "/partition"); err == nil {
		dir = filepath.Dir(dir)
	}
	if lower := entriesOf(dir + "/slaves"); len(lower) > 0 {
		return only(lower)
	}
	return Disk(filepath.Base(dir))
}

func entriesOf(dir string) []string {
	paths, _ := filepath.Glob(dir + "/*") // the names in sysfs have no brackets
	return paths
}
