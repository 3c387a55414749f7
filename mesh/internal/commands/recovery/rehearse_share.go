package recovery

import (
	"context"
	"slices"

	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/support/operation"
)

// rehearse plans and assembles the share of o, and discards it. It never fills the pool, which may be in use. The plan
// accompanies an error.
func (o *order) rehearse(ctx context.Context) (built, error) {
	o.isDiscarded = true
	p, err := o.plan(ctx)
	if err != nil {
		return built{planned: p}, err
	}
	if space := p.plan.Space[0]; !space.Fits() {
		return built{planned: p}, control.Errorf(control.CodeNoSpace, "the test needs %s, and pool %s has %s free.",
			control.Size(uint64(space.Need)), space.Pool, control.Size(uint64(space.Free)))
	}
	result, err := o.assemble(ctx, p, func(*assembling) error { return nil })
	if err != nil {
		return built{planned: p}, err
	}
	return result, nil
}

// stillKept returns s, or its newest successor if retention has deleted it. The source keeps sending during a test,
// and the share around s may have taken hours.
func (f *finder) stillKept(s model.Snapshot) model.Snapshot {
	for _, at := range f.shelves {
		at.loaded = at.loaded && (at.stored != nil || !at.HasShare(s.Share))
	}
	newest, _, found := nesting.Newest(f.history(s.Share, nil), true)
	if found && len(f.copiesOf(s.Origin)) == 0 {
		return newest
	}
	return s
}

// ReplicaTest is the result of TestReplica.
type ReplicaTest struct {
	Outcome
	IsAssembled bool // from the newest snapshots
}

// TestReplica does what Restore would do with the newest state of a replica, and discards the share. It leaves missing
// parts and damage to the verification that follows, which reports them in more detail.
func (svc *Service) TestReplica(ctx context.Context, r inventory.Replica, allowMissing bool, op *operation.Operation) (ReplicaTest, error) {
	result, err := svc.rehearseReplica(ctx, r, Request{Accept: Tolerance{Missing: true}}, progress{op})
	test := ReplicaTest{Outcome: result.outcome()}
	switch {
	case err == nil:
	case slices.Contains(obstacles, control.AsError(err).Code), control.AsError(err).Code == control.CodeSnapshotDamaged:
		test.Notices = append(test.Notices, Notice{Kind: NotAssembled, Problem: Reason(err)})
		return test, nil
	default:
		return test, err
	}
	test.IsAssembled = !slices.ContainsFunc(result.plan.Parts, func(p PlannedPart) bool { return p.Damage })
	return test, result.checkPlaced(r.Address, allowMissing)
}

// TestSnapshot is like TestReplica for a chosen snapshot. No verification follows, so it fails whenever Restore would.
func (svc *Service) TestSnapshot(
	ctx context.Context, r inventory.Replica, which Selector, allowMissing bool, op *operation.Operation,
) (Outcome, error) {
	req := Request{Snapshot: which, Accept: Tolerance{Missing: allowMissing}.withUncopied()}
	result, err := svc.rehearseReplica(ctx, r, req, progress{op})
	if err != nil {
		return result.outcome(), err
	}
	return result.outcome(), result.checkPlaced(r.Address, allowMissing)
}

// checkPlaced fails if the test copy of a replica lacks parts that had no place in it.
func (b built) checkPlaced(replica string, allowMissing bool) error {
	var unplaced []string
	for _, n := range seq.Filter(b.notices, func(n Notice) bool { return n.Kind == PartNotPlaced }) {
		unplaced = append(unplaced, n.Part)
	}
	if len(unplaced) > 0 && !allowMissing {
		return fail.PartsNotPlaced("the test copy of "+replica, unplaced)
	}
	return nil
}

func (svc *Service) rehearseReplica(ctx context.Context, r inventory.Replica, req Request, p progress) (built, error) {
	into, err := svc.poolToRestore(ctx, r, "")
	if err != nil {
		return built{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, into.UUID, into.Name)
	if err != nil {
		return built{}, err
	}
	defer leave()
	req.As = svc.Holders.Describe(r).ShareName()
	o, err := svc.orderOfReplica(ctx, pool, r, req)
	if err != nil {
		return built{}, err
	}
	o.progress = p
	if !req.Snapshot.IsNewest() { // no verification reads its files
		o.purpose = forTest
	}
	// No other place may stand in for the one that is tested.
	f := o.finder
	f.hasAskedRelays = true
	f.shelves = seq.Filter(f.shelves, func(s *shelf) bool {
		isThere := func(other *shelf) bool { return other.Copy.ID.Pool == r.ID.Pool && other.HasShare(s.Copy.Share) }
		return s.Copy.ID.Pool == r.ID.Pool || !slices.ContainsFunc(f.shelves, isThere)
	})
	return o.rehearse(ctx)
}
