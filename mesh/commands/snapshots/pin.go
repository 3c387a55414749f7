package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// PinRequest asks for a pin on one snapshot.
type PinRequest struct {
	PinTerms
	Snapshot   string        // a name or a time
	Kind       model.PinKind // model.PinManual or model.PinPath
	WithCopies bool          // also in the disks and vaults of this appliance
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
		change.Gaps = append(change.Gaps, svc.placesWithout(s, change)...)
		for i, c := range change.Copies {
			hasOwnPin := c.IsPinnedAsLongAs(pin) && !c.hasPin(old)
			if !req.WithCopies || c.Holder != svc.Me || hasOwnPin {
				continue
			}
			if err := svc.changeCopy(ctx, c, func(in *catalog.Pool) error { return in.AddPin(c.local, pin) }); err != nil {
				change.Gaps = append(change.Gaps, model.Gap{Appliance: svc.Name(), Pool: c.Pool, Reason: err.Error()})
				continue
			}
			change.Copies[i].Pins = append(seq.Filter(c.Pins, func(own model.Pin) bool { return own.Kind != pin.Kind }), pin)
		}
		return change, nil
	})
}

// placesWithout returns the places of s that are known to lack the snapshot of a change.
func (svc *Service) placesWithout(s Subject, change Change) (lacking []model.Gap) {
	for _, t := range s.Tasks {
		place := model.Gap{Appliance: svc.Peers.NameOf(t.Target), Pool: t.TargetPool, Reason: "it has no copy of this snapshot"}
		hasCopy := slices.ContainsFunc(change.Copies, func(c Copy) bool { return c.Holder == t.Target && c.Pool == t.TargetPool })
		isUnknown := slices.ContainsFunc(change.Gaps, func(g model.Gap) bool { return g.Appliance == place.Appliance && g.Pool == place.Pool })
		if t.Enabled && !t.LocalOnly && !hasCopy && !isUnknown {
			lacking = append(lacking, place)
		}
	}
	return lacking
}

// Unpin removes all pins from a snapshot in the pool of s, and those that its parts and copies got together with it.
func (svc *Service) Unpin(ctx context.Context, s Subject, snapshot string, dry bool) (Change, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		item, change, err := svc.findWithCopies(ctx, s, list, snapshot, withOperands(hint.SnapshotUnpin))
		if err != nil {
			return Change{}, err
		}
		change.Unchanged = len(item.Pins) == 0
		pin, _ := item.Pin(model.PinManual)
		gotSamePin := func(c Copy) bool { return c.Holder == svc.Me && c.hasPin(pin) }
		released := seq.Filter(change.Copies, gotSamePin)
		change.Copies = slices.DeleteFunc(slices.Clone(change.Copies), gotSamePin)
		if dry {
			return change, nil
		}
		if err := svc.noteAcknowledged(pool, s, []catalog.Item{item}); err != nil {
			return Change{}, err
		}
		if s.Replica == nil { // first, so that a repeated command still finds the pin of the share
			if err := svc.Catalog.In(pool).UnpinSavedParts(ctx, item.Entry); err != nil {
				return Change{}, err
			}
		}
		for _, c := range released {
			if err := svc.changeCopy(ctx, c, func(in *catalog.Pool) error { return in.RemovePin(c.local, pin.Kind) }); err != nil {
				return Change{}, fmt.Errorf("unpin the copy in %s: %w", c.Pool, err)
			}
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

// changeCopy opens the disk or vault of a copy on this appliance.
func (svc *Service) changeCopy(ctx context.Context, c Copy, do func(*catalog.Pool) error) error {
	pool, leave, err := svc.Pools.Writable(ctx, c.poolUUID, c.Pool)
	if err != nil {
		return err
	}
	defer leave()
	return do(svc.Catalog.In(pool))
}

// hasPin reports whether the command that set pin has also pinned c.
func (c Copy) hasPin(pin model.Pin) bool {
	return slices.ContainsFunc(c.Pins, func(own model.Pin) bool { return own.Kind == pin.Kind && own.CreatedAt.Equal(pin.CreatedAt) })
}

// IsPinnedAsLongAs reports whether c has a pin of the same kind that ends no earlier.
func (c Copy) IsPinnedAsLongAs(pin model.Pin) bool {
	return slices.ContainsFunc(c.Pins, func(own model.Pin) bool {
		endsEarlier := !own.Until.IsZero() && (pin.Until.IsZero() || own.Until.Before(pin.Until))
		return own.Kind == pin.Kind && !endsEarlier
	})
}
