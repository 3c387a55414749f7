package repo

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/internal/throttle"
	"btrmesh/vault/format"
)

const (
	maxSharedChange   = 1 << 20 // bytes; a larger change gets packs of its own
	maxWaitingChanges = 64

	// A group grows for up to maxGatherSteps, as long as each step brings another change.
	gatherStep     = 100 * time.Millisecond
	maxGatherSteps = 8
)

// commitGroup lets the small changes of a round share packs, an index file and the checks of a commit. One Writer at a
// time stores all changes that are waiting.
type commitGroup struct {
	leading turn

	mu      sync.Mutex
	waiting []*change
}

// change is the open packs of a Writer.
type change struct {
	packs          []packer
	mayHaveCompany bool
	stored         chan bool // receives the outcome from the Writer that took the change
}

// add reports false if the group is full.
func (g *commitGroup) add(c *change) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.waiting) == maxWaitingChanges {
		return false
	}
	g.waiting = append(g.waiting, c)
	return true
}

// sizeWith returns the number of waiting changes, or zero if own has been taken.
func (g *commitGroup) sizeWith(own *change) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !slices.Contains(g.waiting, own) {
		return 0
	}
	return len(g.waiting)
}

// gather waits while changes keep joining own.
func (g *commitGroup) gather(ctx context.Context, own *change) {
	size := 0
	for range maxGatherSteps {
		before := size
		size = g.sizeWith(own)
		if size == before || sleep(ctx, gatherStep) != nil {
			return
		}
	}
}

// takeAll returns the waiting changes if own is still among them.
func (g *commitGroup) takeAll(own *change) []*change {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !slices.Contains(g.waiting, own) {
		return nil
	}
	taken := g.waiting
	g.waiting = nil
	return taken
}

// await returns when a change that was added is durable. It reports false if another session has failed to store it,
// perhaps only because that was cancelled.
func (g *commitGroup) await(ctx context.Context, s *Reader, own *change) (isStored bool, err error) {
	select {
	case isStored := <-own.stored:
		return isStored, nil
	case <-ctx.Done():
		return false, context.Cause(ctx)
	case g.leading <- struct{}{}:
		defer g.leading.end()
	}
	if own.mayHaveCompany {
		g.gather(ctx, own)
	}
	if changes := g.takeAll(own); len(changes) > 0 {
		err = storeChanges(ctx, s, changes)
		for _, c := range changes {
			c.stored <- err == nil
		}
	}
	return <-own.stored, err
}

func storeChanges(ctx context.Context, s *Reader, changes []*change) error {
	ctx = throttle.WithOnly(ctx, s.repo.options.Limit) // the limit of one session must not delay the others
	u := newUploader(s)
	uploads, uploadCtx := errgroup.WithContext(ctx)
	uploads.SetLimit(parallelUploads)
	for _, pack := range mergeChanges(changes) {
		uploads.Go(func() error {
			stored, err := u.upload(uploadCtx, pack)
			if err != nil {
				return err
			}
			return u.record(uploadCtx, stored)
		})
	}
	if err := uploads.Wait(); err != nil {
		return err
	}
	if err := u.drain(ctx); err != nil {
		return err
	}
	return u.confirm(ctx)
}

// mergeChanges puts each distinct blob of the changes into one of a few new packs.
func mergeChanges(changes []*change) []*outgoingPack {
	var merged []*outgoingPack
	open := map[format.BlobType]*outgoingPack{}
	seen := map[format.Blob]bool{}
	add := func(e format.Entry, sealed []byte) {
		if seen[e.Blob()] {
			return
		}
		seen[e.Blob()] = true
		if open[e.Type] == nil || !open[e.Type].fits(1, e.PackedSize()) {
			open[e.Type] = &outgoingPack{kind: e.Type}
			merged = append(merged, open[e.Type])
		}
		open[e.Type].add(e, sealed)
	}
	for _, c := range changes {
		for _, pack := range c.packs {
			for _, e := range pack.entries {
				add(e, pack.body[e.Offset:e.End()])
			}
		}
	}
	return merged
}

// OnShare makes Commit call notify when it has passed a small change to its round, and from then on only waits for the
// storage. Sessions that start at that point can share their packs. It must precede Commit.
func (w *Writer) OnShare(notify func()) { w.onShare = notify }

// sharedChangeLimit returns the size of the largest change that a session may pass to its round. The round does not
// obey the session's own limits, so the change must be too small to be a burst.
func sharedChangeLimit(limits throttle.Limits) int64 {
	if bytesPerSecond := limits.Lowest(); bytesPerSecond > 0 {
		return min(bytesPerSecond/4, maxSharedChange)
	}
	return maxSharedChange
}

// share stores the saved blobs through the round if they are few. Unless it reports true, the Writer must store them itself.
func (w *Writer) share(ctx context.Context) (isStored bool, err error) {
	if err := w.turn.take(ctx); err != nil {
		return false, err
	}
	defer w.turn.end()
	own := &change{mayHaveCompany: w.onShare != nil && w.repo.rounds.isShared(w.round), stored: make(chan bool, 1)}
	var size int64
	for _, pack := range w.open {
		if pack != nil {
			own.packs = append(own.packs, pack.packer)
			size += pack.size
		}
	}
	if w.uploader.hasBegun || size > sharedChangeLimit(throttle.Of(ctx)) {
		return false, nil
	}
	if !w.round.commits.add(own) {
		return false, nil
	}
	if w.onShare != nil {
		w.onShare()
	}
	if isStored, err := w.round.commits.await(ctx, w.Reader, own); !isStored {
		return false, err
	}
	for _, pack := range own.packs {
		w.unindexed.drop([]format.Pack{{Blobs: pack.entries}})
	}
	clear(w.open[:])
	return true, nil
}
