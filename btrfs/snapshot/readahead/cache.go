package readahead

import (
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/snapshot/inodes"
)

const (
	maxRequest = 1 << 20  // bytes; the kernel shortens a request to the read-ahead size of the device
	maxLoad    = 16 << 20 // bytes of one job; the kernel reads ahead within a larger file
)

// entry is a job with the state of its file in the page cache.
type entry[F File] struct {
	Job[F]
	trustsCache bool

	isLoaded bool // its ranges have been requested
	isOpen   bool
	file     F
}

// load requests the first ranges without waiting for them. After a failure, the job meets the same error or reads by itself.
func (e *entry[F]) load(pace *pacer[F]) {
	if e.IsStreamed {
		e.isLoaded = true
		return
	}
	file, err := e.openUncached()
	if err != nil {
		return
	}
	defer file.Close() //nolint:errcheck // opened for reading
	e.isLoaded = true
	var limit int64 = maxLoad
	for _, r := range e.Ranges {
		for at := r.Start; at < r.End && limit > 0; at += maxRequest {
			length := min(r.End-at, maxRequest)
			advise(file, at, length, unix.FADV_WILLNEED)
			limit -= length
			pace.note(e, at, length)
		}
	}
}

// openUncached opens the file. Unless the job trusts the cache, only the pages that it has requested itself stay there.
func (e *entry[F]) openUncached() (F, error) {
	file, err := e.Open()
	if err == nil && !e.trustsCache && !e.isLoaded {
		advise(file, 0, 0, unix.FADV_DONTNEED)
	}
	return file, err
}

// open returns the file for Do.
func (e *entry[F]) open() (F, error) {
	if e.isOpen {
		return e.file, nil
	}
	file, err := e.openUncached()
	e.file = file
	e.isOpen = err == nil
	return file, err
}

// evict leaves the page cache to the clients, and closes the file. Pages with reads in flight may stay.
func (e *entry[F]) evict() {
	if !e.isLoaded && !e.isOpen {
		return
	}
	file, err := e.open()
	if err != nil {
		return
	}
	var length int64 // zero is the whole file, including what the kernel has read ahead
	if e.IsContinued {
		length = e.Ranges[len(e.Ranges)-1].End
	}
	advise(file, 0, length, unix.FADV_DONTNEED)
	_ = file.Close() // opened for reading
}

func advise(file File, offset, length int64, advice int) {
	if fd := file.Fd(); fd != inodes.NoDescriptor {
		_ = unix.Fadvise(int(fd), offset, length, advice) // it cannot fail for a regular file
	}
}
