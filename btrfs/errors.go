package btrfs

import (
	"errors"

	"btrmesh/btrfs/internal/sys"
)

// Sentinel errors for use with [errors.Is]. They are returned wrapped in an [Error].
var (
	ErrNotBtrfs     = sys.ErrNotBtrfs
	ErrNotSubvolume = errors.New("not a subvolume")
	ErrNoParent     = errors.New("parent snapshot is not on this file system")
	ErrNotReadOnly  = errors.New("subvolume is not read-only")
	ErrInUse        = errors.New("pool is in use")
)

// Error records a failed operation on a path or pool. Err is the errno if the kernel returned one.
type Error = sys.Error
