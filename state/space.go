package state

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"btrmesh/btrfs"
)

const (
	// minFreeBytes is the free space in bytes required for any write. Badger writes to mapped files, which
	// raises SIGBUS on a full disk, and uses two 8 MiB tables at a time.
	minFreeBytes = 16 << 20
	// ballastBytes is the size of a placeholder file that is deleted when space runs low, so that the
	// daemon can still start and record the results of its runs.
	ballastBytes = 32 << 20
	ballastName  = "ballast"
)

// FullError reports that the store's disk or quota group is full. Nothing was changed, acknowledged writes are
// safe, and reads still work.
type FullError struct {
	Dir       string
	FreeBytes uint64
	Qgroup    string // the btrfs quota group that is full; empty if the disk is
}

func (e *FullError) Error() string {
	limit := "the disk"
	if e.Qgroup != "" {
		limit = "the quota group " + e.Qgroup
	}
	return fmt.Sprintf("%s of %s has %d KiB free and %d are needed: nothing can be recorded until space is freed",
		limit, e.Dir, e.FreeBytes>>10, minFreeBytes>>10)
}

// spaceGuard blocks writes when the disk or a quota group is nearly full. Another process can still fill it
// after a check; that crashes the daemon but loses no acknowledged write. It is safe for concurrent
// use. In-memory stores have a nil spaceGuard.
type spaceGuard struct {
	dir string
	log *slog.Logger

	mu           sync.Mutex
	ballastTried bool // creating the ballast succeeded or is not worth retrying
}

// check returns a *FullError if nothing may be written.
func (r *spaceGuard) check() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	free, err := btrfs.HeadroomAt(r.dir)
	ballast := filepath.Join(r.dir, ballastName)
	if err == nil && free.Bytes < minFreeBytes && os.Remove(ballast) == nil {
		r.ballastTried = false
		if err := r.commit(); err != nil {
			r.log.Warn("file system of the state not synced", "dir", r.dir, "err", err)
		}
		free, err = btrfs.HeadroomAt(r.dir)
		r.log.Error("disk of the state is full, ballast dropped", "dir", r.dir, "free_bytes", free.Bytes, "qgroup", free.Qgroup)
	}
	if err != nil {
		return err
	}
	if free.Bytes < minFreeBytes {
		return &FullError{Dir: r.dir, FreeBytes: free.Bytes, Qgroup: free.Qgroup}
	}
	if !r.ballastTried && free.Bytes >= minFreeBytes+2*ballastBytes {
		r.ballastTried = true
		if err := createBallast(ballast); err != nil { // the ballast is optional
			r.log.Warn("no ballast", "dir", r.dir, "err", err)
		}
	}
	return nil
}

// commit syncs the store's file system so that deleted files count as free space. It avoids a
// global sync because other disks may be asleep or hung.
func (r *spaceGuard) commit() error {
	dir, err := os.Open(r.dir)
	if err != nil {
		return err
	}
	return errors.Join(btrfs.SyncFS(dir), dir.Close())
}

// has reports whether there is enough free space to write the given number of bytes.
func (r *spaceGuard) has(bytes int64) bool {
	if r == nil {
		return true
	}
	free, err := btrfs.HeadroomAt(r.dir)
	return err == nil && free.Bytes >= minFreeBytes+uint64(max(bytes, 0))
}

func createBallast(ballast string) error {
	file, err := os.OpenFile(ballast, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	err = errors.Join(syscall.Fallocate(int(file.Fd()), 0, 0, ballastBytes), file.Close())
	if err != nil {
		_ = os.Remove(ballast) // do not keep a partial file
	}
	return err
}
