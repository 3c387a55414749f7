package restore

import (
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
)

// Rehearse plans and assembles the share of o, and discards it. It never fills the pool, which may be in use. The plan
// accompanies an error.
func (o *Order) Rehearse(ctx context.Context) (Built, error) {
	o.isDiscarded = true
	p, err := o.Prepare(ctx)
	if err != nil {
		return Built{Planned: p}, err
	}
	if space := p.Plan.Space[0]; !space.Fits() {
		return Built{Planned: p}, problem.Errorf(problem.CodeNoSpace, "the test needs %s, and pool %s has %s free.",
			phrase.Size(uint64(space.Need)), space.Pool, phrase.Size(uint64(space.Free)))
	}
	result, err := o.Assemble(ctx, p, func(*Assembling) error { return nil })
	if err != nil {
		return Built{Planned: p}, err
	}
	return result, nil
}

// stillKept returns s, or its newest successor if retention has deleted it. The source keeps sending during a test,
// and the share around s may have taken hours.
func (f *Finder) stillKept(s model.Snapshot) model.Snapshot {
	for _, at := range f.Shelves {
		at.loaded = at.loaded && (at.Stored != nil || !at.HasShare(s.Share))
	}
	newest, _, found := nesting.Newest(f.HistoryOf(s.Share, nil), true)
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

// TestReplica does what RestoreReplica would do with the newest state of a replica, and discards the share. It leaves missing
// parts and damage to the verification that follows, which reports them in more detail.
func (svc *Service) TestReplica(ctx context.Context, r inventory.Replica, allowMissing bool, op *operation.Operation) (ReplicaTest, error) {
	result, err := svc.rehearseReplica(ctx, r, Request{Accept: Tolerance{Missing: true}}, Progress{op})
	test := ReplicaTest{Outcome: result.outcome()}
	switch {
	case err == nil:
	case slices.Contains(Obstacles, problem.AsError(err).Code), problem.AsError(err).Code == problem.CodeSnapshotDamaged:
		test.Notices = append(test.Notices, finding.Of(finding.NotAssembled{Problem: Reason(err)}))
		return test, nil
	default:
		return test, err
	}
	test.IsAssembled = !slices.ContainsFunc(result.Plan.Parts, func(p PlannedPart) bool { return p.Damage })
	return test, result.checkPlaced(r.Address, allowMissing)
}

// TestSnapshot is like TestReplica for a chosen snapshot. No verification follows, so it fails whenever a restore would.
func (svc *Service) TestSnapshot(
	ctx context.Context, r inventory.Replica, which Selector, allowMissing bool, op *operation.Operation,
) (Outcome, error) {
	req := Request{Snapshot: which, Accept: Tolerance{Missing: allowMissing}.WithUncopied()}
	result, err := svc.rehearseReplica(ctx, r, req, Progress{op})
	if err != nil {
		return result.outcome(), err
	}
	return result.outcome(), result.checkPlaced(r.Address, allowMissing)
}

// checkPlaced fails if the test copy of a replica lacks parts that had no place in it.
func (b Built) checkPlaced(replica string, allowMissing bool) error {
	var unplaced []string
	for _, n := range seq.Filter(b.Notices, finding.Is[finding.PartNotPlaced]) {
		unplaced = append(unplaced, n.Part)
	}
	if len(unplaced) > 0 && !allowMissing {
		return fail.PartsNotPlaced(phrase.Sprintf("the test copy of %s", phrase.Replica(replica)), unplaced)
	}
	return nil
}

func (svc *Service) rehearseReplica(ctx context.Context, r inventory.Replica, req Request, p Progress) (Built, error) {
	into, err := svc.poolToRestore(ctx, r, "")
	if err != nil {
		return Built{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, into.UUID, into.Name)
	if err != nil {
		return Built{}, err
	}
	defer leave()
	req.As = svc.Holders.Describe(r).ShareName()
	o, err := svc.OrderOfReplica(ctx, pool, r, req)
	if err != nil {
		return Built{}, err
	}
	o.Progress = p
	if !req.Snapshot.IsNewest() { // no verification reads its files
		o.Purpose = ForTest
	}
	// No other place may stand in for the one that is tested.
	f := o.Finder
	f.hasAskedRelays = true
	f.Shelves = seq.Filter(f.Shelves, func(s *Shelf) bool {
		isThere := func(other *Shelf) bool { return other.Copy.ID.Pool == r.ID.Pool && other.HasShare(s.Copy.Share) }
		return s.Copy.ID.Pool == r.ID.Pool || !slices.ContainsFunc(f.Shelves, isThere)
	})
	return o.Rehearse(ctx)
}

// Obstacles are the codes of the errors that keep a test from running, and say nothing about the copy.
var Obstacles = []string{
	problem.CodeUsage, problem.CodeNoSpace, problem.CodePoolAbsent, problem.CodePeerUnreachable, problem.CodeOperationRunning,
}
