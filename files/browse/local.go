package browse

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
)

// Local is a Store on a mounted file system. It validates queries, which may come from a peer.
type Local struct {
	Open    func(subvolume btrfs.UUID) (*os.File, error)
	Acquire func(subvolume btrfs.UUID) (release func()) // prevents its deletion; may be nil
	Changes *ChangeCache                                // may be nil

	// Unreadable is told of each file that Read finds damaged. It may be nil.
	Unreadable func(ctx context.Context, origin btrfs.UUID, path string)

	snapshots  []Snapshot
	subvolumes map[btrfs.UUID]subvolume // the readable snapshots, by origin
}

type subvolume struct {
	uuid      btrfs.UUID
	firstStub uint64
	stubs     []string // the paths of placeholders, if firstStub does not identify them
}

// Add makes a subvolume available as the snapshot s.
func (l *Local) Add(s Snapshot, uuid btrfs.UUID) { l.add(s, subvolume{uuid: uuid}) }

// AddReceived makes a snapshot of a replica available.
func (l *Local) AddReceived(r receive.Received, record model.Snapshot) {
	v := subvolume{uuid: r.UUID, firstStub: r.Stubs}
	if r.Stubs == 0 { // a relay sends its placeholders as ordinary directories
		v.stubs = record.Provenance.PartPaths()
	}
	l.add(SnapshotOf(record), v)
}

func (l *Local) add(s Snapshot, v subvolume) {
	if l.subvolumes == nil {
		l.subvolumes = map[btrfs.UUID]subvolume{}
	}
	l.snapshots = append(l.snapshots, s)
	if s.Problem == "" {
		l.subvolumes[s.Origin] = v
	}
}

// Snapshots implements Store.
func (l *Local) Snapshots(context.Context) ([]Snapshot, error) { return l.snapshots, nil }

// openSnapshot is a snapshot that is being read.
type openSnapshot struct {
	*filetree.Tree
	root    *os.File
	uuid    btrfs.UUID
	release func()
}

// open returns a snapshot that the caller must close.
func (l *Local) open(origin btrfs.UUID) (*openSnapshot, error) {
	v, ok := l.subvolumes[origin]
	if !ok {
		return nil, fmt.Errorf("snapshot %s is no longer available", origin)
	}
	release := func() {}
	if l.Acquire != nil {
		release = l.Acquire(v.uuid)
	}
	root, err := l.Open(v.uuid)
	if err != nil {
		release()
		return nil, err
	}
	s := &openSnapshot{root: root, uuid: v.uuid, release: release}
	s.Tree, err = filetree.New(root, v.firstStub)
	if err != nil {
		s.close()
		return nil, err
	}
	s.MarkStubs(v.stubs)
	return s, nil
}

func (s *openSnapshot) close() {
	_ = s.root.Close() // opened for reading
	s.release()
}

// confirm fails if a snapshot was deleted with btrfs(8) while it was read, because it may have appeared to be empty.
func (l *Local) confirm(s *openSnapshot) error {
	again, err := l.Open(s.uuid)
	if err != nil {
		return err
	}
	return again.Close()
}

func (l *Local) withTree(origin btrfs.UUID, use func(*filetree.Tree) error) error {
	s, err := l.open(origin)
	if err != nil {
		return err
	}
	defer s.close()
	if err := use(s.Tree); err != nil {
		return err
	}
	return l.confirm(s)
}

// Stat implements Store.
func (l *Local) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	var matches []Match
	for _, origin := range q.Snapshots {
		var m Match
		err := l.withTree(origin, func(tree *filetree.Tree) (err error) {
			m, err = statIn(ctx, tree, origin, q)
			return err
		})
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil:
			matches = append(matches, Match{Snapshot: origin, Problem: err.Error()})
		case m.Entry.Path != "":
			matches = append(matches, m)
		}
	}
	return matches, nil
}

// statIn returns the zero Match if the tree lacks the path.
func statIn(ctx context.Context, tree *filetree.Tree, origin btrfs.UUID, q StatQuery) (Match, error) {
	e, err := tree.Stat(q.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return Match{}, nil
	}
	if !q.Xattrs {
		e.Xattrs = nil
	}
	m := Match{Snapshot: origin, Entry: e}
	if err == nil && q.Digest && e.IsRegular() {
		m.Digest, err = digest(ctx, tree, q.Path)
	}
	return m, err
}

func digest(ctx context.Context, tree sender, path string) ([sha256.Size]byte, error) {
	hash := sha256.New()
	content := filetree.NewContent(interruptible{hash, ctx.Err})
	err := tree.Send(ctx, path, filetree.Position{}, content)
	if err == nil {
		err = content.Finish()
	}
	return [sha256.Size]byte(hash.Sum(nil)), err
}

// interruptible lets a cancellation stop the hashing of a large hole.
type interruptible struct {
	w   io.Writer
	err func() error
}

func (i interruptible) Write(p []byte) (int, error) {
	if err := i.err(); err != nil {
		return 0, err
	}
	return i.w.Write(p)
}

// Read implements Store.
func (l *Local) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	tracked := &trackingSink{Sink: sink, path: q.From.Path}
	err := l.withTree(q.Snapshot, func(tree *filetree.Tree) error { return q.answer(ctx, tree, tracked) })
	if errors.Is(err, filetree.ErrUnreadable) && l.Unreadable != nil {
		l.Unreadable(ctx, q.Snapshot, tracked.path)
	}
	return err
}

// trackingSink remembers the path of the last entry.
type trackingSink struct {
	filetree.Sink
	path string
}

func (t *trackingSink) Entry(e filetree.Entry) error {
	t.path = e.Path
	return t.Sink.Entry(e)
}

func (t *trackingSink) Stub(path string) error { return filetree.ReportStub(t.Sink, path) }
