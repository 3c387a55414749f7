package btrfs

import (
	"fmt"
)

// RevertRequest asks to make a live subvolume equal to a read-only one, in place.
type RevertRequest struct {
	Share Share
	To    UUID // local UUID of a read-only subvolume on the same file system, taken or received

	// Keep has the paths, relative to the share, of the nested subvolumes that belong to To's state.
	// A directory at such a path is emptied, but not removed if To has nothing there. The live
	// share's nested subvolumes stay whether or not they are listed.
	Keep []string

	// Progress, if not nil, reports the steps that are done. It is called on the caller's goroutine.
	Progress func(done, total int64)
}

// Reversion counts the changes of a revert. A file is any name that is not a directory.
type Reversion struct {
	Restored int64 // files that the share lacked
	Replaced int64 // files whose content, type, links or attributes differed
	Removed  int64 // files that the snapshot lacks

	Directories int64 // created, removed, moved or given other attributes
	Bytes       int64 // size of the files whose content is restored
	NeedBytes   int64 // estimate of the new space that is needed
}

// NestedConflictError reports that a revert would have to move or delete a nested subvolume, because
// the snapshot has other data at its path.
type NestedConflictError struct {
	Path string // of the nested subvolume, relative to the share
}

// Error implements error.
func (e *NestedConflictError) Error() string {
	return fmt.Sprintf("the snapshot has other data at the path of the nested subvolume %q", e.Path)
}

// RootFileSystemError reports that a share is the root file system of the running system.
type RootFileSystemError struct{ Share string }

// Error implements error.
func (e *RootFileSystemError) Error() string {
	return e.Share + " is the root file system of the running system"
}
