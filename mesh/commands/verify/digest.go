package verify

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// maxReaders limits the snapshots that are read for targets at once. Each takes up to 10 MiB of
// memory.
const maxReaders = 12

// TellDigests sends the digests of a local snapshot to peer. The snapshot must be held by a
// task whose target is peer.
func (svc *Service) TellDigests(ctx context.Context, peer certs.ID, q wire.DigestQuery, send func(wire.Digests) error) error {
	defer svc.reading.Add(-1)
	if svc.reading.Add(1) > maxReaders {
		return &wire.Refusal{Code: wire.Busy, Text: "too many verifications are running"}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if t.Target != peer || t.Replica() != q.Share || t.Unconfirmed {
			continue
		}
		pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
		if err != nil {
			return &wire.Refusal{Code: wire.PoolAbsent, Text: err.Error()}
		}
		defer leave()
		all, err := pool.Snapshots.Snapshots(ctx)
		if err != nil {
			return err
		}
		for _, snap := range all {
			if snap.Origin != q.Snapshot || !snap.HeldBy(t.Name) {
				continue
			}
			defer svc.Catalog.InUse.Acquire(snap.UUID)() // further queries need the hold of the task
			release, err := svc.Catalog.HoldForReading(ctx, pool, snap)
			if err != nil {
				return err
			}
			defer release()
			current, err := currentCopy(ctx, pool, t, snap)
			if err != nil {
				return err
			}
			defer svc.Catalog.InUse.Acquire(current)()
			root, err := pool.OpenUUID(current)
			if err != nil {
				return err
			}
			defer root.Close() //nolint:errcheck // opened for reading
			if len(q.File) > 0 {
				return sendPieces(root, q, svc.paced(ctx, peer, t.Name, send))
			}
			return svc.sendDigests(ctx, digest.New(root, 0), q, send)
		}
	}
	return &wire.Refusal{Code: wire.NoParent, Text: "the source no longer has the task or the snapshot to compare"}
}

// currentCopy returns the subvolume to read for a snapshot that t holds. A relay reads its replica while that has the
// snapshot, because a repair corrects only the replica.
func currentCopy(ctx context.Context, pool *pools.Pool, t state.Task, held btrfs.Snapshot) (btrfs.UUID, error) {
	if lifecycle.KindOf(t) != lifecycle.Relay {
		return held.UUID, nil
	}
	isSame := func(got receive.Received) bool { return got.Snapshot == held.Origin }
	_, got, err := pool.Received(ctx, t.ReceivedFrom.String(), t.Received(), isSame)
	if errors.Is(err, fs.ErrNotExist) {
		return held.UUID, nil
	}
	return got.UUID, err
}

func (svc *Service) sendDigests(ctx context.Context, tree *digest.Tree, q wire.DigestQuery, send func(wire.Digests) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t := digestBatcher{send: send}
	defer svc.throttle(ctx, tree, func() {
		if err := t.flush(); err != nil {
			cancel(err) // the peer is gone
		}
	})()
	if len(q.Dir) > 0 {
		entries, err := tree.Entries(ctx, string(q.Dir), string(q.From), int(min(q.Most, maxEntries)))
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := t.add(wire.Digest{Name: []byte(e.Name), Sums: e.Aspects[:], Damaged: e.Damaged}); err != nil {
				return err
			}
		}
		return t.flush()
	}
	for d, err := range tree.Directories(ctx, string(q.From)) {
		if err == nil {
			err = t.add(wire.Digest{Name: []byte(d.Path), Sums: []uint64{d.Sum}, Damaged: d.Damaged})
		}
		if err != nil {
			return err
		}
	}
	return t.flush()
}

// digestBatcher batches digests into messages. It is safe for concurrent use.
type digestBatcher struct {
	send func(wire.Digests) error

	mu    sync.Mutex
	held  wire.Digests
	bytes int
}

func (t *digestBatcher) add(d wire.Digest) error {
	t.mu.Lock()
	t.held.All = append(t.held.All, d)
	t.bytes += len(d.Name) + 10*len(d.Sums) + 10
	full := t.bytes > 32<<10 || len(t.held.All) == wire.MaxDigests
	t.mu.Unlock()
	if full {
		return t.flush()
	}
	return nil
}

// flush sends the pending digests. An empty message serves as a keep-alive.
func (t *digestBatcher) flush() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	held := t.held
	t.held, t.bytes = wire.Digests{}, 0
	return t.send(held)
}

const (
	throttleInterval = time.Second // between checks for running transfers
	throttledRate    = 4 << 20     // bytes per second that a verification may read during a run
)

// throttle throttles the reading of tree while any run is active, until stop is called. It
// calls also once per throttleInterval.
func (svc *Service) throttle(ctx context.Context, tree *digest.Tree, also func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		tick := time.NewTicker(throttleInterval)
		defer tick.Stop()
		for {
			if len(svc.Runs.All()) > 0 {
				tree.SetLimit(throttledRate)
			} else {
				tree.SetLimit(0)
			}
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			also()
		}
	})
	return func() {
		cancel()
		looking.Wait()
	}
}
