package btrfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// ownerName is the file in .btrmesh that names the appliance that uses the pool.
const ownerName = "appliance"

// owner returns the ID of the appliance that used the pool last, "" if it is not
// noted. btrmesh keeps nothing in the pool, here at least, if used is false.
func (p *Pool) owner() (id string, used bool, err error) {
	dir, err := p.FindDir()
	if errors.Is(err, unix.ENOENT) {
		return "", false, nil
	}
	if err != nil {
		return "", true, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	file, err := openBeneath(dir, ownerName, unix.O_RDONLY|unix.O_NOATIME, 0)
	if errors.Is(err, unix.ENOENT) {
		return "", true, nil
	}
	if err != nil {
		return "", true, fail("read owner of pool", p.path, err)
	}
	defer file.Close() //nolint:errcheck // opened for reading
	text, err := io.ReadAll(io.LimitReader(file, 200))
	return string(text), true, fail("read owner of pool", p.path, err)
}

// claims makes one note at a time: a pool may be open more than once in this process, and no
// other one has it.
var claims sync.Mutex

// Claim locks the pool, as [Pool.Lock] does, and notes that the appliance with that
// ID uses it from now on. The note is durable, and there is never a part of it.
func (p *Pool) Claim(id string) error {
	if err := p.Lock(); err != nil {
		return err
	}
	claims.Lock()
	defer claims.Unlock()
	if owner, _, err := p.owner(); err != nil || owner == id {
		return err
	}
	dir, err := p.Dir()
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return fail("note owner of pool", p.path, ReplaceFile(dir, ownerName, []byte(id)))
}

// ReplaceFile gives the file name in dir this content, durably: it has the old one or the
// new one at any time.
func ReplaceFile(dir *os.File, name string, content []byte) error {
	part := name + ".new"
	file, err := openBeneath(dir, part, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC, 0o600)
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

// Lock makes this Pool the only user of its .btrmesh directory until Close or
// the end of the process. It fails with ErrInUse if another holds it. Locking twice is
// one lock. A pool that is read-only needs none: nobody can change it.
func (p *Pool) Lock() (err error) {
	defer failing("lock pool", p.path, &err)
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
		err = fmt.Errorf("%w; to see by whom: fuser -v %s", ErrInUse, dir.Name())
	}
	if err != nil {
		return errors.Join(err, dir.Close())
	}
	p.locked = dir
	return nil
}
