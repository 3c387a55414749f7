package policy

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// sizeLifetime is how long the size of a changing share is reused. Measuring reads all its metadata.
const sizeLifetime = time.Hour

type measuredSize struct {
	bytes      int64
	generation uint64
	at         time.Time
}

// addCapacity adds the free space of the online members, and the sizes of the shares that are still to be copied.
func (svc *Service) addCapacity(ctx context.Context, o *observation, goals []placement.Goal) {
	var g errgroup.Group
	g.SetLimit(peers.SurveyWidth)
	for i := range o.Holders {
		if h := &o.Holders[i]; h.Online || slices.Contains(o.unseen, h.ID) {
			g.Go(func() error { return svc.askHolder(ctx, h) })
		}
	}
	if err := g.Wait(); err != nil {
		svc.Log.Debug("a member did not report its pools", "err", err)
	}
	needed := map[btrfs.UUID]bool{}
	for _, goal := range goals {
		needed[goal.Share.UUID] = needed[goal.Share.UUID] || goal.Shortage != ""
	}
	for _, t := range o.tasks {
		needed[t.Share] = needed[t.Share] || !t.Stored
	}
	sizes := map[btrfs.UUID]measuredSize{}
	for i, s := range o.Shares {
		if !needed[s.UUID] {
			continue
		}
		size, err := svc.measure(ctx, o.shares[s.UUID])
		if err != nil { // the target still checks the size of the first run
			svc.Log.Warn("share not measured", "share", s.Name, "err", err)
			continue
		}
		sizes[s.UUID], o.Shares[i].Size = size, size.bytes
	}
	svc.sizes = sizes
}

func (svc *Service) askHolder(ctx context.Context, h *placement.Holder) error {
	info, err := svc.Contact.InfoOf(ctx, state.Peer{ID: h.ID, Name: h.Name})
	if err != nil {
		return err
	}
	h.Online, h.Site = true, info.Site
	for _, p := range info.Pools {
		if !info.ServiceOn || !p.Grant.Granted || p.ReadOnly || p.Problem != "" {
			continue
		}
		room := p.Free - min(p.Free, pools.Reserve(btrfs.Space{Total: p.Size}))
		if quota := p.Grant.Quota; quota > 0 {
			room = min(room, quota-min(quota, p.Grant.Used))
		}
		h.Pools = append(h.Pools, placement.Pool{UUID: p.UUID, Name: p.Name, Room: int64(min(room, math.MaxInt64)), Shares: p.Grant.Shares})
	}
	return nil
}

func (svc *Service) measure(ctx context.Context, share localShare) (size measuredSize, err error) {
	known := svc.sizes[share.UUID]
	if time.Since(known.at) < sizeLifetime {
		return known, nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(share.pool.UUID, share.pool.Name))
	if err != nil {
		return size, err
	}
	defer leave()
	size = measuredSize{at: time.Now(), bytes: known.bytes}
	size.generation, err = pool.Generation(ctx, share.Share) // also flushes pending writes
	if err == nil && (known.at.IsZero() || size.generation != known.generation) {
		size.bytes, err = pool.Estimate(ctx, share.Share, btrfs.UUID{})
	}
	return size, err
}
