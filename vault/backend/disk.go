package backend

import "context"

// Disk is a Backend of limited size that can hold back some of its space. Deleting data from a repository starts
// with writing a lock and an index, so a full disk needs that space to recover.
type Disk interface {
	Backend
	// Space returns the available and the total size, in bytes.
	Space(ctx context.Context) (free, total int64, err error)
	// Reserve grows the reserve to size bytes. After ErrFull the reserve keeps the space that it could get.
	Reserve(ctx context.Context, size int64) error
	// Release gives up the reserve.
	Release(ctx context.Context) error
	// Sweep deletes the temporary files of interrupted writers. The caller must exclude all other writers.
	Sweep(ctx context.Context) error
}
