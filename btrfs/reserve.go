package btrfs

import (
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Deleting a subvolume reserves a few blocks in the quota groups of the enclosing subvolume, and
// fails with EDQUOT if one is full. Raising a limit fails in the same way, and quota_override needs
// CAP_SYS_RESOURCE. Unlinking a file reserves nothing, so each pool keeps a reserve file that it
// can unlink to make room.
const (
	reserveName = "reserve"
	newReserve  = ".reserve" // temporary name during allocation
	// reserveBytes far exceeds the needs of one deletion, so that other writers in the quota group
	// do not immediately use up the freed space.
	reserveBytes = 4 << 20
)

// reserve tracks the reserve file.
type reserve struct {
	mu        sync.Mutex // serializes deletions, including their system calls
	allocated bool
}

// DeleteByID is like the function [DeleteByID], but also works when a quota is exhausted. It then
// frees the pool's 4 MiB reserve file in .btrmesh, and recreates it when there is room. It returns
// EDQUOT if there is no reserve, or if the kernel has stopped accounting for freed space ("qgroup
// data inconsistent").
//
// On a kernel that leaves the subvolume's quota group behind, a later DeleteByID or Close with the
// same [Index] removes it.
func (p *Pool) DeleteByID(id uint64) error {
	p.reserve.mu.Lock()
	defer p.reserve.mu.Unlock()
	err := DeleteByID(p.dir, id)
	if errors.Is(err, unix.EDQUOT) {
		if err := p.releaseReserve(); err != nil {
			return err
		}
		err = DeleteByID(p.dir, id)
	}
	if errors.Is(err, unix.EDQUOT) {
		return fmt.Errorf("%w, and no reserve is left; raise the limit temporarily or run: btrfs quota rescan -w %s",
			err, p.path)
	}
	if err != nil {
		return err
	}
	_ = p.removeQueuedQgroups() // they belong to earlier deletions; SweepSnapshots retries and reports errors
	p.queueQgroup(id)
	if !p.reserve.allocated {
		p.allocateReserve()
	}
	return nil
}

// LayBy recreates the reserve file used by [Pool.DeleteByID], if there is room.
func (p *Pool) LayBy() {
	p.reserve.mu.Lock()
	defer p.reserve.mu.Unlock()
	p.allocateReserve()
}

// releaseReserve unlinks the reserve; its space is free after the next commit.
func (p *Pool) releaseReserve() error {
	p.reserve.allocated = false
	dir, err := p.Dir()
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := unix.Unlinkat(int(dir.Fd()), reserveName, 0); err != nil && !errors.Is(err, unix.ENOENT) {
		return sys.Fail("release reserve", dir.Name()+"/"+reserveName, err)
	}
	return Sync(dir)
}

// allocateReserve creates the reserve file. It replaces an existing one because simple quotas
// ignore data written before they were enabled. If there is no room, the next deletion tries again.
func (p *Pool) allocateReserve() {
	dir, err := p.Dir()
	if err != nil {
		return
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	file, err := sys.OpenBeneath(dir, newReserve, unix.O_WRONLY|unix.O_CREAT, 0o600)
	if err != nil {
		return
	}
	err = errors.Join(unix.Fallocate(int(file.Fd()), 0, 0, reserveBytes), file.Close()) // cannot be compressed
	if err == nil {
		err = unix.Renameat(int(dir.Fd()), newReserve, int(dir.Fd()), reserveName)
	}
	p.reserve.allocated = err == nil
	if !p.reserve.allocated {
		_ = unix.Unlinkat(int(dir.Fd()), newReserve, 0) // discard a partial allocation
	}
}
