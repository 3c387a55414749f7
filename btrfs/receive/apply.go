package receive

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

// Identity is what the first command of a stream says it carries.
type Identity struct {
	Snapshot btrfs.UUID // of the sent snapshot at its source
	CTransID uint64     // its transaction
	Parent   btrfs.UUID // of the snapshot the stream builds on; zero: it is a full one
}

// Options of one Apply.
type Options struct {
	Name     string              // of the subvolume to make, one component
	Want     Identity            // what the stream must carry; zero: whatever it says
	Parent   *os.File            // what an incremental stream builds on and clones from; nil: there is none
	Stubs    uint64              // Applied.Stubs of the parent: what these are about is removed first
	Progress func(applied int64) // stream bytes applied, told after every command; nil: to nobody

	// OpenClone opens a clone source other than the snapshot and its parent; Apply closes it.
	// It must be nil for streams from peers, which may not read other subvolumes.
	OpenClone func(btrfs.UUID) (*os.File, error)

	// Base is a read-only subvolume in which the stream was applied up to From in
	// an earlier attempt, and the stream read is its continuation. Nothing in that
	// says what it carries: Want does. Nil: the stream begins at its beginning.
	Base *os.File
	From sendstream.Position

	// Checkpoint is told of states that can be a Base later, at Pace and when the
	// stream is cut off: root holds all up to the position then, with its data on
	// disk, and the one before did not. It may be nil.
	Checkpoint func(root *os.File, at sendstream.Position)
	pace       pace
}

// Applied is a subvolume with the content of a whole stream. It is still
// writable and not on disk yet: see [Seal].
type Applied struct {
	Root *os.File // the caller closes it
	Identity

	// Stubs is the inode number of the first directory that stands for a subvolume
	// inside the share, all others have higher ones; 0: there is none. The kernel's
	// part of an increment knows nothing of them, and may put something else in their
	// place.
	Stubs uint64

	compressed *compressed // what Seal has to find on disk
}

// Apply makes the subvolume o.Name in dir and carries out the stream in it, up
// to its end command and the end of the input. Nobody but root may be able to
// reach dir, as in one of mode 0700: until its own mode arrives, an entry has
// that of the one before, which may be too wide. On error, and when ctx ends,
// which is looked at between two commands, the unfinished subvolume stays: the
// caller removes it. A read that blocks is not interrupted.
//
// The error of a bad stream is an [*sendstream.Error]; one of this machine wraps
// the errno, such as ENOSPC. It is ErrNoParent when the stream builds on a parent and
// there is none. Apply may run in several goroutines with different names.
func Apply(ctx context.Context, dir *os.File, rd *sendstream.Reader, o Options) (*Applied, error) {
	w := work{rd: rd, o: o, track: sendstream.TrackFrom(o.From)}
	if err := w.begin(ctx, dir); err != nil {
		return nil, err
	}
	if err := w.all(ctx); err != nil {
		release(w.root)
		return nil, err
	}
	return &Applied{Root: w.root, Identity: w.id, Stubs: w.a.stubs, compressed: &w.a.compressed}, nil
}

func identityOf(c *sendstream.Command) Identity {
	id := Identity{Snapshot: c.UUID, CTransID: c.CTransID}
	if c.Type == sendstream.CmdSnapshot {
		id.Parent = c.CloneUUID
	}
	return id
}

// check compares what a stream carries with what was agreed on. The transaction
// of the parent is not compared: deduplication at the source moves it on without
// changing a byte.
func (want Identity) check(have Identity) error {
	switch {
	case want == Identity{}:
		return nil
	case have.Snapshot != want.Snapshot:
		return breach(ruleUUID, fmt.Errorf("have %v, want %v", have.Snapshot, want.Snapshot))
	case have.CTransID != want.CTransID:
		return breach(ruleCTransID, fmt.Errorf("have transaction %d, want %d", have.CTransID, want.CTransID))
	case have.Parent != want.Parent:
		return breach(ruleParentUUID, fmt.Errorf("have %v, want %v", have.Parent, want.Parent))
	}
	return nil
}

// begin makes the subvolume to apply to and opens it: empty, or as a snapshot of
// the parent.
func begin(ctx context.Context, dir *os.File, o Options, parent btrfs.UUID) (*os.File, error) {
	if parent.IsZero() {
		return createEmpty(dir, o.Name)
	}
	if o.Parent == nil {
		return nil, fmt.Errorf("%v: %w", parent, ErrNoParent)
	}
	root, err := copyOf(dir, o.Name, o.Parent)
	if err != nil {
		return nil, err
	}
	if err := fillIn(ctx, root, o.Parent); err != nil {
		release(root)
		return nil, err
	}
	return root, nil
}

// fillIn replaces what a copy of a snapshot taken here shows for nested subvolumes,
// and nothing can be put into, by real directories: the sender of the way back has
// those.
func fillIn(ctx context.Context, root, source *os.File) error {
	info, err := btrfs.Info(source)
	if err != nil || !info.ReceivedUUID.IsZero() {
		return err
	}
	paths, err := btrfs.OwnStubs(ctx, source)
	if err != nil || len(paths) == 0 {
		return err
	}
	open := newDirs(root)
	defer open.close()
	for _, path := range paths {
		if err := open.trim(); err != nil {
			return err
		}
		s, err := open.change(path)
		if err != nil {
			return err
		}
		was, err := s.stat()
		if err != nil {
			return err
		}
		if err := errors.Join(unix.Unlinkat(s.fd(), s.name, unix.AT_REMOVEDIR), unix.Mkdirat(s.fd(), s.name, newDirMode),
			s.chown(int(was.Uid), int(was.Gid)), s.chmod(was.Mode&modeBits)); err != nil {
			return fmt.Errorf("make %q, a nested subvolume, a directory: %w", path, err)
		}
	}
	return open.settle()
}

// copyOf makes and opens a writable snapshot.
func copyOf(dir *os.File, name string, source *os.File) (*os.File, error) {
	if err := btrfs.CreateSnapshot(dir, name, source, false); err != nil {
		return nil, err
	}
	return openDir(dir, name)
}

// createEmpty makes a subvolume without what it takes from the directory it is
// made in.
func createEmpty(dir *os.File, name string) (*os.File, error) {
	if err := btrfs.CreateSubvolume(dir, name); err != nil {
		return nil, err
	}
	root, err := openDir(dir, name)
	if err != nil {
		return nil, err
	}
	if err := (spot{&openDirectory{file: root}, "."}).removeXattrs(xattrACL, xattrDefaultACL, xattrCompression); err != nil {
		release(root)
		return nil, fmt.Errorf("create subvolume %s: %w", name, err)
	}
	return root, nil
}
