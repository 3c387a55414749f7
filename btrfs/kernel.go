package btrfs

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// A 32-bit build fails here: the ioctl structures of this package assume 64-bit pointers.
const (
	requires64BitLinux      = 1 << 32
	_                  uint = requires64BitLinux
)

// kernelAccountsForSnapshots reports whether a snapshot can join the quota group of its source
// without making quotas inconsistent. Such a kernel marks them inconsistent if the snapshot does not
// join. An older one does so if it joins.
func kernelAccountsForSnapshots() bool { return kernelAtLeast(6, 9) }

// kernelRemovesQgroups reports whether the kernel removes the quota group of a deleted subvolume.
func kernelRemovesQgroups() bool { return kernelAtLeast(6, 11) }

// kernelAtLeast compares the running kernel's version, for behaviour that cannot be probed safely.
func kernelAtLeast(major, minor int) bool {
	var name unix.Utsname
	_ = unix.Uname(&name) // fails only for a bad pointer
	var haveMajor, haveMinor int
	_, err := fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &haveMajor, &haveMinor)
	return err == nil && (haveMajor > major || haveMajor == major && haveMinor >= minor)
}
