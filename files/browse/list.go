package browse

import (
	"context"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

// List returns one page of a directory. For another type of file, it lists that file.
func (b *Browser) List(ctx context.Context, req control.ListFiles) (control.FileList, error) {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return control.FileList{}, err
	}
	if req.Moves && (!req.Deleted || !req.Recursive) {
		return control.FileList{}, control.Usage("moves needs deleted and recursive.")
	}
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (control.FileList, error) {
		dir, err := h.locateOne(ctx, req.At)
		if err != nil {
			return control.FileList{}, err
		}
		snapshots, at := []*snapshot{dir.snapshot}, new(dir.snapshot.describe())
		if req.Deleted && req.At == "" {
			snapshots, at = h.snapshots, nil
		}
		children := filetree.Range{Dir: h.path, After: control.UnescapePath(req.After)}
		deleted := deletedQuery{Range: children, limit: limit + 1, findsMoves: req.Moves}
		deleted.Recursive = req.Recursive
		var found []sighting
		switch {
		case req.Deleted && !dir.Entry.IsDir():
			err = control.Usage("%s is not a directory.", h.subject())
		case req.Deleted && req.Recursive:
			found, err = h.deletedBelow(ctx, snapshots, at == nil, deleted)
		case req.Deleted:
			found, err = h.deleted(ctx, snapshots, deleted)
		case dir.Entry.IsDir():
			found, err = h.search(ctx, snapshots, SearchQuery{Range: children, Limit: limit + 1})
		default:
			found = []sighting{dir}
		}
		if err == nil && dir.Entry.IsDir() && (!req.Deleted || !req.Recursive) {
			parts := h.parts(snapshots, false, nesting.Options{Newest: isLatest(req.At) && !req.Deleted, AcceptDamage: true})
			if req.Deleted {
				parts = slices.DeleteFunc(parts, func(p *part) bool { return h.isPresent(p.Path) })
			}
			found, err = h.withParts(ctx, found, parts, SearchQuery{Range: children})
		}
		if at == nil {
			h.needAll()
		}
		list := h.page(found, limit, at)
		if err == nil && req.Compare && dir.Entry.IsDir() {
			h.markSince(ctx, list.Entries, found, children)
		}
		return list, err
	})
}

// Find returns one page of the paths that match a pattern in any snapshot.
func (b *Browser) Find(ctx context.Context, req control.FindFiles) (control.FileList, error) {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return control.FileList{}, err
	}
	if req.Pattern == "" {
		return control.FileList{}, control.Usage("a pattern is required.")
	}
	words, err := parseWords(req.Pattern)
	if err != nil && req.Words {
		return control.FileList{}, err
	}
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (control.FileList, error) {
		if err := h.checkExists(ctx); err != nil {
			return control.FileList{}, h.suggestNamesake(ctx, err, "", func(subject string) string {
				return shell.Command("sudo btrmesh file find %s %s", subject, req.Pattern)
			})
		}
		q := SearchQuery{Range: filetree.Range{Dir: h.path, Recursive: true, After: control.UnescapePath(req.After)}, Limit: limit + 1}
		if req.Words {
			q.Words = words.below(h.share.Path)
		} else {
			q.Pattern = control.UnescapePath(req.Pattern)
		}
		found, err := h.search(ctx, h.snapshots, q)
		if err == nil {
			found, err = h.withParts(ctx, found, h.parts(h.snapshots, true, nesting.Options{}), q)
		}
		h.needAll()
		list := h.page(found, limit, nil)
		if err == nil && len(found) == 0 && req.After == "" {
			list.Namesake = h.inNamesake(ctx, "")
		}
		return list, err
	})
}

// page describes the first limit sightings.
func (h *history) page(found []sighting, limit int, at *control.FileSnapshot) control.FileList {
	list := control.FileList{
		Share: control.EscapePath(h.share.Name), Path: control.EscapePath(h.path), LiveDir: control.EscapePath(h.share.Dir),
		At: at, Entries: []control.FileEntry{},
	}
	for _, s := range found[:min(len(found), limit)] {
		list.Entries = append(list.Entries, s.describe())
	}
	if len(found) > limit {
		list.Next = list.Entries[limit-1].Path
	}
	return list
}
