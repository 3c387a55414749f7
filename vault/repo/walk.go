package repo

import (
	"context"
	"slices"

	"btrmesh/vault/format"
)

const (
	maxTreeDepth   = 1 << 16 // a deeper tree counts as unreadable
	maxCountedLoss = 1 << 19 // distinct lost blobs
)

// walker follows the references of snapshots, and visits each tree once. It identifies a blob by its first copy.
type walker struct {
	session *Reader
	view    *view
	damage  *damage

	reached         ordinals
	incomplete      ordinals // trees with a lost blob in or below them
	lost            map[format.Blob]struct{}
	unreadableTrees int
	copies          []location

	onReach func(first location) // if not nil, it is called for each blob that joins reached
}

// damage lists the copies that are known to be bad.
type damage struct {
	missingPacks map[format.ID]bool
	badOffsets   map[format.ID]map[uint32]bool // by pack; the set is empty if only the header or the size is wrong
}

func newDamage() *damage {
	return &damage{missingPacks: map[format.ID]bool{}, badOffsets: map[format.ID]map[uint32]bool{}}
}

func (d *damage) isEmpty() bool { return len(d.missingPacks) == 0 && len(d.badOffsets) == 0 }

func (d *damage) addPack(pack format.ID) {
	if d.badOffsets[pack] == nil {
		d.badOffsets[pack] = map[uint32]bool{}
	}
}

func (d *damage) addBlob(pack format.ID, e format.Entry) {
	if !d.missingPacks[pack] {
		d.addPack(pack)
		d.badOffsets[pack][e.Offset] = true
	}
}

func (d *damage) spares(where location) bool {
	return !d.missingPacks[where.pack] && !d.badOffsets[where.pack][where.Offset]
}

func newWalker(s *Reader, v *view, known *damage) *walker {
	return &walker{
		session: s, view: v, damage: known,
		reached: v.newOrdinals(), incomplete: v.newOrdinals(), lost: map[format.Blob]struct{}{},
	}
}

// walk reports whether the storage has every blob of a tree.
func (w *walker) walk(ctx context.Context, id format.ID, depth int) (complete bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	blob := format.Blob{Type: format.TreeBlob, ID: id}
	copies, err := w.view.find(nil, blob, true)
	if err != nil {
		return false, err
	}
	if len(copies) == 0 || depth > maxTreeDepth {
		w.unreadableTrees++
		w.lose(blob)
		return false, nil
	}
	first := copies[0].ordinal
	if w.reached.has(first) {
		return !w.incomplete.has(first), nil
	}
	w.reach(copies[0])
	refs, readable, err := w.read(ctx, copies)
	if err != nil {
		return false, err
	}
	if !readable {
		w.unreadableTrees++
	}
	stored := readable && slices.ContainsFunc(copies, w.damage.spares) // the cache may have outlived the storage's copy
	if !stored {
		w.lose(blob)
	}
	complete, err = w.follow(ctx, refs, depth)
	if !stored || !complete {
		w.incomplete.add(first)
	}
	return stored && complete, err
}

func (w *walker) read(ctx context.Context, copies []location) (refs format.References, readable bool, err error) {
	for _, where := range copies {
		tree, err := w.session.loadCopy(ctx, where)
		if isDamage(err) {
			w.damage.addBlob(where.pack, where.Entry)
			continue
		}
		if err != nil {
			return format.References{}, false, err
		}
		refs, malformed := format.DecodeReferences(tree)
		return refs, malformed == nil, nil
	}
	return format.References{}, false, nil
}

func (w *walker) follow(ctx context.Context, refs format.References, depth int) (complete bool, err error) {
	complete = true
	for _, id := range refs.Content {
		blob := format.Blob{Type: format.DataBlob, ID: id}
		w.copies, err = w.view.find(w.copies[:0], blob, !w.damage.isEmpty())
		if err != nil {
			return false, err
		}
		if len(w.copies) > 0 {
			w.reach(w.copies[0])
		}
		if !slices.ContainsFunc(w.copies, w.damage.spares) {
			w.lose(blob)
			complete = false
		}
	}
	for _, id := range refs.Subtrees {
		subtreeComplete, err := w.walk(ctx, id, depth+1)
		if err != nil {
			return false, err
		}
		complete = complete && subtreeComplete
	}
	return complete, nil
}

func (w *walker) reach(first location) {
	if w.onReach != nil && !w.reached.has(first.ordinal) {
		w.onReach(first)
	}
	w.reached.add(first.ordinal)
}

func (w *walker) lose(blob format.Blob) {
	if len(w.lost) < maxCountedLoss {
		w.lost[blob] = struct{}{}
	}
}

// snapshotRoot is the part of a snapshot that keeps blobs alive.
type snapshotRoot struct {
	snapshot, tree format.ID
}

// snapshotSurvey describes the snapshot files.
type snapshotSurvey struct {
	files      listing
	roots      []snapshotRoot
	unreadable []format.ID
}

func (s *Reader) surveySnapshots(ctx context.Context) (snapshotSurvey, error) {
	files, err := s.ListSnapshots(ctx)
	if err != nil {
		return snapshotSurvey{}, err
	}
	var roots []snapshotRoot
	unreadable, err := s.eachSnapshot(ctx, files, func(snapshot Stored) {
		roots = append(roots, snapshotRoot{snapshot: snapshot.ID, tree: snapshot.Tree})
	})
	return snapshotSurvey{files: files, roots: roots, unreadable: unreadable}, err
}
