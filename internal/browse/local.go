package browse

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/filetree"
	"btrmesh/internal/model"
)

// Local is a Store on a mounted file system. It validates queries, which may come from a peer.
type Local struct {
	Open    func(subvolume btrfs.UUID) (*os.File, error)
	Acquire func(subvolume btrfs.UUID) (release func()) // prevents its deletion; may be nil

	snapshots  []Snapshot
	subvolumes map[btrfs.UUID]subvolume // the readable snapshots, by origin
}

type subvolume struct {
	uuid      btrfs.UUID
	firstStub uint64
}

// Add makes a subvolume available as the snapshot s.
func (l *Local) Add(s Snapshot, uuid btrfs.UUID) { l.add(s, subvolume{uuid: uuid}) }

// AddReceived makes a snapshot of a replica available.
func (l *Local) AddReceived(r receive.Received, record model.Snapshot) {
	l.add(SnapshotOf(record), subvolume{r.UUID, r.Stubs})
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

func (l *Local) withTree(origin btrfs.UUID, use func(*filetree.Tree) error) error {
	v, ok := l.subvolumes[origin]
	if !ok {
		return fmt.Errorf("snapshot %s is no longer available", origin)
	}
	if l.Acquire != nil {
		defer l.Acquire(v.uuid)()
	}
	root, err := l.Open(v.uuid)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	tree, err := filetree.New(root, v.firstStub)
	if err == nil {
		err = use(tree)
	}
	if err != nil {
		return err
	}
	// A subvolume that was deleted with btrfs(8) meanwhile may have appeared to be empty.
	again, err := l.Open(v.uuid)
	if err != nil {
		return err
	}
	return again.Close()
}

// Stat implements Store.
func (l *Local) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	if !filetree.ValidPath(q.Path) || len(q.Snapshots) > maxSnapshots || q.Xattrs && len(q.Snapshots) > 1 {
		return nil, errBadQuery
	}
	var matches []Match
	for _, origin := range q.Snapshots {
		m := Match{Snapshot: origin}
		err := l.withTree(origin, func(tree *filetree.Tree) (err error) {
			if m.Entry, err = tree.Stat(q.Path); errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			if !q.Xattrs {
				m.Entry.Xattrs = nil
			}
			if err == nil && q.Digest && m.Entry.IsRegular() {
				m.Digest, err = digest(ctx, tree, q.Path)
			}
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

func digest(ctx context.Context, tree *filetree.Tree, path string) ([sha256.Size]byte, error) {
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

// Search implements Store.
func (l *Local) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	if !filetree.ValidPath(q.Range.Dir) || len(q.Snapshots) > maxSnapshots || q.Limit < 1 || q.Limit > maxMatches {
		return nil, errBadQuery
	}
	var found []Match
	listed := map[filetree.Stamp]bool{}
	for _, origin := range q.Snapshots {
		err := l.withTree(origin, func(tree *filetree.Tree) error {
			dir, err := tree.Stat(q.Range.Dir)
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			if sameNames := !q.Range.Recursive && listed[dir.Stamp]; err != nil || sameNames {
				return err
			}
			listed[dir.Stamp] = true
			found, err = extendSearch(ctx, tree, origin, q, found)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// extendSearch merges the matches of one snapshot into found.
func extendSearch(
	ctx context.Context, tree *filetree.Tree, origin btrfs.UUID, q SearchQuery, found []Match,
) ([]Match, error) {
	var added []Match
	matches := matcher(q.Pattern)
	err := tree.Walk(ctx, q.Range, func(item filetree.Item) error {
		preceding, known := slices.BinarySearchFunc(found, item.Path, func(m Match, path string) int {
			return filetree.Compare(m.Entry.Path, path)
		})
		if preceding+len(added) >= q.Limit {
			return fs.SkipAll
		}
		if known || !matches(item.Path) {
			return nil
		}
		e, err := item.Stat()
		if errors.Is(err, fs.ErrNotExist) { // just deleted from a live share
			return nil
		}
		added = append(added, Match{Snapshot: origin, Entry: e})
		return err
	})
	found = append(found, added...)
	slices.SortFunc(found, func(a, b Match) int { return filetree.Compare(a.Entry.Path, b.Entry.Path) })
	return found[:min(len(found), q.Limit)], err
}

// Read implements Store.
func (l *Local) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	return l.withTree(q.Snapshot, func(tree *filetree.Tree) error { return tree.Send(ctx, q.Path, q.From, sink) })
}
