// Package sys has the system calls that the btrfs packages share: ioctls, opening paths beneath a directory, and their errors.
package sys

import (
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Directions of an ioctl, from asm-generic/ioctl.h.
const (
	IocWrite = 1 << 30
	IocRead  = 2 << 30
	IocMagic = 0x94 << 8
)

// Ioctl numbers: direction, size of the argument, magic, number.
const (
	IocSubvolCreate   = IocWrite | 4096<<16 | IocMagic | 14
	IocTreeSearchV2   = IocRead | IocWrite | 112<<16 | IocMagic | 17
	IocInoLookup      = IocRead | IocWrite | 4096<<16 | IocMagic | 18
	IocSpaceInfo      = IocRead | IocWrite | 16<<16 | IocMagic | 20
	IocWaitSync       = IocWrite | 8<<16 | IocMagic | 22
	IocSnapCreateV2   = IocWrite | 4096<<16 | IocMagic | 23
	IocStartSync      = IocRead | 8<<16 | IocMagic | 24
	IocSubvolGetFlags = IocRead | 8<<16 | IocMagic | 25
	IocSubvolSetFlags = IocWrite | 8<<16 | IocMagic | 26
	IocDevInfo        = IocRead | IocWrite | 4096<<16 | IocMagic | 30
	IocFSInfo         = IocRead | 1024<<16 | IocMagic | 31
	IocSetReceived    = IocRead | IocWrite | 200<<16 | IocMagic | 37
	IocSend           = IocWrite | 72<<16 | IocMagic | 38
	IocQgroupAssign   = IocWrite | 24<<16 | IocMagic | 41
	IocQgroupCreate   = IocWrite | 16<<16 | IocMagic | 42
	IocRescan         = IocWrite | 64<<16 | IocMagic | 44
	IocRescanStatus   = IocRead | 64<<16 | IocMagic | 45
	IocGetLabel       = IocRead | 256<<16 | IocMagic | 49
	IocGetDevStats    = IocRead | IocWrite | 1032<<16 | IocMagic | 52
	IocGetFeatures    = IocRead | 24<<16 | IocMagic | 57
	IocGetSubvolInfo  = IocRead | 504<<16 | IocMagic | 60
	IocSnapDestroyV2  = IocWrite | 4096<<16 | IocMagic | 63
	IocEncodedWrite   = IocWrite | 128<<16 | IocMagic | 64
)

// Ioctl performs an ioctl on f and retries on EINTR. Retrying is safe for every request except
// SEND.
func Ioctl(f *os.File, request uintptr, arg unsafe.Pointer) error {
	for {
		err := IoctlOnce(f, request, arg)
		if err != unix.EINTR { //nolint:errorlint // a bare errno, compared once per call
			return err
		}
	}
}

// IoctlOnce is like Ioctl but does not retry.
func IoctlOnce(f *os.File, request uintptr, arg unsafe.Pointer) error {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(arg))
	runtime.KeepAlive(f)
	if errno != 0 {
		return errno
	}
	return nil
}

type Timespec struct {
	Sec  uint64
	Nsec uint32
	_    uint32
}

func (t Timespec) Time() time.Time {
	if t.Sec == 0 && t.Nsec == 0 {
		return time.Time{}
	}
	return time.Unix(int64(t.Sec), int64(t.Nsec)).UTC()
}
