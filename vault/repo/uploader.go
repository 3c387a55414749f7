package repo

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"btrmesh/vault/format"
)

// A kill wastes the packs that no index file lists yet. The limit leaves room for uploads while two packs are being indexed.
const (
	parallelUploads   = 3
	maxUnindexedBytes = 4 * packSize

	// An index file is due when the uploaded packs reach either amount.
	indexAfterBytes = 20 << 20
	indexAfterBlobs = 2 * maxPackBlobs

	readBackBlobs = 3
)

// uploader stores the packs of a Writer in the background and indexes them. A failure ends the session.
type uploader struct {
	session  *Reader
	queue    chan *outgoingPack
	sent     []*outgoingPack // uploads that may be running; guarded by the Writer's turn
	hasBegun bool            // a pack has been sent; guarded likewise

	window     *semaphore.Weighted // of maxUnindexedBytes
	deliveries deliveries

	turn     turn          // for the fields below
	uploaded []format.Pack // not indexed yet
	samples  []location    // blobs to read back, each from another pack
	sampled  int           // packs that samples was drawn from
}

func newUploader(s *Reader) *uploader {
	return &uploader{
		session: s, queue: make(chan *outgoingPack), window: semaphore.NewWeighted(maxUnindexedBytes), turn: newTurn(),
	}
}

// windowShare returns how much of the window a pack takes. A pack with one huge blob must fit too.
func windowShare(entries []format.Entry) int64 {
	return min(format.Pack{Blobs: entries}.Size(), packSize)
}

// run serves uploads while work runs. If work fails, it abandons the running uploads and indexes the finished ones.
func (u *uploader) run(ctx context.Context, work func() error) error {
	uploadCtx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	stop := func() {
		cancel()
		workers.Wait()
	}
	defer stop()
	for range parallelUploads {
		workers.Go(func() { u.serve(uploadCtx) })
	}
	err := work()
	stop()
	if len(u.uploaded) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
		defer cancel()
		_ = u.index(ctx) // this only saves the next run some uploads
	}
	return err
}

// serve uploads one pack after another, and does not wait for their index files.
func (u *uploader) serve(ctx context.Context) {
	var recording sync.WaitGroup
	defer recording.Wait()
	for {
		select {
		case pack := <-u.queue:
			stored, err := u.upload(ctx, pack)
			u.session.repo.transit.leave(&pack.packer)
			pack.loan.Return()
			if err != nil {
				u.finish(ctx, pack, err)
				continue
			}
			recording.Go(func() { u.finish(ctx, pack, u.record(ctx, stored)) })
		case <-ctx.Done():
			return
		}
	}
}

func (u *uploader) finish(ctx context.Context, pack *outgoingPack, err error) {
	if err != nil && ctx.Err() == nil {
		u.session.fail(err)
	}
	close(pack.uploaded)
}

func (u *uploader) newPack(ctx context.Context, kind format.BlobType) *outgoingPack {
	return &outgoingPack{packer: u.session.repo.newPacker(ctx, kind), uploaded: make(chan struct{})}
}

func (u *uploader) send(ctx context.Context, pack *outgoingPack) error {
	if pack.isLean {
		if err := u.awaitLean(ctx); err != nil {
			return err
		}
	}
	transit := u.session.repo.transit
	if pack.needsTransit() {
		if err := offer(ctx, u, transit, struct{}{}); err != nil {
			return err
		}
	}
	if err := offer(ctx, u, u.queue, pack); err != nil {
		transit.leave(&pack.packer)
		return err
	}
	u.hasBegun = true
	u.sent = append(slices.DeleteFunc(u.sent, (*outgoingPack).hasEnded), pack)
	return nil
}

// awaitLean waits for the upload of the previous lean pack. No loan covers those, so they go one at a time.
func (u *uploader) awaitLean(ctx context.Context) error {
	for _, pack := range u.sent {
		if !pack.isLean {
			continue
		}
		select {
		case <-pack.uploaded:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// offer sends a value, unless ctx or the session of u ends first.
func offer[T any](ctx context.Context, u *uploader, to chan<- T, value T) error {
	select {
	case to <- value:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-u.session.done:
		return u.stopped()
	}
}

func (p *outgoingPack) hasEnded() bool {
	select {
	case <-p.uploaded:
		return true
	default:
		return false
	}
}

// stopped returns the reason if the session has ended, in which case an upload may have been abandoned.
func (u *uploader) stopped() error {
	if err := u.session.failure(); err != nil {
		return err
	}
	select {
	case <-u.session.done:
		return context.Canceled
	default:
		return nil
	}
}

// upload stores a pack, which the caller must pass to record. If either fails, the caller must end ctx.
func (u *uploader) upload(ctx context.Context, p *outgoingPack) (format.Pack, error) {
	if err := u.window.Acquire(ctx, windowShare(p.entries)); err != nil {
		return format.Pack{}, context.Cause(ctx)
	}
	observed, end := u.deliveries.follow(ctx, &p.packer)
	pack, _, err := u.session.repo.savePack(observed, &p.packer)
	end(err == nil)
	if err != nil {
		return format.Pack{}, err
	}
	releaseBody(u.session.unindexed.stored(p, pack.ID))
	return pack, nil
}

// record notes an uploaded pack. The reserve grows after each index file, and does not delay the next one.
func (u *uploader) record(ctx context.Context, pack format.Pack) error {
	if wasDue, err := u.indexIfDue(ctx, pack); !wasDue || err != nil {
		return err
	}
	return u.session.repo.growReserve(ctx)
}

func (u *uploader) indexIfDue(ctx context.Context, pack format.Pack) (wasDue bool, err error) {
	u.turn.wait()
	defer u.turn.end()
	u.uploaded = append(u.uploaded, pack)
	u.sample(pack)
	var bytes int64
	var blobs int
	for _, pack := range u.uploaded {
		bytes += pack.Size()
		blobs += len(pack.Blobs)
	}
	if bytes < indexAfterBytes && blobs < indexAfterBlobs {
		return false, nil
	}
	return true, u.index(ctx)
}

// sample gives each pack the same chance of being read back.
func (u *uploader) sample(pack format.Pack) {
	where := location{Entry: pack.Blobs[rand.N(len(pack.Blobs))], pack: pack.ID}
	u.sampled++
	if len(u.samples) < readBackBlobs {
		u.samples = append(u.samples, where)
	} else if i := rand.N(u.sampled); i < readBackBlobs {
		u.samples[i] = where
	}
}

// index writes an index file for the uploaded packs. Without the lock, another program may have pruned them.
func (u *uploader) index(ctx context.Context) error {
	r := u.session.repo
	if err := r.locker.confirm(ctx, u.session.round.lease); err != nil {
		return err
	}
	if err := r.index.save(ctx, u.session.codec, r.store, u.uploaded); err != nil {
		return err
	}
	u.session.unindexed.drop(u.uploaded)
	for _, pack := range u.uploaded {
		u.window.Release(windowShare(pack.Blobs))
	}
	u.uploaded = nil
	return nil
}

// drain waits for the uploads and indexes them.
func (u *uploader) drain(ctx context.Context) error {
	for _, pack := range u.sent {
		select {
		case <-pack.uploaded:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if len(u.sent) > 0 {
		if err := u.stopped(); err != nil {
			return err
		}
	}
	u.sent = nil
	if err := u.turn.take(ctx); err != nil {
		return err
	}
	defer u.turn.end()
	if len(u.uploaded) == 0 {
		return nil
	}
	return u.index(ctx)
}

// confirm authenticates some blobs that were uploaded since its last call, and checks that the lock still protects them.
func (u *uploader) confirm(ctx context.Context) error {
	if err := u.turn.take(ctx); err != nil {
		return err
	}
	samples := u.samples
	u.samples = nil
	u.sampled = 0
	u.turn.end()
	var checks errgroup.Group
	for _, where := range samples {
		checks.Go(func() error { return u.readBack(ctx, where) })
	}
	lockErr := u.session.repo.locker.confirm(ctx, u.session.round.lease)
	return cmp.Or(lockErr, checks.Wait())
}

func (u *uploader) readBack(ctx context.Context, where location) error {
	_, err := u.session.loadStored(ctx, where)
	if isDamage(err) {
		u.session.repo.health.alarm(where.pack)
		return fmt.Errorf("read back a new pack: %w", &DamageError{Blob: where.Blob()})
	}
	return err
}
