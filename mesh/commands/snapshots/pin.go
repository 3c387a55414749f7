package snapshots

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// PinRequest asks for a pin on one snapshot.
type PinRequest struct {
	PinTerms
	Snapshot   string        // a name or a time
	Kind       model.PinKind // model.PinManual or model.PinPath
	WithCopies bool          // for a share, also in its places
}

// Pin pins a snapshot in the pool of s.
func (svc *Service) Pin(ctx context.Context, s Subject, req PinRequest) (Change, error) {
	pin, err := svc.newPin(req.Kind, req.PinTerms)
	if err != nil {
		return Change{}, err
	}
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		item, change, err := svc.findWithCopies(ctx, s, list, req.Snapshot, withOperands(hint.SnapshotPin))
		if err != nil {
			return Change{}, err
		}
		pin.Local = pin.Kind == model.PinManual && (!req.WithCopies || s.Replica != nil)
		old, _ := item.Pin(pin.Kind)
		pin.Note = cmp.Or(pin.Note, old.Note)
		if pin.Kind == model.PinPath && old.Until.After(pin.Until) { // another reader relies on it
			pin.CreatedAt = old.CreatedAt
			pin.Until = old.Until
		}
		if err := svc.Catalog.In(pool).AddPin(item.Local, pin); err != nil {
			return Change{}, err
		}
		change.Pin = &pin
		if !pin.Travels() {
			return Change{Snapshots: change.Snapshots, Pin: &pin}, nil
		}
		change = svc.withReach(change, s, item, list)
		parts, err := svc.Catalog.In(pool).PartsOf(ctx, item.Source)
		if err != nil {
			return Change{}, err
		}
		return change, svc.RequestRuns(change.Reached, parts)
	})
}

// withReach sorts the places of s into those that the pin of a change reaches, the copies that need a pin of their own,
// and the places that cannot get the snapshot. list has the local snapshots, oldest first.
func (svc *Service) withReach(change Change, s Subject, item catalog.Item, list []catalog.Item) Change {
	silent := change.Gaps
	change.Gaps = nil
	later := list[slices.IndexFunc(list, func(other catalog.Item) bool { return other.Local == item.Local })+1:]
	for _, t := range seq.Filter(s.Tasks, svc.carriesPins) {
		place := model.Gap{
			Appliance: svc.Peers.NameOf(t.Target), Pool: t.TargetPool, Reason: "it lacks this snapshot, and already has a newer one",
		}
		isThere := func(c Copy) bool { return c.Holder == t.Target && c.Pool == t.TargetPool }
		isSilent := slices.ContainsFunc(silent, func(g model.Gap) bool { return g.Appliance == place.Appliance && g.Pool == place.Pool })
		isPast := slices.ContainsFunc(later, func(other catalog.Item) bool { return other.Origin == t.Base })
		if isPast && !isSilent && !slices.ContainsFunc(change.Copies, isThere) {
			change.Gaps = append(change.Gaps, place)
			continue
		}
		change.Reached = append(change.Reached, t)
		change.Copies = slices.DeleteFunc(change.Copies, isThere)
	}
	change.Copies = slices.DeleteFunc(change.Copies, func(c Copy) bool { return c.isPinnedAsLongAs(*change.Pin) })
	return change
}

// carriesPins reports whether the next run of t brings the pins of its share to a place that follows them.
func (svc *Service) carriesPins(t state.Task) bool {
	if !t.Enabled || t.LocalOnly {
		return false
	}
	return !wire.IsBefore(svc.Peers.Get(t.Target).Info.Version, 2, 0) // 1.3.0 pins only new snapshots
}

// Unpin removes all pins from a snapshot in the pool of s, and those that its parts got together with it. The places of
// a share follow after catalog.PinGrace.
func (svc *Service) Unpin(ctx context.Context, s Subject, snapshot string, dry bool) (Change, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		item, change, err := svc.findWithCopies(ctx, s, list, snapshot, withOperands(hint.SnapshotUnpin))
		if err != nil {
			return Change{}, err
		}
		change.Unchanged = len(item.Pins) == 0
		change.Removed = item.Pins
		if dry {
			return change, nil
		}
		if err := svc.noteAcknowledged(pool, s, []catalog.Item{item}); err != nil {
			return Change{}, err
		}
		// The parts come first, so that a repeated command still finds the pin of the share.
		if _, isFollowed := item.Pin(model.PinSource); isFollowed && s.Replica != nil {
			err = svc.Catalog.In(pool).UnpinFollowedParts(ctx, s.Replica.Source, item.Local)
		} else if s.Replica == nil {
			err = svc.Catalog.In(pool).UnpinSavedParts(ctx, item.Entry)
		}
		if err != nil {
			return Change{}, err
		}
		return change, svc.Catalog.In(pool).Unpin(item.Local)
	})
}

// findWithCopies is like find, and also returns a Change that has the snapshot's name and its copies in other places.
func (svc *Service) findWithCopies(
	ctx context.Context, s Subject, list []catalog.Item, given string, command commandOn,
) (catalog.Item, Change, error) {
	all, err := svc.list(ctx, s)
	if err != nil {
		return catalog.Item{}, Change{}, err
	}
	item, err := svc.findAmong(all.Items, s, list, given, command)
	if err != nil {
		return catalog.Item{}, Change{}, err
	}
	change := Change{Snapshots: []string{item.Name}, Gaps: all.Gaps}
	for _, listed := range all.Items {
		if listed.Origin == item.Origin && s.Replica == nil {
			change.Copies = seq.Filter(listed.Copies, func(c Copy) bool { return c.Replica != "" })
		}
	}
	return item, change, nil
}

// isPinnedAsLongAs reports whether c has a pin of the same kind that ends no earlier.
func (c Copy) isPinnedAsLongAs(pin model.Pin) bool {
	return slices.ContainsFunc(c.Pins, func(own model.Pin) bool { return own.Kind == pin.Kind && !own.EndsBefore(pin) })
}
