package browse

import (
	"cmp"
	"context"
	"crypto/sha256"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// Diff returns one page of the changes between two snapshots.
func (b *Browser) Diff(ctx context.Context, req fileapi.DiffSnapshots) (fileapi.SnapshotDiff, error) {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return fileapi.SnapshotDiff{}, err
	}
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (diff fileapi.SnapshotDiff, _ error) {
		from, to, err := h.chooseEnds(ctx, req)
		if err != nil {
			return diff, err
		}
		diff.Share, diff.From = shell.EscapePath(h.share.Name), from.describe()
		diff.Path = shell.EscapePath(h.path)
		if !to.isLive() {
			diff.To = new(to.describe())
		}
		preferCommonHolder(from, to)
		below := filetree.Range{Dir: h.path, Recursive: true, After: shell.UnescapePath(req.After)}
		ofParts, err := h.changedParts(ctx, below, from, to)
		if err != nil {
			return diff, err
		}
		diff.Changes, err = h.changes(ctx, below, from, to, limit+1)
		diff.Changes = append(diff.Changes, ofParts...)
		slices.SortStableFunc(diff.Changes, func(a, b fileapi.FileChange) int {
			return filetree.Compare(shell.UnescapePath(a.Path), shell.UnescapePath(b.Path))
		})
		if len(diff.Changes) > limit {
			diff.Changes, diff.Next = diff.Changes[:limit], diff.Changes[limit-1].Path
		}
		return diff, err
	})
}

// changedParts returns the nested subvolumes that the live share has lost, each standing for its content. It notes that
// the others are not compared.
func (h *history) changedParts(ctx context.Context, r filetree.Range, from, to *snapshot) ([]fileapi.FileChange, error) {
	var gone []*part
	for _, p := range h.parts(slices.DeleteFunc([]*snapshot{from, to}, (*snapshot).isLive), true, nesting.Options{}) {
		switch {
		case p.State == nesting.Excluded:
		case to.isLive() && !h.isPresent(p.Path):
			gone = append(gone, p)
		default:
			h.noteSeparate(ctx, p.Path)
		}
	}
	roots, err := h.withParts(ctx, nil, gone, SearchQuery{Range: filetree.Range{Dir: r.Dir, After: r.After}})
	if err != nil {
		return nil, err
	}
	var changes []fileapi.FileChange
	for _, root := range roots {
		changes = append(changes, fileapi.FileChange{Change: fileapi.FileDeleted, File: describeFile(root.Entry)})
	}
	return changes, nil
}

func (h *history) noteSeparate(ctx context.Context, part string) {
	h.noteOmission(ctx, phrase.Sprintf("compare the nested subvolume %s separately", shell.EscapePath(path.Join(h.share.Name, part))))
}

// partFinder returns a function that names the nested subvolume of s at or above a path, or returns "".
func (h *history) partFinder(s *snapshot) func(name string) string {
	isPart := map[string]bool{}
	if !s.isLive() {
		for _, p := range h.parts([]*snapshot{s}, true, nesting.Options{}) {
			isPart[p.Path] = !p.Tentative
		}
	}
	return func(name string) string {
		for _, dir := range append(nesting.Parents(name), name) {
			if _, isKnown := isPart[dir]; !isKnown && s.isLive() {
				isPart[dir] = !nesting.Contains(dir, h.path) && h.hasSubvolumeAt(dir)
			}
			if isPart[dir] {
				return dir
			}
		}
		return ""
	}
}

// chooseEnds returns the snapshots to compare. At least one has the requested directory.
func (h *history) chooseEnds(ctx context.Context, req fileapi.DiffSnapshots) (from, to *snapshot, err error) {
	if from, err = h.chooseWhole(req.From); err != nil {
		return nil, nil, err
	}
	h.needChoice(cmp.Or(req.From, "latest"), from)
	if req.To == "" {
		to = h.present()
	} else if to, err = h.chooseWhole(req.To); err != nil {
		return nil, nil, err
	}
	if !to.isLive() {
		h.needChoice(cmp.Or(req.To, "latest"), to)
	}
	found := h.stat(ctx, StatQuery{Path: h.path}, func(_ *holder, s *snapshot) bool { return s == from || s == to })
	switch {
	case len(found) == 0:
		return nil, nil, h.notFound()
	case !slices.ContainsFunc(found, func(s sighting) bool { return s.Entry.IsDir() }):
		return nil, nil, problem.Usage("%s is not a directory.", h.subject())
	}
	return from, to, nil
}

// preferCommonHolder makes searches read both snapshots in one pool, where stamps are comparable.
func preferCommonHolder(a, b *snapshot) {
	if i := slices.IndexFunc(a.holders, func(at *holder) bool { return at.hasAll(a) && at.hasAll(b) }); i >= 0 {
		common := a.holders[i]
		for _, s := range []*snapshot{a, b} {
			j := slices.Index(s.holders, common)
			s.holders[0], s.holders[j] = common, s.holders[0]
		}
	}
}

func (h *history) changes(ctx context.Context, r filetree.Range, from, to *snapshot, limit int) ([]fileapi.FileChange, error) {
	scope := h.scopeOf(ctx, Changed, to, from)
	inFrom := h.cursorIn(scope, r, from)
	inTo := h.cursorIn(scope, r, to)
	partBefore := h.partFinder(from)
	partAfter := h.partFinder(to)
	changes := []fileapi.FileChange{}
	add := func(kind fileapi.FileChangeKind, s *sighting) {
		changes = append(changes, fileapi.FileChange{Change: kind, File: describeFile(s.Entry)})
	}
	// A folder that is a subvolume on the other side is one change, which stands for its content.
	addUnpaired := func(kind fileapi.FileChangeKind, s *sighting, part string) {
		switch part {
		case "":
			add(kind, s)
		case s.Entry.Path:
			add(fileapi.FileModified, s)
			h.noteSeparate(ctx, part)
		}
	}
	for len(changes) < limit {
		switch before, after, err := nextPair(ctx, inFrom, inTo); {
		case before == nil && after == nil:
			return changes, err
		case before == nil && !h.provesAbsence(ctx, from, to, after.Entry.Path):
		case after == nil && !h.provesAbsence(ctx, to, from, before.Entry.Path):
		case before == nil:
			addUnpaired(fileapi.FileAdded, after, partBefore(after.Entry.Path))
		case after == nil:
			addUnpaired(fileapi.FileDeleted, before, partAfter(before.Entry.Path))
		default:
			modified, err := h.differ(ctx, *before, *after)
			if err != nil {
				return nil, err
			}
			if modified {
				add(fileapi.FileModified, after)
			}
		}
	}
	return changes, nil
}

// differ compares two states of a path. It reads them only if their inodes leave doubt.
func (h *history) differ(ctx context.Context, older, newer sighting) (bool, error) {
	if older.snapshot.age < newer.snapshot.age {
		older, newer = newer, older
	}
	a, b := older.Entry, newer.Entry
	if a.IsDir() {
		a.Modified = b.Modified // it only reflects changes that are listed themselves
	}
	// The time of a change says nothing if a clock jumped between the snapshots.
	sameEra := newer.snapshot.isLive() || older.snapshot.record.Provenance.Era == newer.snapshot.record.Provenance.Era
	timesAgree := sameEra && !older.snapshot.taken.After(newer.snapshot.taken)
	untouchedSince := older.holder != newer.holder && timesAgree && b.Stamp.Changed.UTC().Before(older.snapshot.taken)
	switch {
	case a.Metadata != b.Metadata:
		return true, nil
	case a.Size == 0, older.inode() == newer.inode(), untouchedSince:
		return false, nil
	}
	before, err := h.digestOf(ctx, older)
	if err != nil {
		return false, err
	}
	after, err := h.digestOf(ctx, newer)
	return before != after, err
}

// digestOf hashes the first readable copy of a file.
func (h *history) digestOf(ctx context.Context, file sighting) (sum [sha256.Size]byte, err error) {
	for _, reader := range file.snapshot.holders {
		wanted := func(at *holder, s *snapshot) bool { return at == reader && s == file.snapshot }
		if found := h.stat(ctx, StatQuery{Path: file.Entry.Path, Digest: true}, wanted); len(found) > 0 {
			return found[0].Digest, nil
		}
	}
	return sum, fail.NoReadableCopy(shell.EscapePath(file.Entry.Path), nil)
}
