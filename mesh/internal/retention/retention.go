// Package retention decides why each snapshot is kept, on a source and on a target, and deletes those
// that nothing protects. Runs, dry runs and listings use the same functions.
package retention

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/pinfile"
	"btrmesh/mesh/pools"
)

// Protections are the reasons to keep snapshots of one pool regardless of any policy. The zero value
// protects nothing.
type Protections struct {
	pins    map[btrfs.UUID][]control.Pin
	sets    map[btrfs.UUID][]btrfs.UUID // see readSets; nil if there are no pins
	mounted map[uint64]bool
	inUse   *catalog.InUse
}

// ReadProtections returns the current protections of a pool. If it fails, nothing may be deleted.
func ReadProtections(ctx context.Context, e *catalog.Catalog, pool *pools.Pool) (Protections, error) {
	pins, err := pinfile.Read(pool, e.Now())
	if err != nil {
		return Protections{}, err
	}
	return protectionsOf(ctx, e, pool, pins)
}

func protectionsOf(ctx context.Context, e *catalog.Catalog, pool *pools.Pool, pins []Pin) (Protections, error) {
	mounted, err := pool.MountedSubvolumes()
	p := Protections{pins: map[btrfs.UUID][]control.Pin{}, mounted: mounted, inUse: &e.InUse}
	for _, pin := range pins {
		p.pins[pin.Snapshot] = append(p.pins[pin.Snapshot], pin.Pin)
	}
	if err != nil || len(pins) == 0 {
		return p, err
	}
	p.sets, err = readSets(ctx, e, pool)
	return p, err
}

// Pins returns the pins of a snapshot, given its local UUID.
func (p Protections) Pins(snapshot btrfs.UUID) []control.Pin { return p.pins[snapshot] }

// Of returns the strongest protection of a snapshot, given its local UUID and ID, or "".
func (p Protections) Of(snapshot btrfs.UUID, id uint64) health.Objection {
	switch {
	case p.isPinned(snapshot):
		return health.Pinned
	case p.mounted[id]:
		return health.Mounted
	case p.inUse != nil && p.inUse.Has(snapshot):
		return health.BeingRead
	case p.hasPin(snapshot, control.PinPath):
		return health.Leased
	case slices.ContainsFunc(p.sets[snapshot], p.isPinned):
		return health.SetPinned
	}
	return ""
}

// isPinned reports whether a snapshot has a pin that stops every kind of deletion.
func (p Protections) isPinned(snapshot btrfs.UUID) bool {
	return slices.ContainsFunc(p.pins[snapshot], func(pin control.Pin) bool {
		return pin.Kind != control.PinPath && pin.Kind != control.PinBaseline
	})
}

// isBaseline reports whether the guard may yet pin a snapshot or another of its set.
func (p Protections) isBaseline(snapshot btrfs.UUID) bool {
	has := func(snapshot btrfs.UUID) bool { return p.hasPin(snapshot, control.PinBaseline) }
	return has(snapshot) || slices.ContainsFunc(p.sets[snapshot], has)
}

func (p Protections) hasPin(snapshot btrfs.UUID, kind control.PinKind) bool {
	return slices.ContainsFunc(p.pins[snapshot], func(pin control.Pin) bool { return pin.Kind == kind })
}

// Refusal explains why a snapshot of the share or replica subject cannot be deleted.
func Refusal(subject, snapshot string, why health.Objection) *control.Error {
	if why == health.InUse {
		why = "needed for the next run"
	}
	e := control.Errorf(control.CodeSnapshotProtected, "snapshot %s of %s is %s.", snapshot, subject, why).
		Hint(shell.Command("btrmesh snapshot list %s", subject))
	if why == health.Pinned {
		return e.Hint(shell.Command("sudo btrmesh snapshot unpin %s %s", subject, snapshot))
	}
	return e
}

// unlessProtected calls remove unless a snapshot has become protected since its deletion was decided.
func unlessProtected(
	ctx context.Context, e *catalog.Catalog, pool *pools.Pool, cause health.Cause, uuid btrfs.UUID, id uint64, remove func() error,
) error {
	done, ok := e.InUse.Reserve(uuid)
	if !ok {
		return control.Errorf(control.CodeSnapshotProtected, "the snapshot is %s.", health.BeingRead)
	}
	defer done()
	pins, err := pinfile.Read(pool, e.Now())
	if err != nil {
		return err
	}
	// Baselines stop no deletion here, and without them the pool rarely needs to be listed.
	pins = slices.DeleteFunc(pins, func(pin Pin) bool { return pin.Kind == control.PinBaseline })
	protections, err := protectionsOf(ctx, e, pool, pins)
	if err != nil {
		return err
	}
	if why := protections.Of(uuid, id); why.Prevents(cause) {
		return control.Errorf(control.CodeSnapshotProtected, "the snapshot is %s.", why)
	}
	return remove()
}

// addObjections adds to reasons the objections against deleting the snapshots that no rule keeps.
func addObjections(reasons [][]string, facts []health.Snapshot) {
	for i := range facts {
		facts[i].Selected = len(reasons[i]) == 0
	}
	for i, ruling := range health.CheckDelete(health.Retention, facts) {
		if objection := cmp.Or(ruling.Objection, facts[i].Protected); objection != "" {
			reasons[i] = append(reasons[i], string(objection))
		}
	}
}
