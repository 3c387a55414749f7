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

// Identity identifies the content of a stream, as declared by its first command.
type Identity struct {
	Snapshot btrfs.UUID // UUID of the snapshot at the source
	CTransID uint64     // transaction that last changed the snapshot
	Parent   btrfs.UUID // UUID of the parent snapshot; zero for a full stream
}

// Options configures a call to [Apply].
type Options struct {
	Name     string              // name of the subvolume to create; a single path component
	Want     Identity            // required identity of the stream; zero accepts any
	Parent   *os.File            // parent and clone source of an incremental stream, or nil
	Stubs    uint64              // Applied.Stubs of the parent; those directories are removed first
	Progress func(applied int64) // if not nil, called after each command with the stream bytes applied

	// ReadClones makes a clone from the previous version of a file fail if the data is unreadable.
	// Sharing an extent does not read it, so a delta would otherwise inherit damage.
	ReadClones bool

	// OpenClone opens a clone source other than the snapshot and its parent; Apply closes it.
	// It must be nil for streams from peers, which may not read other subvolumes.
	OpenClone func(btrfs.UUID) (*os.File, error)

	// Base is a read-only subvolume to which an earlier attempt applied the stream up to From. The
	// reader then supplies only the remainder, which has no identity, so Want must be set. If Base
	// is nil, the stream starts from the beginning.
	Base *os.File
	From sendstream.Position

	// Checkpoint, if not nil, is called periodically and when the stream is interrupted, provided
	// the position has advanced. During the call, root holds everything up to at and its data is
	// on disk, so a snapshot of it can serve as a later Base.
	Checkpoint func(root *os.File, at sendstream.Position)
	pace       pace

	// detach, if not nil, is [Target.detach]. The subvolume then has no existing ancestor.
	detach func(dir *os.File, seedName, name string) (*os.File, error)
}

// Applied is a subvolume to which a complete stream has been applied. It remains writable and
// is not durable until [Seal] is called.
type Applied struct {
	Root *os.File // the caller closes it
	Identity

	// Stubs is the lowest inode number among the placeholder directories for nested subvolumes, or
	// 0 if there are none. The kernel ignores placeholders when it generates an incremental stream
	// and may create other entries at their paths.
	Stubs uint64

	compressed *compressed // extents that Seal must verify
}

// Apply creates the subvolume o.Name in dir and applies the stream to it, reading through the
// end command to EOF. Only root may have access to dir (for example, mode 0700), because an
// entry's permissions may be too wide until its chmod arrives. Apply checks ctx between
// commands and does not interrupt a blocked read. After an error or cancellation, the caller
// must remove the incomplete subvolume.
//
// An invalid stream yields an [*sendstream.Error]. A local failure wraps the errno, such as
// ENOSPC. An incremental stream without o.Parent yields [ErrNoParent]. Concurrent calls must
// use different names.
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

// check compares the identity of a stream with the negotiated one. It ignores the parent's
// transaction ID, which deduplication at the source advances without changing any content.
func (want Identity) check(have Identity) error {
	switch {
	case want == Identity{}:
		return nil
	case have.Snapshot != want.Snapshot:
		return ruleError(ruleUUID, fmt.Errorf("have %v, want %v", have.Snapshot, want.Snapshot))
	case have.CTransID != want.CTransID:
		return ruleError(ruleCTransID, fmt.Errorf("have transaction %d, want %d", have.CTransID, want.CTransID))
	case have.Parent != want.Parent:
		return ruleError(ruleParentUUID, fmt.Errorf("have %v, want %v", have.Parent, want.Parent))
	}
	return nil
}

// begin creates and opens the destination subvolume, either empty or as a snapshot of the
// parent.
func begin(ctx context.Context, dir *os.File, o Options, parent btrfs.UUID) (*os.File, error) {
	if o.detach == nil {
		return create(ctx, dir, o.Name, o, parent)
	}
	seedName := temporaryName("seed")
	seed, err := create(ctx, dir, seedName, o, parent)
	if err != nil {
		return nil, err
	}
	release(seed)
	return o.detach(dir, seedName, o.Name)
}

func create(ctx context.Context, dir *os.File, name string, o Options, parent btrfs.UUID) (*os.File, error) {
	if parent.IsZero() {
		return createEmpty(dir, name)
	}
	if o.Parent == nil {
		return nil, fmt.Errorf("%v: %w", parent, ErrNoParent)
	}
	root, err := copyOf(dir, name, o.Parent)
	if err != nil {
		return nil, err
	}
	if err := matchReplica(ctx, root, o.Parent); err != nil {
		release(root)
		return nil, err
	}
	return root, nil
}

// matchReplica makes root, a copy of source, equal to the sender's copy if source is a locally taken snapshot. The
// sender's files are neither immutable nor append-only, so its stream may change any of them.
func matchReplica(ctx context.Context, root, source *os.File) error {
	info, err := btrfs.Info(source)
	if err != nil || !info.ReceivedUUID.IsZero() {
		return err
	}
	if err := btrfs.SaveFlags(ctx, root); err != nil {
		return err
	}
	return replaceStubs(ctx, root, source)
}

// replaceStubs turns the placeholders for nested subvolumes into real directories. Placeholders
// cannot hold entries, but the sender of a failback has real directories at those paths.
func replaceStubs(ctx context.Context, root, source *os.File) error {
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
		s, err := open.lookupForChange(path)
		if err != nil {
			return err
		}
		was, err := s.stat()
		if err != nil {
			return err
		}
		if err := errors.Join(unix.Unlinkat(s.fd(), s.name, unix.AT_REMOVEDIR), unix.Mkdirat(s.fd(), s.name, newDirMode),
			s.chown(int(was.Uid), int(was.Gid)), s.chmod(was.Mode&modeBits)); err != nil {
			return fmt.Errorf("replace nested subvolume %q with a directory: %w", path, err)
		}
	}
	return open.flushTimes()
}

// copyOf creates and opens a writable snapshot of source.
func copyOf(dir *os.File, name string, source *os.File) (*os.File, error) {
	if err := btrfs.CreateSnapshot(dir, name, source, false); err != nil {
		return nil, err
	}
	return openDir(dir, name)
}

// createEmpty creates a subvolume and removes the attributes it inherits from dir.
func createEmpty(dir *os.File, name string) (*os.File, error) {
	if err := btrfs.CreateSubvolume(dir, name); err != nil {
		return nil, err
	}
	root, err := openDir(dir, name)
	if err != nil {
		return nil, err
	}
	entry := dirEntry{&openDirectory{file: root}, "."}
	if err := entry.removeXattrs(xattrACL, xattrDefaultACL, xattrCompression); err != nil {
		release(root)
		return nil, fmt.Errorf("create subvolume %s: %w", name, err)
	}
	return root, nil
}
