package snapshots

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/model"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/holder"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// List returns the snapshots of s, newest first. For a share it includes those on its targets. Places that
// cannot be read are noted with control.NoteSilence.
func (svc *Service) List(ctx context.Context, s Subject) ([]control.Snapshot, error) {
	list, err := svc.list(ctx, s)
	if err == nil && s.Replica == nil {
		if err := svc.countOnSource(ctx, s, list); err != nil {
			svc.Log.Warn("changes not counted", "share", s.Name, "err", err)
		}
	}
	return list, err
}

// list is like List, but does not count the changes of snapshots that no target has.
func (svc *Service) list(ctx context.Context, s Subject) ([]control.Snapshot, error) {
	list, err := svc.listLocal(ctx, s)
	if s.Replica != nil {
		return list, err
	}
	if err != nil {
		control.NoteSilence(ctx, control.Silence{Appliance: svc.Name(), Pool: s.Tasks[0].PoolName, Reason: err.Error()})
	}
	onTargets := make([][]control.Snapshot, len(s.Tasks))
	asked := map[inventory.Route]bool{}
	var g sync.WaitGroup
	for i, t := range s.Tasks {
		route := svc.Inventory.Task(t).Route()
		if t.LocalOnly || asked[route] || (t.Target != svc.Me && !svc.Members.Has(t.Target)) {
			continue
		}
		asked[route] = true
		g.Go(func() {
			found, err := svc.onTarget(ctx, t, "")
			if err != nil {
				control.NoteSilence(ctx, control.Silence{Appliance: svc.Peers.NameOf(t.Target), Pool: t.TargetPool, Reason: err.Error()})
			}
			onTargets[i] = found
		})
	}
	g.Wait()
	return merge(append([][]control.Snapshot{list}, onTargets...)), nil
}

// merge combines the lists of several places. They and the result are ordered newest first.
func merge(lists [][]control.Snapshot) []control.Snapshot {
	histories := make([][]model.Snapshot, len(lists))
	combined := map[btrfs.UUID]control.Snapshot{}
	unidentified := []control.Snapshot{} // their snapshot.json is unreadable
	for i, list := range lists {
		for _, s := range slices.Backward(list) {
			if s.UUID.IsZero() {
				unidentified = append(unidentified, s)
				continue
			}
			if known, ok := combined[s.UUID]; ok {
				known.Copies = append(known.Copies, s.Copies...)
				known.Changes = cmp.Or(s.Changes, known.Changes)
				s = known
			}
			combined[s.UUID] = s
			histories[i] = append(histories[i], model.Snapshot{Origin: s.UUID, Taken: s.TakenAt})
		}
	}
	merged := []control.Snapshot{}
	for _, s := range slices.Backward(model.Merge(histories...)) {
		merged = append(merged, combined[s.Origin])
	}
	return append(merged, unidentified...)
}

func (svc *Service) listLocal(ctx context.Context, s Subject) ([]control.Snapshot, error) {
	pool, leave, err := svc.Pools.Look(ctx, svc.poolOf(s))
	if err != nil {
		return nil, err
	}
	defer leave()
	found, err := svc.read(ctx, pool, s)
	list := make([]control.Snapshot, 0, len(found))
	for _, one := range slices.Backward(found) {
		list = append(list, svc.render(pool, s, one))
	}
	return list, err
}

// onTarget asks the target of t for its snapshots. If keep is set, their reasons are those of that policy.
func (svc *Service) onTarget(ctx context.Context, t state.Task, keep string) ([]control.Snapshot, error) {
	which := holder.Selector{Pool: t.TargetPool, Key: t.Replica(), Keep: keep}
	if t.Target == svc.Me {
		return svc.HeldFor(ctx, svc.Me, which)
	}
	if !svc.Peers.Get(t.Target).Online && !svc.Peers.Connected(t.Target) {
		return nil, errors.New("it is offline, so its snapshots are not listed")
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	listing, err := holder.Read[control.Snapshot](ctx, svc.Contact, t.Target, holder.Request{Section: holder.Snapshots, Replica: which})
	if runs.Refused(err, wire.UnknownQuery) {
		return nil, errors.New("its version cannot list snapshots; run btrmesh replica snapshots there")
	}
	for _, gap := range listing.Gaps {
		control.NoteSilence(ctx, control.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: gap.Reason})
	}
	list := seq.Filter(listing.Items, func(s control.Snapshot) bool { return len(s.Copies) == 1 })
	for _, s := range list {
		s.Copies[0].Appliance, s.Copies[0].Self = svc.Peers.NameOf(t.Target), false
	}
	return list, err
}

// HeldFor lists the snapshots of a replica for its source.
func (svc *Service) HeldFor(ctx context.Context, source certs.ID, which holder.Selector) ([]control.Snapshot, error) {
	ctx, unread := control.WithSilences(ctx)
	replicas, err := svc.Inventory.Replicas(ctx)
	for _, r := range replicas {
		if r.ID.Source == source && r.Pool.Name == which.Pool && r.Share == which.Key {
			r.Record.Keep = cmp.Or(which.Keep, r.Record.Keep)
			return svc.listLocal(ctx, OfReplica(r))
		}
	}
	for _, silent := range unread() {
		if silent.Pool == which.Pool {
			return nil, &wire.Refusal{Code: wire.PoolAbsent, Text: silent.Reason}
		}
	}
	return nil, err
}

// Pruning counts the snapshots that t would delete with other settings. It returns nil if these keep at
// least as much.
func (svc *Service) Pruning(ctx context.Context, t state.Task, settings task.Settings) (*control.Pruning, error) {
	onSource, onTarget := keepsLess(settings.SourceRetention(), t.SourceRetention()), keepsLess(settings.KeepTarget, t.KeepTarget)
	if !onSource && !onTarget {
		return nil, nil
	}
	pruning := &control.Pruning{Target: new(int64)}
	t.Settings = settings
	if svc.Pools.Of(t.Pool, t.PoolName).Usable(false) {
		list, err := svc.listLocal(ctx, Subject{Tasks: []state.Task{t}})
		if err != nil {
			return nil, err
		}
		pruning.Source = countUnkept(list)
	}
	if onTarget {
		pruning.Target = nil
		if list, err := svc.onTarget(ctx, t, t.KeepTarget); err == nil {
			pruning.Target = new(countUnkept(list))
		}
	}
	return pruning, nil
}

// keepsLess reports whether any count of a policy is lower than before.
func keepsLess(policy, before string) bool {
	a, _ := plan.ParseKeep(policy) // validated by the caller
	b, unreadable := plan.ParseKeep(before)
	return unreadable != nil || a.Union(b) != a
}

func countUnkept(list []control.Snapshot) int64 {
	return int64(len(seq.Filter(list, func(s control.Snapshot) bool { return len(s.Copies[0].KeptBy) == 0 })))
}
