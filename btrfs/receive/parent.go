package receive

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// openParent opens the parent of a stream: an intact snapshot of the replica, or a local
// snapshot listed in s.Own. It returns nil for a full stream. stubs is the parent's
// Applied.Stubs, or 0 for a local snapshot.
func (t *Target) openParent(replica Replica, s *Spec) (parent *os.File, stubs uint64, err error) {
	if s.Parent.IsZero() {
		return nil, 0, nil
	}
	return t.openBase(replica, s, s.Parent)
}

// openBase is like openParent for any snapshot that a stream may clone from.
func (t *Target) openBase(replica Replica, s *Spec, origin btrfs.UUID) (parent *os.File, stubs uint64, err error) {
	for _, have := range slices.Backward(s.bases(replica)) {
		if have.Snapshot == origin {
			parent, err = t.openIntact(have.Dir, have.UUID, func(root *os.File, is btrfs.Subvolume) (string, error) {
				return problemIn(root, is, have.identity())
			})
			if s.ParentIsCopy {
				return parent, 0, err
			}
			return parent, have.Stubs, err
		}
	}
	for _, own := range s.Own {
		if own.Origin == origin {
			parent, err = t.openIntact(own.Name, own.UUID, func(_ *os.File, is btrfs.Subvolume) (string, error) {
				if is.ReadOnly {
					return "", nil
				}
				return "it is writable", nil
			})
			return parent, 0, err
		}
	}
	return nil, 0, fmt.Errorf("%v: %w", origin, ErrNoParent)
}

// openIntact opens a snapshot. It returns ErrModified if validate reports a problem.
func (t *Target) openIntact(
	name string, uuid btrfs.UUID, validate func(*os.File, btrfs.Subvolume) (string, error),
) (*os.File, error) {
	root, err := t.pool.OpenUUID(uuid)
	if errors.Is(err, btrfs.ErrNotSubvolume) {
		return nil, fmt.Errorf("%s was deleted: %w", name, ErrNoParent)
	}
	if err != nil {
		return nil, err
	}
	have, err := btrfs.Info(root)
	problem := ""
	if err == nil {
		problem, err = validate(root, have)
	}
	if problem != "" {
		err = fmt.Errorf("%s: %w: %s", name, ErrModified, problem)
	}
	if err != nil {
		release(root)
		return nil, err
	}
	return root, nil
}

// sources opens clone source files in the snapshot being received and in its parent. Other
// subvolumes are accessible only through Options.OpenClone.
type sources struct {
	root, parent *os.File // parent is nil for a full stream
	id           Identity // UUIDs by which the stream refers to root and parent

	other func(btrfs.UUID) (*os.File, error) // Options.OpenClone

	of   btrfs.UUID // snapshot that contains file
	path string     // path of file in that snapshot
	file *os.File   // most recently opened file, or nil
}

// at opens the regular file at path in the snapshot u. It stays open until the
// next call.
func (s *sources) at(u btrfs.UUID, path string) (*os.File, error) {
	if s.file != nil && u == s.of && path == s.path {
		return s.file, nil
	}
	var dir *os.File
	switch {
	case u == s.id.Snapshot:
		dir = s.root
	case u == s.id.Parent && s.parent != nil:
		dir = s.parent
	case s.other != nil:
		other, err := s.other(u)
		if err != nil {
			return nil, err
		}
		defer release(other)
		dir = other
	default:
		return nil, ruleError(ruleSource, fmt.Errorf("%v is neither the snapshot nor its parent", u))
	}
	s.releaseFile()
	file, err := openRegular(dir, path, unix.O_RDONLY)
	if err != nil {
		return nil, err
	}
	s.of, s.path, s.file = u, path, file
	return file, nil
}

func (s *sources) releaseFile() {
	if s.file != nil {
		release(s.file)
	}
	s.file = nil
}
