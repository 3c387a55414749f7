package backfill

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// copying is one attempt at a job.
type copying struct {
	*Service
	Job
	tried *attempts
	pool  *pools.Pool // of the share
	keep  rules

	from     []model.Snapshot
	setPaths map[btrfs.UUID]string // see places.Snapshot
	pins     map[btrfs.UUID]model.Pin
}

func (svc *Service) attempt(ctx context.Context, job Job, tried *attempts) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(job.Task.Pool, job.Task.PoolName), cancel)
	if err != nil {
		return err
	}
	defer leave()
	defer svc.Sweep(context.WithoutCancel(ctx), pool)
	c := &copying{Service: svc, Job: job, tried: tried, pool: pool}
	if err := c.readOldCopy(ctx); err != nil {
		return err
	}
	if err := c.copyPins(ctx); err != nil {
		return err
	}
	bins, err := c.Holders.Bins(ctx, job.From)
	if err != nil {
		return err
	}
	left, err := c.copySnapshots(ctx, len(bins))
	if err != nil {
		return err
	}
	if err := c.copyBins(ctx, bins); err != nil {
		return err
	}
	if left != (LeftOutError{}) {
		return &left
	}
	return nil
}

func (c *copying) readOldCopy(ctx context.Context) error {
	listed, err := c.list(ctx, c.From)
	if err != nil {
		return err
	}
	c.from = historyOf(listed)
	c.setPaths = map[btrfs.UUID]string{}
	for _, s := range listed {
		c.setPaths[s.Origin] = s.SetPath
	}
	if c.keep.to, err = plan.ParseKeep(c.Task.KeepTarget); err != nil {
		return fmt.Errorf("read the retention of %s: %w", c.Task.Name, err)
	}
	if c.keep.from, err = plan.ParseKeep(cmp.Or(c.From.Settings.KeepTarget, c.Task.KeepTarget)); err != nil {
		return fmt.Errorf("read the retention of the old copy: %w", err)
	}
	c.pins, err = c.readPins(ctx, c.From)
	return err
}

// list returns the whole history of a copy, which is not empty.
func (c *copying) list(ctx context.Context, of inventory.Copy) ([]places.Snapshot, error) {
	listing := c.Holders.OfCopy(of).Snapshots(ctx, places.Replica{Copy: of})
	if len(listing.Gaps) > 0 {
		return nil, fmt.Errorf("list the snapshots on %s: %s", listing.Gaps[0].Appliance, listing.Gaps[0].Reason)
	}
	if len(listing.Items) == 0 {
		return nil, fmt.Errorf("%s lists no snapshots", c.Contact.Peers.NameOf(of.ID.Holder))
	}
	return listing.Items, nil
}

func historyOf(listed []places.Snapshot) []model.Snapshot {
	history := make([]model.Snapshot, len(listed))
	for i, s := range listed {
		history[i] = s.Snapshot
	}
	return history
}

// copySnapshots sends the missing snapshots. It lists the new copy before each, because its task prunes it meanwhile.
func (c *copying) copySnapshots(ctx context.Context, bins int) (LeftOutError, error) {
	isSent := func(origin btrfs.UUID) bool { return c.tried.sent[origin] }
	for {
		listed, err := c.list(ctx, c.To)
		if err != nil {
			return LeftOutError{}, err
		}
		h := compare(c.Task.ShareUUID, c.from, historyOf(listed))
		missing, left := h.missing(c.keep, c.isPinned, isSent, c.Now())
		c.setProgress(c.Job, Progress{Snapshots: len(missing), Bins: bins})
		if len(missing) == 0 {
			return left, nil
		}
		next := missing[0]
		err = c.copySnapshot(ctx, h, next)
		if places.IsSendFailure(err) || errors.Is(err, errStream) {
			c.tried.refused[next.Origin]++
		}
		if err != nil {
			return LeftOutError{}, err
		}
		c.noteSent(next.Origin)
	}
}

func (c *copying) noteSent(id btrfs.UUID) {
	c.tried.sent[id] = true
	c.tried.failures = 0
}

// maxRefusedIncrements is the number of failed increments after which a snapshot travels whole. A lost connection can
// look like such a failure.
const maxRefusedIncrements = 5

func (c *copying) copySnapshot(ctx context.Context, h histories, s model.Snapshot) error {
	if err := c.checkReady(ctx); err != nil {
		return err
	}
	local, err := c.openLocal(ctx)
	if err != nil {
		return err
	}
	defer local.close()
	var parent btrfs.Snapshot
	if c.tried.refused[s.Origin] >= maxRefusedIncrements {
		c.Log.Warn("increments failed; moving a whole snapshot", "task", c.Task.Name, "snapshot", s.Name)
		h.from = []model.Snapshot{s}
	} else if chosen, found := h.parent(s, local.isOwn); found {
		if parent, err = local.obtain(ctx, h, chosen); err != nil {
			return err
		}
	}
	snap, err := local.obtain(ctx, h, s)
	if err != nil {
		return err
	}
	if err := c.sendSnapshot(ctx, s, snap, parent, h.successor(s)); err != nil {
		return err
	}
	return local.keepOnly(ctx, snap)
}

// checkReady returns an error unless the task may send now and its target accepts insertions. Nothing is fetched before that.
func (c *copying) checkReady(ctx context.Context) error {
	t, err := state.Read(c.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(c.Task.Name) })
	if err != nil {
		return err
	}
	old, err := state.Read(c.Store, func(tx *state.Tx) (state.Peer, error) {
		old, _, err := tx.Peer(c.From.ID.Holder)
		return old, err
	})
	if err != nil {
		return fmt.Errorf("read the old holder: %w", err)
	}
	isOn, err := c.Store.ServiceOn()
	if err != nil {
		return err
	}
	isInWindow := plan.HoursOf(t.Settings).At(c.Now(), c.Zone()).Run
	if !isOn || !t.Enabled || !old.Draining || !isInWindow {
		return ErrPaused
	}
	have, err := c.ask(ctx, c.offer())
	if err != nil {
		return err
	}
	if !have.Inserts {
		return ErrOldRelease
	}
	return nil
}

func (c *copying) copyBins(ctx context.Context, bins []places.Bin) error {
	for i, bin := range bins {
		if c.tried.sent[bin.ID] {
			continue
		}
		c.setProgress(c.Job, Progress{Bins: len(bins) - i})
		if err := c.copyBin(ctx, bin); err != nil {
			return err
		}
		c.noteSent(bin.ID)
	}
	c.setProgress(c.Job, Progress{})
	return nil
}

func (c *copying) copyBin(ctx context.Context, bin places.Bin) error {
	if err := c.checkReady(ctx); err != nil {
		return err
	}
	if err := c.Catalog.In(c.pool).DiscardCopies(ctx, holder); err != nil {
		return fmt.Errorf("release the fetched snapshots: %w", err)
	}
	snap, err := c.fetch(ctx, model.Snapshot{Share: bin.ID}, places.Order{Origin: bin.ID, IsBin: true})
	if err != nil {
		return err
	}
	return c.sendBin(ctx, bin, snap)
}
