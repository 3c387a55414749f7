package browse

import (
	"context"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// List returns one page of a directory. For another type of file, it lists that file.
func (b *Browser) List(ctx context.Context, req fileapi.ListFiles) (fileapi.FileList, error) {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return fileapi.FileList{}, err
	}
	if req.Moves && (!req.Deleted || !req.Recursive) {
		return fileapi.FileList{}, problem.Usage("moves needs deleted and recursive.")
	}
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (fileapi.FileList, error) {
		dir, err := h.locateOne(ctx, req.At)
		if err != nil {
			return fileapi.FileList{}, err
		}
		snapshots, at := []*snapshot{dir.snapshot}, new(dir.snapshot.describe())
		if req.Deleted && req.At == "" {
			snapshots, at = h.snapshots, nil
		}
		children := filetree.Range{Dir: h.path, After: shell.UnescapePath(req.After)}
		deleted := deletedQuery{Range: children, limit: limit + 1, findsMoves: req.Moves}
		deleted.Recursive = req.Recursive
		var found []sighting
		switch {
		case req.Deleted && !dir.Entry.IsDir():
			err = problem.Usage("%s is not a directory.", h.subject())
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
			if req.Compare {
				h.markMovedParts(found, parts)
			}
		}
		if at == nil {
			h.needAll()
		}
		list := h.page(found, limit, at)
		if err == nil && req.Compare && dir.Entry.IsDir() {
			err = h.markSince(ctx, list.Entries, found, children)
		}
		return list, err
	})
}

// Find returns one page of the paths that match a pattern in any snapshot.
func (b *Browser) Find(ctx context.Context, req fileapi.FindFiles) (fileapi.FileList, error) {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return fileapi.FileList{}, err
	}
	if req.Pattern == "" {
		return fileapi.FileList{}, problem.Usage("a pattern is required.")
	}
	words, err := parseWords(req.Pattern)
	if err != nil && req.Words {
		return fileapi.FileList{}, err
	}
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (fileapi.FileList, error) {
		if err := h.checkExists(ctx); err != nil {
			return fileapi.FileList{}, h.suggestNamesake(ctx, err, "", func(subject string) hint.Hint {
				return hint.FileFind.For(req.Pattern).With("--in", subject)
			})
		}
		q := SearchQuery{Range: filetree.Range{Dir: h.path, Recursive: true, After: shell.UnescapePath(req.After)}, Limit: limit + 1}
		if req.Words {
			q.Words = words.below(h.share.Path)
		} else {
			q.Pattern = parsePattern(req.Pattern)
		}
		found, err := h.search(ctx, h.snapshots, q)
		if err == nil {
			found, err = h.withParts(ctx, found, h.partsOverTime(h.snapshots, nesting.Options{}), q)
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
func (h *history) page(found []sighting, limit int, at *fileapi.FileSnapshot) fileapi.FileList {
	list := fileapi.FileList{
		Share: shell.EscapePath(h.share.Name), Path: shell.EscapePath(h.path), LiveDir: shell.EscapePath(h.share.Dir),
		At: at, Entries: []fileapi.FileEntry{},
	}
	for _, s := range found[:min(len(found), limit)] {
		list.Entries = append(list.Entries, s.describe())
	}
	if len(found) > limit {
		list.Next = list.Entries[limit-1].Path
	}
	return list
}
