package btrfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// ownerName is the file in .btrmesh that names the appliance that uses the pool.
const ownerName = "appliance"

// maxOwnerBytes limits how much of the owner file is read.
const maxOwnerBytes = 200

// owner returns the ID of the appliance that last used the pool, or "" if none is recorded. used is
// false if the pool's path has no .btrmesh directory.
func (p *Pool) owner() (id string, used bool, err error) {
	dir, err := p.FindDir()
	if errors.Is(err, unix.ENOENT) {
		return "", false, nil
	}
	if err != nil {
		return "", true, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	file, err := sys.OpenBeneath(dir, ownerName, unix.O_RDONLY|unix.O_NOATIME, 0)
	if errors.Is(err, unix.ENOENT) {
		return "", true, nil
	}
	if err != nil {
		return "", true, sys.Fail("read owner of pool", p.path, err)
	}
	defer file.Close() //nolint:errcheck // opened for reading
	text, err := io.ReadAll(io.LimitReader(file, maxOwnerBytes))
	return string(text), true, sys.Fail("read owner of pool", p.path, err)
}

// claims serializes writes to owner files. The pool lock excludes other processes, but this process
// may have opened a pool more than once.
// Each pool has its own mutex, so that one that hangs blocks no other.
var claims sync.Map // UUID to *sync.Mutex

// Claim locks the pool like [Pool.Lock] and records the appliance id as its owner, atomically and
// durably.
func (p *Pool) Claim(id string) error {
	if err := p.Lock(); err != nil {
		return err
	}
	stored, _ := claims.LoadOrStore(p.uuid, new(sync.Mutex))
	claim, _ := stored.(*sync.Mutex)
	claim.Lock()
	defer claim.Unlock()
	if owner, _, err := p.owner(); err != nil || owner == id {
		return err
	}
	dir, err := p.Dir()
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return sys.Fail("record owner of pool", p.path, ReplaceFile(dir, ownerName, []byte(id)))
}

// ReplaceFile atomically and durably replaces the content of the file name in dir.
func ReplaceFile(dir *os.File, name string, content []byte) error {
	part := name + ".new"
	file, err := sys.OpenBeneath(dir, part, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := unix.Renameat(int(dir.Fd()), part, int(dir.Fd()), name); err != nil {
		return err
	}
	return dir.Sync()
}

// Lock gives p exclusive use of its .btrmesh directory until Close or process exit. It returns
// ErrInUse if another Pool holds the lock. It does nothing if p is already locked or the pool is
// read-only.
func (p *Pool) Lock() (err error) {
	defer sys.WrapError("lock pool", p.path, &err)
	p.lock.Lock()
	defer p.lock.Unlock()
	if p.locked != nil || p.ReadOnly() {
		return nil
	}
	dir, err := p.Dir()
	if err != nil {
		return err
	}
	err = unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = fmt.Errorf("%w; to find the process, run: fuser -v %s", ErrInUse, dir.Name())
	}
	if err != nil {
		return errors.Join(err, dir.Close())
	}
	p.locked = dir
	return nil
}
