package receive

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// openParent opens the snapshot that a stream builds on: a sound one of its own
// replica, or one taken on this pool that the Spec names. It is nil for a full
// stream. stubs is Applied.Stubs of it, 0 if it was not received.
func (t *Target) openParent(replica Replica, s *Spec) (parent *os.File, stubs uint64, err error) {
	if s.Parent.IsZero() {
		return nil, 0, nil
	}
	for _, have := range slices.Backward(replica.Snapshots) {
		if have.Snapshot == s.Parent {
			parent, err = t.openSound(have.Dir, have.UUID, func(root *os.File, is btrfs.Subvolume) (string, error) {
				return problemIn(root, is, have.identity())
			})
			return parent, have.Stubs, err
		}
	}
	for _, own := range s.Own {
		if own.Origin == s.Parent {
			parent, err = t.openSound(own.Name, own.UUID, func(_ *os.File, is btrfs.Subvolume) (string, error) {
				if is.ReadOnly {
					return "", nil
				}
				return "it is writable", nil
			})
			return parent, 0, err
		}
	}
	return nil, 0, fmt.Errorf("%v: %w", s.Parent, ErrNoParent)
}

// openSound opens a snapshot in which judge finds no problem.
func (t *Target) openSound(name string, uuid btrfs.UUID, judge func(*os.File, btrfs.Subvolume) (string, error)) (*os.File, error) {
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
		problem, err = judge(root, have)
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

// sources opens the files that clones come from: those of the snapshot itself and
// of its parent. No other subvolume can be reached unless Options.OpenClone allows it.
type sources struct {
	root, parent *os.File // parent is nil for a full stream
	id           Identity // what the stream calls them

	other func(btrfs.UUID) (*os.File, error) // Options.OpenClone

	of   btrfs.UUID // which of them file belongs to
	path string     // of file in there
	file *os.File   // nil: none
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
		return nil, breach(ruleSource, fmt.Errorf("%v is neither the snapshot nor its parent", u))
	}
	s.leaveFile()
	file, err := openRegular(dir, path, unix.O_RDONLY)
	if err != nil {
		return nil, err
	}
	s.of, s.path, s.file = u, path, file
	return file, nil
}

func (s *sources) leaveFile() {
	if s.file != nil {
		release(s.file)
	}
	s.file = nil
}
