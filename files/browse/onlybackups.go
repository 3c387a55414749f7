package browse

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// Removal describes a deletion in a replica.
type Removal struct {
	Replica   string   // its address
	Snapshots []string // their names
	// Batches means that the deleted files from before the oldest remaining snapshot go too.
	Batches bool
}

// movedFile identifies a file that has moved to another subvolume, which keeps its name and time but not its inode.
type movedFile struct {
	name string
	look fileLook
}

func movedFileOf(s sighting) movedFile { return movedFile{path.Base(s.Entry.Path), lookOf(s.Match)} }

// OnlyBackups returns the live files of some shares whose only backup a removal deletes, because they have moved there from the
// share of the replica. They are written as SHARE/PATH.
func (b *Browser) OnlyBackups(ctx context.Context, removal Removal, shares []string) (paths []string, _ error) {
	lost, err := withHistory(ctx, b, removal.Replica, "", func(h *history) (map[movedFile]bool, error) { return h.lostBy(ctx, removal) })
	if err != nil || len(lost) == 0 {
		return nil, err
	}
	for _, share := range shares {
		found, err := withHistory(ctx, b, share, "", func(h *history) ([]string, error) { return h.uncopiedAmong(ctx, lost) })
		if err != nil {
			return nil, err
		}
		paths = append(paths, found...)
	}
	return paths, nil
}

// lostBy returns the files that the share has lost, and that only the snapshots of a removal have.
func (h *history) lostBy(ctx context.Context, removal Removal) (map[movedFile]bool, error) {
	isNamed := func(s *snapshot) bool { return !s.isBatch && slices.Contains(removal.Snapshots, s.name) }
	newestNamed := slices.IndexFunc(h.snapshots, isNamed)
	goes := func(s *snapshot) bool { return isNamed(s) || (s.isBatch && removal.Batches && s.age > newestNamed) }
	going := seq.Filter(h.snapshots, goes)
	if len(going) == 0 {
		return nil, nil
	}
	staying := seq.Filter(h.snapshots, func(s *snapshot) bool { return !goes(s) })
	scope := h.scopeOf(ctx, Missing, h.snapshots[0], going...)
	all := filetree.Range{Dir: ".", Recursive: true}
	before, after := h.cursorIn(scope, all, going...), h.cursorIn(scope, all, staying...)
	lost := map[movedFile]bool{}
	for len(lost) < maxMovedPaths {
		gone, kept, err := nextPair(ctx, before, after)
		if gone == nil && kept == nil {
			return lost, err
		}
		if kept == nil && gone.Entry.IsRegular() {
			lost[movedFileOf(*gone)] = true
		}
	}
	return lost, nil
}

// uncopiedAmong returns the live files that are among some, and that no place has under their present paths.
func (h *history) uncopiedAmong(ctx context.Context, files map[movedFile]bool) (paths []string, _ error) {
	if h.share.Dir == "" {
		return nil, nil
	}
	var copies []*snapshot
	scope := everything()
	isCopied := func(s *snapshot) bool {
		return !s.isBatch && slices.ContainsFunc(s.holders, func(at *holder) bool { return !at.Takes })
	}
	newestCopied := slices.IndexFunc(h.snapshots, isCopied)
	if newestCopied >= 0 {
		copies = []*snapshot{h.snapshots[newestCopied]}
	}
	live := h.present()
	if len(copies) > 0 {
		scope = h.scopeOf(ctx, Changed, live, copies...)
	}
	all := filetree.Range{Dir: ".", Recursive: true}
	present, copied := h.cursorIn(scope, all, live), h.cursorIn(scope, all, copies...)
	copied.exhausted = copied.exhausted || len(copies) == 0
	for {
		now, then, err := nextPair(ctx, present, copied)
		if now == nil && then == nil {
			return paths, err
		}
		if now != nil && then == nil && files[movedFileOf(*now)] {
			paths = append(paths, shell.EscapePath(path.Join(h.share.Name, now.Entry.Path)))
		}
	}
}
