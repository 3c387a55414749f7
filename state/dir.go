package state

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/dgraph-io/badger/v4"

	"btrmesh/internal/durable"
)

// prepareDir creates dir if needed and moves damaged files aside. It releases its lock on return,
// since Badger takes its own.
func prepareDir(dir string, m *Mended) error {
	if err := makeDir(dir); err != nil {
		return err
	}
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	defer unlockDir(lock)
	err = inspect(dir, checkLog)
	if damaged, ok := errors.AsType[*DamagedError](err); ok {
		err = m.setAside(damaged)
	}
	return errors.Join(err, makeDir(dir), removeUnused(dir))
}

// makeDir durably creates dir if it does not exist.
func makeDir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}

// removeUnused removes Badger's value log and key registry. They hold no data, since values are
// small and unencrypted. Badger recreates them if they are missing but fails if they are corrupt.
func removeUnused(dir string) error {
	unused, err := filepath.Glob(filepath.Join(dir, "*.vlog"))
	for _, path := range append(unused, filepath.Join(dir, "DISCARD"), filepath.Join(dir, badger.KeyRegistryFileName)) {
		if removed := os.Remove(path); !errors.Is(removed, fs.ErrNotExist) {
			err = errors.Join(err, removed)
		}
	}
	return err
}

// lockDir prevents Badger from opening dir until unlockDir is called. It returns a
// *LockedError if the store is already open.
func lockDir(dir string) (*os.File, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(d.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		err = &LockedError{PID: lockHolder(dir)}
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// unlockDir ends a lockDir. Closing alone would leave the lock to a child process that has not called exec yet.
func unlockDir(lock *os.File) {
	_ = syscall.Flock(int(lock.Fd()), syscall.LOCK_UN) // cannot fail on an open file
	_ = lock.Close()                                   // opened for reading
}

// lockHolder returns the process ID in Badger's LOCK file, or 0 if it is unreadable.
func lockHolder(dir string) (pid int) {
	text, _ := os.ReadFile(filepath.Join(dir, "LOCK"))
	_, _ = fmt.Sscan(string(text), &pid)
	return pid
}
