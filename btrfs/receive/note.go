package receive

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// A note records something that was learned about a snapshot after its commit. It is an extended
// attribute of the snapshot's directory, so the data stays untouched and the note is deleted with it.
const notePrefix = "user.btrmesh."

// MaxNote is the size limit of a note in bytes. It fits into the smallest tree leaf.
const MaxNote = 3500

// ReadNote returns the named note of a snapshot, or nil if either does not exist.
func (t *Target) ReadNote(replica Replica, snap Received, name string) ([]byte, error) {
	content, n := make([]byte, MaxNote), 0
	dir, err := t.openSnapshotDir(replica, snap)
	if err == nil {
		defer release(dir)
		n, err = unix.Fgetxattr(int(dir.Fd()), notePrefix+name, content)
	}
	switch {
	case isAbsent(err) || errors.Is(err, unix.ENODATA):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read the %s note of %s: %w", name, snap.Dir, err)
	}
	return content[:n], nil
}

// WriteNote atomically replaces a note. It becomes durable with the next transaction.
func (t *Target) WriteNote(replica Replica, snap Received, name string, content []byte) error {
	if len(content) > MaxNote {
		return fmt.Errorf("write the %s note of %s: %w", name, snap.Dir, unix.E2BIG)
	}
	dir, err := t.openSnapshotDir(replica, snap)
	if err == nil {
		defer release(dir)
		err = unix.Fsetxattr(int(dir.Fd()), notePrefix+name, content, 0)
	}
	if err != nil {
		return fmt.Errorf("write the %s note of %s: %w", name, snap.Dir, err)
	}
	return nil
}

func (t *Target) openSnapshotDir(replica Replica, snap Received) (*os.File, error) {
	dir, err := t.openPlace(replica.place)
	if err != nil {
		return nil, err
	}
	defer release(dir)
	return openCopy(dir, snap)
}
