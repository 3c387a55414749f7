package repo

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	// Each segment outweighs the next by this factor, so a lookup visits few and a small addition rewrites little.
	segmentRatio = 3

	parallelLoads     = backend.ParallelLoads
	parallelLoadBytes = 8 << 20
)

// index mirrors the storage's index files in segments. It is safe for concurrent use.
type index struct {
	store  backend.Backend
	cache  cache
	health *health

	turn       turn               // for changes
	unreadable listing            // index files that are left out
	retired    map[format.ID]bool // index files that we are deleting ourselves

	mu      sync.Mutex
	current *view
}

// loadIndex opens the cached segments. A kill during a merge leaves overlapping ones, of which it keeps the largest.
func loadIndex(store backend.Backend, local cache, health *health) *index {
	var segments []*segment
	for _, name := range local.names(segmentDir) {
		s, err := openSegment(local, path.Join(segmentDir, name))
		if err != nil {
			health.distrust()
			local.remove(path.Join(segmentDir, name))
			continue
		}
		segments = append(segments, s)
	}
	slices.SortFunc(segments, func(a, b *segment) int { return cmp.Compare(b.weight(), a.weight()) })
	covered := listing{}
	segments = slices.DeleteFunc(segments, func(s *segment) bool {
		if slices.ContainsFunc(s.files, func(file fileRow) bool { return covered.has(file.id) }) {
			s.close()
			return true
		}
		for _, file := range s.files {
			covered[file.id] = file.size
		}
		return false
	})
	return &index{
		store: store, cache: local, health: health, turn: newTurn(),
		unreadable: listing{}, retired: map[format.ID]bool{}, current: newView(segments),
	}
}

// acquire returns the current view. The caller must release it.
func (x *index) acquire() *view {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.current.users.Add(1)
	return x.current
}

func (x *index) swap(segments []*segment) {
	x.mu.Lock()
	old := x.current
	x.current = newView(segments)
	x.mu.Unlock()
	old.release()
}

func (x *index) close() { x.swap(nil) }

// publish makes segments the current view, and removes all others from the cache.
func (x *index) publish(segments []*segment) {
	x.swap(segments)
	for _, name := range x.cache.names(segmentDir) {
		name = path.Join(segmentDir, name)
		if !slices.ContainsFunc(segments, func(s *segment) bool { return s.name == name }) {
			x.cache.remove(name)
		}
	}
}

// refresh brings the index in line with the storage. It takes one request if nothing has changed.
func (x *index) refresh(ctx context.Context, codec *format.Codec) error {
	if err := x.turn.take(ctx); err != nil {
		return err
	}
	defer x.turn.end()
	err := x.synchronize(ctx, codec, false)
	if errors.Is(err, errCacheDamaged) {
		return x.synchronize(ctx, codec, true)
	}
	return err
}

// rebuild reads all index files again, unless another session has already replaced the damaged view.
func (x *index) rebuild(ctx context.Context, codec *format.Codec, damaged *view) error {
	if err := x.turn.take(ctx); err != nil {
		return err
	}
	defer x.turn.end()
	if !slices.ContainsFunc(damaged.segments, func(s *segment) bool { return slices.Contains(x.current.segments, s) }) {
		return nil
	}
	return x.synchronize(ctx, codec, true)
}

// listFiles lists the stored index files, of which each run adds some until the next prune. It needs the sizes only of those
// that are to be read.
func (x *index) listFiles(ctx context.Context, readsAll bool) (listing, error) {
	if !readsAll {
		ctx = backend.WithKnownSizes(ctx, x.current.files().sizeOf)
	}
	return list(ctx, x.store, backend.Index)
}

// synchronize publishes only a complete result, because concurrent sessions would take a gap for lost blobs.
func (x *index) synchronize(ctx context.Context, codec *format.Codec, fromScratch bool) error {
	stored, err := x.listFiles(ctx, fromScratch)
	if err != nil {
		return err
	}
	known := x.current.files()
	shrunk := false
	for id := range known {
		if !stored.has(id) {
			shrunk = true
			if !x.retired[id] {
				x.health.alarm()
			}
		}
	}
	maps.DeleteFunc(x.unreadable, func(id format.ID, _ int64) bool { return !stored.has(id) })

	next := draft{cache: x.cache, segments: slices.Clone(x.current.segments)}
	defer next.abandon()
	if fromScratch {
		next.segments = nil
		clear(known)
	} else if shrunk {
		if err := next.retain(stored.has); err != nil {
			return err
		}
	}
	maps.DeleteFunc(stored, func(id format.ID, _ int64) bool { return known.has(id) || x.unreadable.has(id) })
	if len(stored) > 0 || x.current.records == 0 {
		x.health.distrust() // a part of the cache may be missing, and with it the sign of a lost index file
	}
	if err := x.download(ctx, codec, stored, &next); err != nil {
		return err
	}
	if !slices.Equal(next.segments, x.current.segments) {
		x.publish(next.segments)
	}
	if shrunk {
		clear(x.retired)
		packs := x.current.packs()
		x.cache.retain(treeDir, func(id format.ID) bool { return packs[id] != nil })
	}
	return nil
}

func (x *index) download(ctx context.Context, codec *format.Codec, files listing, into *draft) error {
	for ids := files.sorted(); len(ids) > 0; {
		contents, err := loadSome(ctx, x.store, backend.Index, ids, files)
		if err != nil {
			return err
		}
		for i, content := range contents {
			file := fileRow{id: ids[i], size: files[ids[i]]}
			decoded, err := codec.DecodeIndex(content)
			if err != nil {
				x.unreadable[file.id] = file.size
				x.health.alarm()
				continue
			}
			if err := into.add(file, decoded); err != nil {
				return err
			}
		}
		ids = ids[len(contents):]
	}
	return nil
}

// loadSome loads the first few of ids concurrently. The content of a damaged or missing file is nil.
func loadSome(ctx context.Context, store backend.Backend, kind backend.Kind, ids []format.ID, sizes listing) ([][]byte, error) {
	count := 0
	for bytes := int64(0); count < len(ids) && bytes < parallelLoadBytes; count++ {
		bytes += min(max(sizes[ids[count]], 0), parallelLoadBytes)
	}
	contents := make([][]byte, count)
	loads, ctx := errgroup.WithContext(ctx)
	loads.SetLimit(parallelLoads)
	for i, id := range ids[:count] {
		loads.Go(func() (err error) {
			contents[i], err = loadFile(ctx, store, handle(kind, id), sizes[id])
			if isDamage(err) {
				return nil
			}
			return err
		})
	}
	return contents, loads.Wait()
}

// save stores an index file for packs and adds it to the current view.
func (x *index) save(ctx context.Context, codec *format.Codec, store backend.Backend, packs []format.Pack) error {
	decoded := format.Index{Packs: packs}
	content, err := codec.EncodeIndex(decoded)
	if err != nil {
		return err
	}
	id, err := saveFile(ctx, store, backend.Index, content)
	if err != nil {
		return err
	}
	file := fileRow{id: id, size: int64(len(content))}
	if err := x.turn.take(ctx); err != nil {
		return err
	}
	defer x.turn.end()
	for _, s := range x.current.segments {
		if slices.Contains(s.files, file) {
			return nil // a concurrent refresh was faster
		}
	}
	next := draft{cache: x.cache, segments: slices.Clone(x.current.segments)}
	defer next.abandon()
	err = next.add(file, decoded)
	if errors.Is(err, errCacheDamaged) {
		return x.synchronize(ctx, codec, true)
	}
	if err != nil {
		return err
	}
	x.publish(next.segments)
	return nil
}

// retire announces that we are about to delete an index file, so that its absence raises no alarm.
func (x *index) retire(id format.ID) {
	x.turn.wait()
	defer x.turn.end()
	x.retired[id] = true
}

// unreadableFiles returns the index files that are left out.
func (x *index) unreadableFiles() listing {
	x.turn.wait()
	defer x.turn.end()
	return maps.Clone(x.unreadable)
}

// retryUnreadable makes the next refresh read the files that are left out again.
func (x *index) retryUnreadable() {
	x.turn.wait()
	defer x.turn.end()
	clear(x.unreadable)
}

// draft is a list of segments on its way to becoming a view.
type draft struct {
	cache    cache
	segments []*segment
}

func (d *draft) add(file fileRow, content format.Index) error {
	added, err := segmentOf(file, content)
	if err != nil {
		return err
	}
	first := len(d.segments)
	for weight := added.weight(); first > 0 && d.segments[first-1].weight() < segmentRatio*weight; first-- {
		weight += d.segments[first-1].weight()
	}
	d.segments = append(d.segments, added)
	return d.merge(first, func(format.ID) bool { return true })
}

// retain drops the content of the index files that are not to be kept.
func (d *draft) retain(keep func(format.ID) bool) error {
	first := slices.IndexFunc(d.segments, func(s *segment) bool {
		return slices.ContainsFunc(s.files, func(file fileRow) bool { return !keep(file.id) })
	})
	return d.merge(first, keep)
}

// merge replaces the segments from first on with one.
func (d *draft) merge(first int, keep func(format.ID) bool) error {
	merged, err := mergeSegments(d.cache, d.segments[first:], keep)
	if err != nil {
		return err
	}
	d.dispose(d.segments[first:])
	d.segments = append(d.segments[:first], merged)
	return nil
}

// abandon closes the segments that were not published. Their files stay, so that a later Open can resume from them.
func (d *draft) abandon() {
	for _, s := range d.segments {
		if s.views.Load() == 0 {
			s.close()
		}
	}
}

func (d *draft) dispose(segments []*segment) {
	for _, s := range segments {
		if s.views.Load() == 0 && s.name != "" {
			s.close()
			d.cache.remove(s.name)
		}
	}
}
