// Package backup writes a btrfs snapshot into a vault, and compares a snapshot with its stored trees.
//
// A run lets btrfs say what changed since a parent snapshot. It visits only the directories above changed inodes, and
// reads only the blobs whose extents differ. Without a parent it reads everything. Blobs are cut at holes, and are small in files
// that change in place.
//
// Files are stored in the order of their directories, although that of the disk would be faster. The restore of a folder then
// needs few packs.
//
// One goroutine walks the snapshot and has the new data read ahead, and a second cuts it into blobs. Others hash, compress
// and encrypt those, and one more stores each directory once its blobs have their IDs.
package backup

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/internal/ignore"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// Source is an open snapshot and, optionally, its parent. The caller closes it.
type Source = inodes.Source

// Parent is a stored snapshot. The zero value means none.
type Parent struct {
	Root      format.ID  // the tree of its snapshot file
	Path      string     // of the share in that tree
	Subvolume btrfs.UUID // the local snapshot from which it was written
	Ignored   ignore.Filter
}

// Request describes one run.
type Request struct {
	Source Source
	Path   string // such as "/photos/raw"; the top directory of the snapshot becomes the node at this path

	// Parent has the same content as the parent of Source, and its snapshot file must still exist. If it was written from
	// another subvolume, as after a restore, the run visits every file, but still reads no unchanged data.
	Parent Parent
	// Hint is any earlier state of the share. Without a usable parent, the run tries its blob boundaries first.
	Hint Parent

	Ignore ignore.Filter
	Parts  []string // the paths of the nested subvolumes; the directories that lead to them are never left out

	Distrust bool // visit every file, and read the blobs that the index lacks; implied if the repository needs a check
	Reread   bool // read every file

	// Progress, if not nil, receives the number of bytes read so far. A range that is read twice counts once.
	Progress func(bytesRead int64)
	// Matched, if not nil, receives the length of each range that was read and found to equal a stored blob.
	Matched func(bytes int64)
}

// Result describes a snapshot whose blobs have been saved.
type Result struct {
	Root         format.ID // for the snapshot file
	Files, Bytes int64     // regular files of the whole snapshot and their sizes; zero unless the run visited all
	ReadBytes    int64
	Remainder    ignore.Remainder
}

// Write saves the blobs of a snapshot. The caller commits them. A file that is damaged on the disk gives a
// [*btrfs.UnreadableError].
func Write(ctx context.Context, to *repo.Writer, r Request) (Result, error) {
	w, old, err := newWalker(ctx, to.Reader, r)
	if err != nil {
		return Result{}, err
	}
	w.polynomial = to.Polynomial()
	var root tree.Node
	err = w.walk(ctx, to, to.Memory(), &root, old)
	if err != nil {
		return Result{}, err
	}
	id, err := tree.Wrap(ctx, to, root, r.Path)
	if err != nil {
		return Result{}, err
	}
	remainder, err := w.sieve.remainder(ctx)
	if err != nil {
		return Result{}, err
	}
	result := Result{Root: id, ReadBytes: w.meter.bytes, Remainder: remainder}
	if w.changed == nil {
		result.Files = w.files
		result.Bytes = w.bytes
	}
	return result, nil
}

// newWalker decides how far a run relies on its parent. It also returns the earlier version of the top directory.
func newWalker(ctx context.Context, to *repo.Reader, r Request) (*walker, version, error) {
	_, sourceParent := r.Source.UUIDs()
	hasParent := !r.Parent.Root.IsZero() && !btrfs.UUID(sourceParent).IsZero()
	base := r.Parent
	if base.Root.IsZero() {
		base = r.Hint
	}
	w := &walker{
		source: r.Source, index: to, stored: newStoredTrees(to), meter: &meter{report: r.Progress, matched: r.Matched},
		hasParent: hasParent, reread: r.Reread, links: map[uint64]*linkedFile{},
		sieve: sieve{r.Ignore, r.Source}, aboveParts: dirsAbove(r.Parts),
	}
	root, err := w.stored.open(ctx, base)
	if err != nil {
		return nil, version{}, fmt.Errorf("read the previous snapshot: %w", err)
	}
	old := version{node: root, path: "."}
	if hasParent {
		old.number = inodes.Root
	}

	// Copying the nodes of another subvolume would mix two sets of inode numbers, and a restore would then link unrelated files.
	sameNumbers := hasParent && r.Parent.Subvolume == sourceParent
	trustsIndex := !r.Distrust && !to.NeedsCheck()
	if sameNumbers && trustsIndex && !r.Reread && r.Parent.Ignored == r.Ignore {
		w.changed, err = r.Source.Changed(ctx)
		if err != nil {
			return nil, version{}, fmt.Errorf("find the changed files: %w", err)
		}
	}
	return w, old, nil
}
