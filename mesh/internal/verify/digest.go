package verify

import (
	"context"
	"sync"
	"time"

	"btrmesh/btrfs/digest"
	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// mostReading is how many snapshots are read for others at once, each with 4 MiB of memory.
const mostReading = 12

// TellDigests tells a member what a snapshot holds here. Only the target of a task hears it,
// and only of what the task holds.
func (svc *Service) TellDigests(ctx context.Context, peer certs.ID, q wire.DigestQuery, send func(wire.Digests) error) error {
	defer svc.reading.Add(-1)
	if svc.reading.Add(1) > mostReading {
		return &wire.Refusal{Code: wire.Busy, Text: "it reads enough snapshots for others now"}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if t.Target != peer || t.Replica() != q.Share {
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
			release, err := svc.HoldForReading(ctx, pool, snap)
			if err != nil {
				return err
			}
			defer release()
			root, err := pool.OpenUUID(snap.UUID)
			if err != nil {
				return err
			}
			defer root.Close() //nolint:errcheck // opened for reading
			return svc.tell(ctx, digest.New(root, 0), q, send)
		}
	}
	return &wire.Refusal{Code: wire.NoParent, Text: "it has no task any more that sends this share, or has deleted the snapshot that is the newest there"}
}

func (svc *Service) tell(ctx context.Context, tree *digest.Tree, q wire.DigestQuery, send func(wire.Digests) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t := teller{send: send}
	defer svc.giveWay(ctx, tree, func() {
		if err := t.flush(); err != nil {
			cancel(err) // nobody listens
		}
	})()
	if len(q.Dir) > 0 {
		entries, err := tree.Entries(ctx, string(q.Dir), string(q.From), int(min(q.Most, mostEntries)))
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

// teller sends digests in messages of a good size. Safe for concurrent use.
type teller struct {
	send func(wire.Digests) error

	mu    sync.Mutex
	held  wire.Digests
	bytes int
}

func (t *teller) add(d wire.Digest) error {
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

// flush sends what is held, or a sign of life.
func (t *teller) flush() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	held := t.held
	t.held, t.bytes = wire.Digests{}, 0
	return t.send(held)
}

const (
	lookInterval = time.Second // at what else goes on, while a tree is read
	spareRate    = 4 << 20     // bytes per second that are read beside a run
)

// giveWay leaves the disks to runs while a tree is digested, until stop is called, and
// calls also as often as it looks.
func (svc *Service) giveWay(ctx context.Context, tree *digest.Tree, also func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		tick := time.NewTicker(lookInterval)
		defer tick.Stop()
		for {
			if len(svc.Runs.All()) > 0 {
				tree.SetLimit(spareRate)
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
