package repo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	indexFileBlobs  = 20_000 // a rewritten index file ends with the pack that reaches this
	smallIndexBlobs = indexFileBlobs / 2
)

// editor deletes files and rewrites the index, under the exclusive lock.
type editor struct {
	session     *Reader
	store       backend.Backend // may spend the reserve
	freedBytes  int64           // of deleted packs, less the new ones
	copiedBytes int64
}

func newEditor(s *Reader) *editor { return &editor{session: s, store: spendingReserve{s.repo.store}} }

func (e *editor) remove(ctx context.Context, kind backend.Kind, id format.ID) error {
	r := e.session.repo
	if err := r.locker.confirmIfDue(ctx, e.session.round.lease); err != nil {
		return err
	}
	if kind == backend.Index {
		r.index.retire(id)
	}
	return removeFile(ctx, r.store, handle(kind, id))
}

func (e *editor) confirmLock(ctx context.Context) error {
	return e.session.repo.locker.confirm(ctx, e.session.round.lease)
}

func (e *editor) saveIndex(ctx context.Context, packs []format.Pack) error {
	if len(packs) == 0 {
		return nil
	}
	return e.session.repo.index.save(ctx, e.session.codec, e.store, packs)
}

// dropPacks takes packs out of the index and then deletes them. If there is room, it also merges small index files.
func (e *editor) dropPacks(ctx context.Context, packs []packUsage) error {
	drop := listing{}
	for _, pack := range packs {
		drop[pack.id] = pack.size
	}
	if err := e.removeUnindexed(ctx, drop); err != nil {
		return err
	}
	for tidy := true; ; tidy = false {
		before := len(drop)
		rewriteErr := e.rewriteIndex(ctx, drop, tidy)
		if rewriteErr != nil && !errors.Is(rewriteErr, backend.ErrFull) {
			return rewriteErr
		}
		if err := e.removeUnindexed(ctx, drop); err != nil {
			return err
		}
		switch {
		case len(drop) == 0:
			return nil
		case rewriteErr == nil:
			return errors.New("the storage still lists an index file that was deleted")
		case !tidy && len(drop) == before:
			return rewriteErr
		}
	}
}

// removeUnindexed deletes those of packs that no stored index file lists, and takes them out of packs.
func (e *editor) removeUnindexed(ctx context.Context, packs listing) error {
	x := e.session.repo.index
	if err := x.refresh(ctx, e.session.codec); err != nil {
		return err
	}
	v := x.acquire()
	defer v.release()
	indexed := v.packs()
	ids := slices.DeleteFunc(packs.sorted(), func(id format.ID) bool { return indexed[id] != nil })
	if len(ids) == 0 {
		return nil
	}
	if files := x.unreadableFiles(); len(files) > 0 {
		return fmt.Errorf("%w: the index file %s is unreadable", ErrDamaged, files.sorted()[0].Short())
	}
	if err := e.confirmLock(ctx); err != nil {
		return err
	}
	for _, id := range ids {
		if err := e.remove(ctx, backend.Pack, id); err != nil {
			return err
		}
		e.freedBytes += packs[id]
		delete(packs, id)
	}
	return nil
}

// indexFile describes a stored index file.
type indexFile struct {
	fileRow
	packs []format.ID
	blobs int
}

func describeIndexFiles(v *view) []indexFile {
	var files []indexFile
	for _, s := range v.segments {
		first := len(files)
		for _, row := range s.files {
			files = append(files, indexFile{fileRow: row})
		}
		for _, pack := range s.packs {
			file := &files[first+int(pack.file)]
			file.packs = append(file.packs, pack.id)
			file.blobs += int(pack.blobs)
		}
	}
	return files
}

func countListings(files []indexFile) map[format.ID]int {
	listings := map[format.ID]int{}
	for _, file := range files {
		for _, pack := range file.packs {
			listings[pack]++
		}
	}
	return listings
}

// planRewrite selects the index files to delete and to rewrite, so that none lists a dropped pack.
// With tidy it also selects small files, and those that an interrupted rewrite has left overlapping.
func planRewrite(files []indexFile, drop listing, tidy bool) (remove []format.ID, rewrite listing) {
	rewrite = listing{}
	small := listing{}
	listings := countListings(files)
	for _, file := range files {
		keepsPack := slices.ContainsFunc(file.packs, func(id format.ID) bool { return !drop.has(id) })
		overlaps := slices.ContainsFunc(file.packs, func(id format.ID) bool { return listings[id] > 1 })
		switch {
		case !keepsPack:
			remove = append(remove, file.id)
		case slices.ContainsFunc(file.packs, drop.has), tidy && overlaps:
			rewrite[file.id] = file.size
		case tidy && file.blobs < smallIndexBlobs:
			small[file.id] = file.size
		}
	}
	if len(small)+len(rewrite) > 1 {
		maps.Copy(rewrite, small)
	}
	return remove, rewrite
}

// rewriteIndex replaces the index files that list a dropped pack. Without tidy it replaces them one by one, which
// needs the least space.
func (e *editor) rewriteIndex(ctx context.Context, drop listing, tidy bool) error {
	v := e.session.repo.index.acquire()
	remove, rewrite := planRewrite(describeIndexFiles(v), drop, tidy)
	v.release()
	out := indexBuilder{editor: e, replaced: remove}
	if err := out.flush(ctx); err != nil {
		return err
	}
	type packListing struct {
		id   format.ID
		size int64
	}
	written := map[packListing]bool{}
	err := e.eachIndexFile(ctx, rewrite, func(id format.ID, content format.Index) error {
		for _, pack := range content.Packs {
			key := packListing{id: pack.ID, size: pack.Size()}
			if drop.has(pack.ID) || written[key] {
				continue
			}
			written[key] = true
			if err := out.add(ctx, pack); err != nil {
				return err
			}
		}
		out.replaced = append(out.replaced, id)
		if tidy {
			return nil
		}
		return out.flush(ctx)
	})
	if err != nil {
		return err
	}
	return out.flush(ctx)
}

// eachIndexFile reads index files from the storage, so that a fault of the cache cannot spread to it.
func (e *editor) eachIndexFile(ctx context.Context, files listing, visit func(format.ID, format.Index) error) error {
	for ids := files.sorted(); len(ids) > 0; {
		contents, err := loadSome(ctx, e.store, backend.Index, ids, files)
		if err != nil {
			return err
		}
		for i, content := range contents {
			decoded, err := e.session.codec.DecodeIndex(content)
			if err != nil {
				e.session.repo.health.alarm(ids[i])
				return fmt.Errorf("%w: the index file %s is unreadable", ErrDamaged, ids[i].Short())
			}
			if err := visit(ids[i], decoded); err != nil {
				return err
			}
		}
		ids = ids[len(contents):]
	}
	return nil
}

// indexBuilder writes index files, and deletes an old file only after all of its packs are in stored ones.
type indexBuilder struct {
	editor   *editor
	packs    []format.Pack
	blobs    int
	replaced []format.ID // old files whose packs have all been added
}

func (b *indexBuilder) add(ctx context.Context, pack format.Pack) error {
	b.packs = append(b.packs, pack)
	b.blobs += len(pack.Blobs)
	if b.blobs < indexFileBlobs {
		return nil
	}
	return b.flush(ctx)
}

func (b *indexBuilder) flush(ctx context.Context) error {
	if len(b.packs) == 0 && len(b.replaced) == 0 {
		return nil
	}
	if err := b.editor.confirmLock(ctx); err != nil {
		return err
	}
	if err := b.editor.saveIndex(ctx, b.packs); err != nil {
		return err
	}
	for _, id := range b.replaced {
		if err := b.editor.remove(ctx, backend.Index, id); err != nil {
			return err
		}
	}
	*b = indexBuilder{editor: b.editor}
	return nil
}
