package filetree

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/internal/recyclebin"
)

const (
	stagingPrefix = recyclebin.StagingPrefix
	stagedName    = "incomplete"
)

// IsStagingName reports whether a directory of this name holds an unfinished restore, which a [Tree] omits.
func IsStagingName(name string) bool { return strings.HasPrefix(name, stagingPrefix) }

// staging is a private directory that hides a restored tree until it is complete. It lies at the
// destination, because a rename cannot cross subvolumes. It is locked while in use.
type staging struct {
	at  node
	dir *os.File

	ownerless bool // its file system cannot make it private
}

func newStaging(parent *os.File) (*staging, error) {
	at := node{parent, stagingPrefix + rand.Text()}
	if err := unix.Mkdirat(fd(parent), at.name, 0o700); err != nil {
		return nil, fmt.Errorf("create staging directory: %w", err)
	}
	s, err := lockStaging(at)
	if err != nil {
		return nil, errors.Join(err, unix.Unlinkat(fd(parent), at.name, unix.AT_REMOVEDIR))
	}
	return s, nil
}

// lockStaging opens a staging directory. It checks the owner, because anyone who can write to the
// parent could have replaced the directory.
func lockStaging(at node) (*staging, error) {
	dir, err := at.openDir()
	if err != nil {
		return nil, err
	}
	st, err := node{dir, "."}.stat()
	ownerless := err == nil && !isPrivate(st)
	if ownerless {
		err = checkOwnerless(dir)
	}
	if err == nil {
		err = unix.Flock(fd(dir), unix.LOCK_EX|unix.LOCK_NB)
	}
	if err != nil {
		release(dir)
		return nil, fmt.Errorf("lock staging directory: %w", err)
	}
	return &staging{at, dir, ownerless}, nil
}

// checkOwnerless fails if the file system could have made dir private.
func checkOwnerless(dir *os.File) error {
	couldBePrivate, err := keepsOwners(dir)
	if err == nil && couldBePrivate {
		return errors.New("it is not private")
	}
	return err
}

// content returns the root of the staged tree.
func (s *staging) content() node { return node{s.dir, stagedName} }

// unlock closes the directory. Closing alone would leave the lock to a child process that has not called exec yet.
func (s *staging) unlock() {
	_ = unix.Flock(fd(s.dir), unix.LOCK_UN) // closing ends the lock too
	release(s.dir)
}

func (s *staging) remove() error {
	defer s.unlock()
	err := os.RemoveAll(s.content().path())
	if err == nil {
		err = unix.Unlinkat(fd(s.at.dir), s.at.name, unix.AT_REMOVEDIR)
	}
	if err != nil {
		return fmt.Errorf("remove %s: %w", s.at.name, err)
	}
	return nil
}

// sweepStaging removes the staging directories that a crash left in parent, and expired kept files.
func sweepStaging(parent *os.File) error {
	dir, err := node{parent, "."}.openDir()
	if err != nil {
		return err
	}
	defer release(dir)
	names, err := dir.Readdirnames(-1)
	for _, name := range names {
		if !strings.HasPrefix(name, stagingPrefix) {
			continue
		}
		if strings.HasPrefix(name, keptPrefix) {
			err = errors.Join(err, expireKept(node{dir, name}, time.Now()))
			continue
		}
		if _, err := (node{dir, name + "/" + stagedName}).stat(); err != nil {
			continue // another restore may be about to lock it
		}
		if s, inUse := lockStaging(node{dir, name}); inUse == nil {
			err = errors.Join(err, s.remove())
		}
	}
	return err
}
