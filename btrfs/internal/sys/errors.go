package sys

import (
	"errors"

	"golang.org/x/sys/unix"
)

// ErrNotBtrfs means that a file is on another kind of file system.
var ErrNotBtrfs = errors.New("not on a btrfs file system")

// Error records a failed operation on a path or pool. Err is the errno if the kernel returned one.
type Error struct {
	Op   string // the operation, such as "create snapshot"
	Path string // may be relative to the directory passed to the operation
	Err  error
}

// Error returns "op path: cause".
func (e *Error) Error() string { return e.Op + " " + e.Path + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Fail wraps err in an [Error]. It returns nil if err is nil.
func Fail(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &Error{Op: op, Path: path, Err: err}
}

// WrapError wraps *err in an [Error]. Defer it with a named result.
func WrapError(op, path string, err *error) { *err = Fail(op, path, *err) }

// FailIoctl is like Fail for a btrfs-specific ioctl. It maps ENOTTY to ErrNotBtrfs.
func FailIoctl(op, path string, err error) error {
	if errors.Is(err, unix.ENOTTY) {
		err = ErrNotBtrfs
	}
	return Fail(op, path, err)
}
