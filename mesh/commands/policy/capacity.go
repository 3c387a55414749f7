package policy

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// sizeLifetime is how long the size of a changing share is reused. Measuring reads all its metadata.
const sizeLifetime = time.Hour

type measuredSize struct {
	bytes      int64
	generation uint64
	at         time.Time
}

// askHolders asks the members that may be online about their pools. The result corresponds to o.Holders,
// with nil for those that did not answer.
func (svc *Service) askHolders(ctx context.Context, o *observation, timeout time.Duration) []*wire.Info {
	answers := make([]*wire.Info, len(o.Holders))
	var g errgroup.Group
	g.SetLimit(peers.SurveyWidth)
	for i, h := range o.Holders {
		if !h.Online && !slices.Contains(o.unseen, h.ID) {
			continue
		}
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			info, err := svc.Contact.InfoOf(ctx, state.Peer{ID: h.ID, Name: svc.Peers.NameOf(h.ID)})
			if err != nil {
				return err
			}
			answers[i] = &info
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		svc.Log.Debug("a member did not report its pools", "err", err)
	}
	return answers
}

// addPools adds the sites and usable pools of the members that answer.
func (svc *Service) addPools(ctx context.Context, o *observation, timeout time.Duration) {
	for i, info := range svc.askHolders(ctx, o, timeout) {
		h := &o.Holders[i]
		if info == nil {
			h.Silent = true
			continue
		}
		h.Online = true
		h.Site = info.Site
		h.HasNoPool = len(info.Pools) == 0
		h.Pools = UsablePools(*info)
		h.Unplugged = unpluggedPools(*info)
		for _, p := range info.Pools {
			h.PoolNames = append(h.PoolNames, p.Name)
		}
	}
}

// addPlannedPools gives this appliance the pools of vaults that do not exist yet.
func (o *observation) addPlannedPools(names []string) {
	me := &o.Holders[0]
	for _, name := range names {
		me.Pools = append(me.Pools, placement.Pool{Name: name, Room: math.MaxInt64})
	}
}

// addSizes adds the sizes of the shares that are still to be copied. If remeasure is set, sizeLifetime does not apply.
func (svc *Service) addSizes(ctx context.Context, o *observation, goals []placement.Goal, remeasure bool) {
	svc.mu.Lock()
	known := svc.sizes // replaced, but never modified
	svc.mu.Unlock()
	needed := map[btrfs.UUID]bool{}
	for _, goal := range goals {
		needed[goal.Share.UUID] = needed[goal.Share.UUID] || goal.IsShort()
	}
	for _, t := range o.tasks {
		needed[t.Share] = needed[t.Share] || !t.Stored
	}
	sizes := map[btrfs.UUID]measuredSize{}
	for i, s := range o.Shares {
		if !needed[s.UUID] {
			if size, isKnown := known[s.UUID]; isKnown {
				sizes[s.UUID] = size
			}
			continue
		}
		size, err := svc.measure(ctx, o.shares[s.UUID], known[s.UUID], remeasure)
		if err != nil { // the target still checks the size of the first run
			svc.Log.Warn("share not measured", "share", s.Name, "err", err)
			continue
		}
		sizes[s.UUID] = size
		o.Shares[i].Size = size.bytes
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.sizes = sizes
}

// UsablePools returns the pools of a member that this appliance may write to.
func UsablePools(info wire.Info) []placement.Pool {
	var usable []placement.Pool
	for _, p := range info.Pools {
		if !info.ServiceOn || !p.Grant.Granted || p.ReadOnly || p.Problem != "" {
			continue
		}
		room := p.Free - min(p.Free, pools.Reserve(btrfs.Space{Total: p.Size}))
		if model.IsVault(p.Name) { // what a share takes there is known only afterwards
			room = math.MaxInt64
		}
		if quota := p.Grant.Quota; quota > 0 {
			room = min(room, quota-min(quota, p.Grant.Used))
		}
		usable = append(usable, placement.Pool{
			UUID: p.UUID, Name: p.Name, Room: int64(min(room, math.MaxInt64)), Shares: contact.AllowedShares(p.Grant),
		})
	}
	return usable
}

// RoomIn returns the bytes that this appliance can still write into a pool, or nil for a vault or a pool that cannot be asked.
func (svc *Service) RoomIn(ctx context.Context, place state.PolicyTarget) *int64 {
	if model.IsVault(place.Pool) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	info, err := svc.Contact.InfoOf(ctx, state.Peer{ID: place.Appliance, Name: svc.Peers.NameOf(place.Appliance)})
	if err != nil {
		svc.Log.Debug("a member did not report its pools", "err", err)
	}
	for _, pool := range UsablePools(info) {
		if pool.Name == place.Pool {
			return &pool.Room
		}
	}
	return nil
}

// unpluggedPools returns the granted pools that cannot be opened. Their room is unknown.
func unpluggedPools(info wire.Info) []placement.Pool {
	var unplugged []placement.Pool
	for _, p := range info.Pools {
		if p.Grant.Granted && p.Problem != "" && p.Size == 0 {
			unplugged = append(unplugged, placement.Pool{UUID: p.UUID, Name: p.Name, Shares: contact.AllowedShares(p.Grant)})
		}
	}
	return unplugged
}

func (svc *Service) measure(ctx context.Context, share localShare, known measuredSize, remeasure bool) (measuredSize, error) {
	if !remeasure && time.Since(known.at) < sizeLifetime {
		return known, nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(share.pool.UUID, share.pool.Name))
	if err != nil {
		return measuredSize{}, err
	}
	defer leave()
	size := measuredSize{at: time.Now(), bytes: known.bytes}
	size.generation, err = pool.Generation(ctx, share.Share) // also flushes pending writes
	if err != nil {
		return measuredSize{}, err
	}
	if !known.at.IsZero() && size.generation == known.generation {
		return size, nil
	}
	size.bytes, err = pool.Estimate(ctx, share.Share, btrfs.UUID{})
	if err != nil {
		return measuredSize{}, err
	}
	return size, nil
}
