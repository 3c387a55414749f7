package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/btrfs/snapshot/readahead"
	"btrmesh/internal/ignore"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// maxListed limits each list of paths in Differences.
const maxListed = 100

// Differences is the result of a comparison.
type Differences struct {
	// Paths lists at most 100 paths that differ, that only one side has, or of which the vault has lost a blob. It omits
	// the contents of a directory that one side lacks.
	Paths []string
	Count int // of all such paths

	Unreadable   []string // at most 100 paths that are damaged in the source, and were not compared
	Files, Bytes int64    // the regular files that were compared, and their sizes
}

// Compare hashes a snapshot against the trees of its stored copy. It downloads no file data. It ignores inode numbers
// and change times, so source may be a restored copy. progress, if not nil, receives the number of bytes read so far.
func Compare(ctx context.Context, from *repo.Reader, source Source, with Parent, progress func(bytesRead int64)) (Differences, error) {
	c := comparer{
		source: source, index: from, stored: newStoredTrees(from), meter: &meter{report: progress},
		storedOf: map[uint64]linkedNode{}, isPaired: map[uint64]bool{}, sieve: sieve{with.Ignored, source},
	}
	top, err := c.stored.open(ctx, with)
	if err != nil {
		return Differences{}, fmt.Errorf("read the stored snapshot: %w", err)
	}
	err = readahead.Run(ctx, readahead.ByPath(), func(ctx context.Context, reads *readQueue) error {
		c.reads = reads
		return c.compare(ctx, ".", inodes.Entry{Number: inodes.Root, IsDir: true}, top, with.Ignored.Top())
	})
	if err != nil {
		return Differences{}, err
	}
	return c.found, nil
}

// comparer holds the state of one comparison.
type comparer struct {
	source Source
	sieve  sieve
	index  tree.Sizer
	stored *storedTrees
	reads  *readQueue

	// Only the jobs in reads use these.
	meter    *meter
	found    Differences
	storedOf map[uint64]linkedNode // for the hard-linked inodes of the source whose first name was found equal
	isPaired map[uint64]bool       // the stored inode numbers in storedOf
}

// linkedNode identifies a stored inode with several names, and its content.
type linkedNode struct {
	number uint64
	stamp  filetree.Stamp
}

// note records the result for one entry. It returns any error other than damage in the source.
func (c *comparer) note(at string, isEqual bool, err error) error {
	if _, isUnreadable := errors.AsType[*btrfs.UnreadableError](err); isUnreadable {
		if len(c.found.Unreadable) < maxListed {
			c.found.Unreadable = append(c.found.Unreadable, at)
		}
		return nil
	}
	if err != nil || isEqual {
		return err
	}
	c.found.Count++
	if len(c.found.Paths) < maxListed {
		c.found.Paths = append(c.found.Paths, at)
	}
	return nil
}

// noteInTurn is like note, but waits for the files before the entry, so that the lists are in order.
func (c *comparer) noteInTurn(ctx context.Context, at string, isEqual bool, err error) error {
	if isEqual && err == nil {
		return nil
	}
	return c.reads.Then(ctx, func() error { return c.note(at, isEqual, err) })
}

// compare records the differences at and below one entry. stored may be nil.
func (c *comparer) compare(ctx context.Context, at string, entry inodes.Entry, stored *tree.Node, cursor ignore.Cursor) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if stored == nil {
		return c.noteInTurn(ctx, at, false, nil)
	}
	if stored.IsStub || entry.Number == inodes.Stub {
		isEqual, err := c.isEqualStub(at, entry, stored)
		return c.noteInTurn(ctx, at, isEqual, err)
	}
	inode, err := c.source.Inode(entry.Number)
	if err != nil {
		return c.noteInTurn(ctx, at, false, readError(c.source, at, 0, err))
	}
	node := nodeOf(inode, entry.Name)
	switch {
	case node.IsDir() && stored.IsDir():
		isIntact, err := c.compareEntries(ctx, at, entry.Number, stored, cursor)
		return c.noteInTurn(ctx, at, isIntact && sameAttributes(&node, stored), err)
	case !sameAttributes(&node, stored):
		return c.noteInTurn(ctx, at, false, nil)
	}
	return c.compareContent(ctx, at, inode, stored)
}

// compareContent plans the comparison of a file whose attributes are equal.
func (c *comparer) compareContent(ctx context.Context, at string, inode inodes.Inode, stored *tree.Node) error {
	var holes []inodes.Range
	if stored.IsRegular() {
		var err error
		holes, err = c.source.Holes(ctx, inode)
		if err != nil {
			return c.noteInTurn(ctx, at, false, readError(c.source, at, 0, err))
		}
	}
	isSame := c.sameContent
	if inode.Links > 1 {
		isSame = c.isEqualLink
	}
	file := comparedFile{&fileReader{source: c.source, meter: c.meter, path: at, inode: inode}, holes, stored}
	job := file.job(uncovered(holes, inodes.Range{End: inode.Size}), func() error {
		isEqual, err := isSame(ctx, file)
		return c.note(at, isEqual, err)
	})
	job.Weight += (len(stored.Content) + len(holes)) / spansPerEntry
	return c.reads.Add(ctx, job)
}

// comparedFile is a file of the source with its stored node.
type comparedFile struct {
	*fileReader
	holes  []inodes.Range
	stored *tree.Node
}

// isEqualStub accepts an empty directory for a stored placeholder, because a restored copy has one there.
func (c *comparer) isEqualStub(at string, entry inodes.Entry, stored *tree.Node) (bool, error) {
	if !stored.IsStub || !entry.IsDir || entry.Number == inodes.Stub {
		return stored.IsStub && entry.IsDir, nil
	}
	entries, err := listSorted(c.source, entry.Number, at)
	return len(entries) == 0, err
}

// compareEntries compares the contents of a directory. It returns false if the stored listing is lost.
func (c *comparer) compareEntries(ctx context.Context, at string, dir uint64, stored *tree.Node, cursor ignore.Cursor) (bool, error) {
	listed, err := c.stored.list(ctx, stored)
	if err != nil {
		return false, fmt.Errorf("read the stored directory %.200q: %w", at, err)
	}
	if !listed.isIntact {
		return false, nil
	}
	kept, err := c.sieve.list(ctx, dir, at, cursor, func(name string) bool {
		_, isStored := listed.find(name)
		return isStored
	})
	if err != nil {
		return false, err
	}
	rest := listed.nodes
	for _, entry := range kept.entries {
		for ; len(rest) > 0 && rest[0].Name <= entry.Name; rest = rest[1:] {
			if err := c.noteInTurn(ctx, path.Join(at, rest[0].Name), rest[0].Name == entry.Name, nil); err != nil {
				return false, err
			}
		}
		if err := c.compare(ctx, path.Join(at, entry.Name), entry, listed.decode(entry.Name), kept.cursorAt(entry.Name)); err != nil {
			return false, err
		}
	}
	for _, extra := range rest {
		if err := c.noteInTurn(ctx, path.Join(at, extra.Name), false, nil); err != nil {
			return false, err
		}
	}
	return true, nil
}

// isEqualLink compares a file with several names. The same names must share an inode on both sides.
func (c *comparer) isEqualLink(ctx context.Context, f comparedFile) (bool, error) {
	this := linkedNode{number: f.stored.Inode, stamp: f.stored.Entry(f.path).Stamp}
	first, isKnown := c.storedOf[f.inode.Number]
	switch {
	case first == this:
		return true, nil
	case isKnown && first.number != this.number, !isKnown && c.isPaired[this.number]:
		return false, nil
	}
	isEqual, err := c.sameContent(ctx, f)
	if isEqual {
		c.storedOf[f.inode.Number] = this
		c.isPaired[this.number] = true
	}
	return isEqual, err
}

func sameAttributes(a, b *tree.Node) bool {
	sameOwner := a.Mode == b.Mode && a.UID == b.UID && a.GID == b.GID
	sameKind := a.Size == b.Size && a.Device == b.Device && a.Target == b.Target && (a.IsDir() || a.Links == b.Links)
	sameXattrs := slices.EqualFunc(a.Xattrs, b.Xattrs, func(x, y filetree.Xattr) bool {
		return x.Name == y.Name && bytes.Equal(x.Value, y.Value)
	})
	return sameOwner && sameKind && sameXattrs && a.Modified == b.Modified
}

// sameContent hashes each blob's range of a file. A lost blob counts as a difference.
func (c *comparer) sameContent(ctx context.Context, f comparedFile) (bool, error) {
	if !f.stored.IsRegular() {
		return true, nil
	}
	c.found.Files++
	c.found.Bytes += f.inode.Size
	spans, err := f.stored.Spans(c.index)
	if err != nil {
		return false, nil //nolint:nilerr // the file cannot be restored, which is the finding
	}
	for _, span := range spans {
		if span.IsHole {
			continue
		}
		holds, err := f.holds(ctx, rangeOf(span.Extent), span.Blob)
		if err != nil || !holds {
			return false, err
		}
	}
	return f.isZeroIn(ctx, f.stored.Holes)
}

// isZeroIn reports whether the file has only zeros in the given ranges. It reads only the parts that are not holes.
func (f comparedFile) isZeroIn(ctx context.Context, ranges []filetree.Extent) (bool, error) {
	isZero := true
	for _, r := range ranges {
		for _, data := range uncovered(f.holes, rangeOf(r)) {
			err := f.scan(ctx, data, func(piece []byte) { isZero = isZero && bytes.Count(piece, []byte{0}) == len(piece) })
			if err != nil || !isZero {
				return false, err
			}
		}
	}
	return true, nil
}
