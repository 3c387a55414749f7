package backup

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/restic/chunker"

	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/btrfs/snapshot/readahead"
	"btrmesh/internal/memory"
	"btrmesh/vault/format"
	"btrmesh/vault/tree"
)

// maxLinkedFiles bounds the hard-linked files that are remembered. Any other is read once for each name.
const maxLinkedFiles = 100_000

// walker visits the parts of a snapshot that need new nodes.
type walker struct {
	source     Source
	index      tree.Sizer
	stored     *storedTrees
	reads      *readQueue
	pipeline   *pipeline // only the jobs in reads feed it
	meter      *meter
	polynomial chunker.Pol
	sieve      sieve
	aboveParts map[string]bool
	tally      *tally // if not nil, files are only measured

	hasParent bool            // the stored trees describe the parent of source; otherwise they are only a hint
	reread    bool            // equal extents do not excuse a file from being read
	changed   map[uint64]bool // the inodes to visit; nil for all

	links        map[uint64]*linkedFile
	files, bytes int64 // of the regular files visited
}

// version is the earlier state of a file or directory.
type version struct {
	node   *tree.Node // nil if none is stored
	number uint64     // of the parent's inode that node describes; 0 if node is only a hint
	path   string
}

// oldDir is the earlier state of a directory, with its entries.
type oldDir struct {
	version
	listing
}

// linkedFile is a file with names that have not been visited yet.
type linkedFile struct {
	content   *content
	namesLeft uint64
}

// walk visits the snapshot, and returns once everything in it is saved.
func (w *walker) walk(ctx context.Context, saver tree.Saver, budget *memory.Budget, root *tree.Node, old version) error {
	return runPipeline(ctx, saver, budget, func(ctx context.Context, p *pipeline) error {
		w.pipeline = p
		return readahead.Run(ctx, readahead.ByPath(), func(ctx context.Context, reads *readQueue) error {
			w.reads = reads
			return w.visitRoot(ctx, root, old)
		})
	})
}

func (w *walker) visitRoot(ctx context.Context, root *tree.Node, old version) error {
	inode, err := w.source.Inode(inodes.Root)
	if err != nil {
		return readError(w.source, ".", 0, err)
	}
	*root = nodeOf(inode, "")
	return w.visitDir(ctx, ".", root, old, sifting{cursor: w.sieve.filter.Top()})
}

// visitDir hands a directory to the pipeline, after everything in it. The pipeline sets node.Subtree.
func (w *walker) visitDir(ctx context.Context, at string, node *tree.Node, was version, s sifting) error {
	kept, err := w.sieve.list(ctx, node.Inode, at, s.cursor, func(name string) bool { return w.aboveParts[path.Join(at, name)] })
	if err != nil {
		return err
	}
	old := oldDir{version: was}
	old.listing, err = w.stored.list(ctx, was.node)
	if err != nil {
		return fmt.Errorf("read the previous version of %.200q: %w", at, err)
	}
	entries := kept.entries
	siftsAnew := s.isNew || w.sieve.siftsAnew(at, old, kept)
	dir := &directory{path: at, node: node, children: make([]child, len(entries))}
	var pending []int
	for i, entry := range entries {
		raw, isStored := old.find(entry.Name)
		isUnchanged := w.changed != nil && !w.changed[entry.Number] && entry.Number != inodes.Stub && old.number == node.Inode
		if !isStored || !isUnchanged || (siftsAnew && entry.IsDir) {
			pending = append(pending, i)
			continue
		}
		dir.children[i].unchanged = raw
		if len(at) > len(old.path) { // a rename has lengthened every path below
			if err := checkPathsBelow(ctx, w.source, path.Join(at, entry.Name), entry); err != nil {
				return err
			}
		}
	}
	// The disk holds files roughly in the order of their numbers.
	slices.SortFunc(pending, func(i, j int) int { return cmp.Compare(entries[i].Number, entries[j].Number) })
	for _, i := range pending {
		dir.children[i], err = w.visit(ctx, path.Join(at, entries[i].Name), entries[i], old, sifting{kept.cursorAt(entries[i].Name), siftsAnew})
		if err != nil {
			return err
		}
	}
	save := func(func() (inodes.File, error)) error { return w.pipeline.saveDirectory(ctx, dir) }
	return w.reads.Add(ctx, readahead.Job[inodes.File]{Do: save, Weight: len(entries) - len(pending)})
}

// visit makes the node of one directory entry.
func (w *walker) visit(ctx context.Context, at string, entry inodes.Entry, in oldDir, s sifting) (child, error) {
	if ctx.Err() != nil {
		return child{}, context.Cause(ctx)
	}
	if err := checkPath(at); err != nil {
		return child{}, err
	}
	if entry.Number == inodes.Stub {
		stub, err := tree.Stub(ctx, w.pipeline.saver, entry.Name)
		return child{node: &stub}, err
	}
	inode, err := w.source.Inode(entry.Number)
	if err != nil {
		return child{}, readError(w.source, at, 0, err)
	}
	node := nodeOf(inode, entry.Name)
	if !node.IsDir() && !node.IsRegular() {
		return child{node: &node}, nil
	}
	old, err := w.previous(ctx, inode, entry.Name, in)
	if err != nil {
		return child{}, fmt.Errorf("find the previous version of %.200q: %w", at, err)
	}
	if node.IsDir() {
		return child{node: &node}, w.visitDir(ctx, at, &node, old, s)
	}
	if w.tally != nil { // it gets no blobs, and the encoder compares those with the size
		node.Size = 0
	}
	data, err := w.visitFile(ctx, at, inode, old)
	return child{node: &node, content: data}, err
}

// previous finds the earlier state of an inode. The parent snapshot says where it was, and the stored trees are searched by
// that path. Stored inode numbers play no part, because they may come from another file system.
func (w *walker) previous(ctx context.Context, inode inodes.Inode, name string, in oldDir) (version, error) {
	var origin inodes.Origin
	var err error
	if w.hasParent {
		origin, err = w.source.Origin(inode, in.number, name)
		if err != nil {
			return version{}, err
		}
	}
	old := version{path: origin.Path}
	if origin.Path == "" {
		old.path = path.Join(in.path, name)
		old.node = in.decode(name)
	} else {
		old.node, err = w.stored.find(ctx, origin.Path)
		if err != nil {
			return version{}, err
		}
	}
	if describes(old.node, origin) {
		old.number = origin.Number
	}
	return old, nil
}

// describes reports whether a stored node agrees with a file of the parent. It should, but a wrong parent must cost only time.
func describes(node *tree.Node, origin inodes.Origin) bool {
	if node == nil || node.IsStub {
		return false
	}
	return node.IsDir() || node.Size == origin.Size && inodes.Time(node.Modified) == origin.Modified
}

// visitFile hands the new data of a regular file to the pipeline.
func (w *walker) visitFile(ctx context.Context, at string, inode inodes.Inode, old version) (*content, error) {
	if linked := w.links[inode.Number]; linked != nil {
		linked.namesLeft--
		if linked.namesLeft == 0 {
			delete(w.links, inode.Number)
		}
		return linked.content, nil
	}
	w.files++
	w.bytes += inode.Size
	data, err := w.storeFile(ctx, at, inode, old)
	if err != nil {
		return nil, err
	}
	if inode.Links > 1 && len(w.links) < maxLinkedFiles {
		w.links[inode.Number] = &linkedFile{content: data, namesLeft: inode.Links - 1}
	}
	return data, nil
}

func (w *walker) isIndexed(id format.ID) bool {
	_, found := w.index.Size(format.Blob{Type: format.DataBlob, ID: id})
	return found
}

// listSorted returns the entries of a directory in the order of a tree blob.
func listSorted(source Source, dir uint64, at string) ([]inodes.Entry, error) {
	entries, err := source.List(dir)
	if err != nil {
		return nil, readError(source, at, 0, err)
	}
	slices.SortFunc(entries, func(a, b inodes.Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}
