package btrfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Sentinel errors for use with [errors.Is]. They are returned wrapped in an [Error].
var (
	ErrNotBtrfs     = errors.New("not on a btrfs file system")
	ErrNotSubvolume = errors.New("not a subvolume")
	ErrNoParent     = errors.New("parent snapshot is not on this file system")
	ErrNotReadOnly  = errors.New("subvolume is not read-only")
	ErrInUse        = errors.New("pool is in use")
)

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

// fail wraps err in an [Error]. It returns nil if err is nil.
func fail(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &Error{Op: op, Path: path, Err: err}
}

// wrapError wraps *err in an [Error]. Defer it with a named result.
func wrapError(op, path string, err *error) { *err = fail(op, path, *err) }

// failIoctl is like fail for a btrfs-specific ioctl. It maps ENOTTY to ErrNotBtrfs.
func failIoctl(op, path string, err error) error {
	if errors.Is(err, unix.ENOTTY) {
		err = ErrNotBtrfs
	}
	return fail(op, path, err)
}
