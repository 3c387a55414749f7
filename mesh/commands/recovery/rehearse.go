package recovery

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// Rehearsal is the result of TestRecovery.
type Rehearsal struct {
	Places  []TestedPlace
	Notices []finding.Notice
}

// TestedPlace is the result of recovering from one place alone.
type TestedPlace struct {
	Place    string // APPLIANCE:POOL
	Plan     restore.Plan
	Notices  []finding.Notice
	Failures []phrase.Text // none if it has passed
}

// place is a pool or vault of an appliance.
type place struct {
	holder certs.ID
	pool   string
}

// TestRecovery starts to rehearse a recovery from each place on its own. It assembles one share at a time and discards it.
// With a vault or disk in the options, it only reads that, and records nothing.
func (svc *Service) TestRecovery(ctx context.Context, options Options) (*operation.Handle[Rehearsal], error) {
	job := operation.Job{Kind: "recover_test", Subject: "recovery test", Description: "another recovery test", Options: options.identity()}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) (Rehearsal, error) {
		p, err := svc.newRecoveryPlan(ctx, options)
		if err != nil {
			return Rehearsal{}, err
		}
		defer p.close()
		r := &rehearsing{Service: svc, survey: p, progress: restore.ProgressOf(o)}
		err = r.run(ctx)
		return r.result, err
	})
}

// rehearsing is one execution of TestRecovery.
type rehearsing struct {
	*Service
	survey   *recoveryPlan // has the replicas in all places
	senders  []state.Task  // whose places should have a copy
	progress restore.Progress
	result   Rehearsal
}

func (r *rehearsing) run(ctx context.Context) error {
	if err := r.findCopies(ctx); err != nil {
		return err
	}
	for _, s := range r.survey.finder.Shelves {
		if s.Stored != nil { // its turn may come after many runs
			defer r.Catalog.InUse.Acquire(s.Stored.Newest().UUID)()
		}
	}
	selected, err := r.selectPlaces()
	if err != nil {
		return err
	}
	var failed []string
	for _, at := range selected {
		senders := seq.Filter(r.senders, func(t state.Task) bool { return t.Target == at.holder && t.TargetPool == at.pool })
		if slices.ContainsFunc(senders, r.Inventory.IsAway) && len(selected) > 1 {
			r.result.Notices = append(r.result.Notices, finding.Of(finding.DiskAway{Appliance: r.Peers.NameOf(at.holder), Pool: at.pool}))
			continue
		}
		tested := r.testPlace(ctx, at, senders)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := r.record(at, tested); err != nil {
			return err
		}
		r.result.Places = append(r.result.Places, tested.TestedPlace)
		if len(tested.Failures) > 0 {
			failed = append(failed, tested.Place)
		}
	}
	switch {
	case len(failed) > 0:
		return problem.Errorf(problem.CodeRunFailed, "%s did not pass the recovery test.", btrfs.Some(failed))
	case len(r.result.Places) == 0:
		return problem.Errorf(problem.CodePoolAbsent, "nothing was tested, because all disks are unplugged.")
	}
	return nil
}

// findCopies lists the visited place, or else the copies of this appliance's shares and those that it keeps for others.
func (r *rehearsing) findCopies(ctx context.Context) error {
	if err := r.visit(ctx, r.survey); err != nil || r.isVisit() {
		return err
	}
	r.askAll(ctx, r.survey)
	held, err := r.Inventory.ListInPools(ctx)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	for _, replica := range held.Items {
		isFetched := strings.HasPrefix(replica.Newest().Task, contact.RestoreTaskPrefix) && strings.HasSuffix(replica.Share, "@"+r.Name())
		if replica.ID.Source != r.Me && !replica.ID.Source.IsZero() && !isFetched {
			r.Restores.AddLocal(r.survey.finder, replica, replica)
		}
	}
	all, err := state.Read(r.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	r.senders = seq.Filter(all, func(t state.Task) bool {
		return t.Enabled && lifecycle.KindOf(t) == lifecycle.Replicate && r.isNamed(t.Share)
	})
	return nil
}

func (r *rehearsing) isVisit() bool { return r.survey.endVisit != nil }

// isNamed reports whether the options include a share.
func (r *rehearsing) isNamed(share string) bool {
	names := r.survey.options.Shares
	return len(names) == 0 || sharetree.OfNames(names).At(share).IsCovered()
}

// wouldRecover reports whether a recovery with these options restores the share of a replica.
func (r *rehearsing) wouldRecover(s *restore.Shelf) bool {
	return r.isNamed(s.ShareName()) && !s.IsGivenUp() && s.Copy.State != inventory.Promoted
}

// selectPlaces returns the requested places that have, or should have, copies of the requested shares.
func (r *rehearsing) selectPlaces() ([]place, error) {
	names := map[place]string{}
	shares := map[string]bool{}
	add := func(at place, share string) {
		appliance := r.Peers.NameOf(at.holder)
		vault, _ := model.VaultOf(at.pool)
		if slices.Contains([]string{"", appliance, at.pool, vault, appliance + ":" + at.pool}, r.survey.options.Place) {
			names[at] = appliance + ":" + at.pool
			shares[share] = true
		}
	}
	for _, s := range seq.Filter(r.survey.finder.Shelves, r.wouldRecover) {
		add(place{s.Copy.ID.Holder, s.Copy.PoolName}, s.ShareName())
	}
	for _, t := range r.senders {
		add(place{t.Target, t.TargetPool}, t.Share)
	}
	gaps := r.survey.finder.AllGaps()
	if wanted := r.survey.options.Place; wanted != "" && len(names) == 0 {
		return nil, problem.Errorf(problem.CodeReplicaNotFound, "no place called %.80q has such copies.", wanted).Hint(hint.Status)
	}
	for _, name := range r.survey.options.Shares {
		if !shares[name] {
			return nil, restore.WithGaps(problem.Errorf(problem.CodeShareNotFound, "no copy of a share called %.80q was found.", name), gaps)
		}
	}
	if len(names) == 0 {
		e := problem.Errorf(problem.CodeReplicaNotFound, "no copies were found to test.")
		return nil, restore.WithGaps(e, gaps).Hint(step.TestRecoveryFromAny().Intro("for a vault or disk of another appliance"))
	}
	return slices.SortedFunc(maps.Keys(names), func(a, b place) int { return cmp.Compare(names[a], names[b]) }), nil
}

// placeTest is a TestedPlace with the conclusion that may be drawn from it.
type placeTest struct {
	TestedPlace
	hasFaultyCopy bool // as opposed to a test that could not be run
}

func (r *rehearsing) testPlace(ctx context.Context, at place, senders []state.Task) placeTest {
	test := placeTest{Place: r.Peers.NameOf(at.holder) + ":" + at.pool}
	there := seq.Filter(r.survey.finder.Shelves, func(s *restore.Shelf) bool {
		return s.Copy.ID.Holder == at.holder && s.Copy.PoolName == at.pool
	})
	var sources []certs.ID
	for _, s := range there {
		if !slices.Contains(sources, s.Copy.ID.Source) {
			sources = append(sources, s.Copy.ID.Source)
			r.testShares(ctx, &test, seq.Filter(there, func(other *restore.Shelf) bool { return other.Copy.ID.Source == s.Copy.ID.Source }))
		}
	}
	gaps := restore.SortGaps(r.survey.finder.GapsAt(at.holder, at.pool))
	test.Plan.Add(restore.Plan{Gaps: gaps})
	test.hasFaultyCopy = test.hasFaultyCopy && len(gaps) == 0
	for _, gap := range gaps {
		test.Failures = append(test.Failures, phrase.Of(gap.Describe("it")))
	}
	for _, t := range senders {
		if len(gaps) == 0 && !slices.ContainsFunc(there, func(s *restore.Shelf) bool { return s.IsWrittenBy(t) }) {
			test.Failures = append(test.Failures, phrase.Sprintf("%s: it has no copy there", t.Share))
		}
	}
	return test
}

// testShares tests the replicas that one source has in one place.
func (r *rehearsing) testShares(ctx context.Context, test *placeTest, shelves []*restore.Shelf) {
	f := r.Restores.NewFinder(ctx)
	f.Shelves = shelves
	f.IsOnHolder = true
	slices.SortStableFunc(shelves, func(a, b *restore.Shelf) int { return cmp.Compare(a.ShareName(), b.ShareName()) })
	tested := map[btrfs.UUID]bool{} // the parts
	for _, s := range seq.Filter(shelves, r.wouldRecover) {
		if tested[s.Copy.Share] || ctx.Err() != nil {
			continue
		}
		r.progress.Step("%s from %s", s.ShareName(), test.Place)
		result, err := r.testShare(ctx, f, s)
		for _, part := range result.Parts {
			tested[part.Share] = part.State == nesting.Found
		}
		test.Plan.Add(restore.Plan{Parts: result.Plan.Parts, Gaps: result.Plan.Gaps})
		if cmp.Or(result.Plan.Space...).Need >= cmp.Or(test.Plan.Space...).Need { // the largest share decides
			test.Plan.Space = result.Plan.Space
		}
		for _, notice := range result.Notices {
			notice.Share = s.ShareName()
			test.Notices = append(test.Notices, notice)
		}
		if err != nil {
			test.Failures = append(test.Failures, phrase.Sprintf("%s: %s", s.ShareName(), restore.Reason(err)))
			test.hasFaultyCopy = test.hasFaultyCopy || !slices.Contains(restore.Obstacles, problem.AsError(err).Code)
		}
	}
}

func (r *rehearsing) testShare(ctx context.Context, f *restore.Finder, s *restore.Shelf) (restore.Planned, error) {
	view, err := r.scratchPool(s)
	if err != nil {
		return restore.Planned{}, err
	}
	if view, err = r.Pools.Claim(ctx, view, false); err != nil {
		return restore.Planned{}, err
	}
	pool, leave, err := r.Pools.Writable(ctx, view.UUID, view.Name)
	if err != nil {
		return restore.Planned{}, err
	}
	defer leave()
	o := &restore.Order{
		Fetcher: r.Restores.NewFetcher(f, pool, r.progress), As: s.ShareName(), Accept: r.survey.options.Accept,
		Purpose: restore.ForTest, Subject: s.ShareName(), Shelves: []*restore.Shelf{s},
	}
	result, err := o.Rehearse(ctx)
	if err != nil {
		return result.Planned, err
	}
	if i := slices.IndexFunc(result.Plan.Parts, func(p restore.PlannedPart) bool { return p.Damage }); i >= 0 {
		return result.Planned, problem.Errorf(problem.CodeSnapshotDamaged, "the newest snapshot of %s is damaged.", result.Plan.Parts[i].Name)
	}
	if nesting.ContentOf(result.Parts) == model.Emptied {
		return result.Planned, problem.Errorf(problem.CodeRestoreIncomplete, "the patterns leave out every file.")
	}
	return result.Planned, result.Incomplete(o.As)
}

// scratchPool returns the pool in which a share is assembled. A replica that is kept for another appliance needs no space.
func (r *rehearsing) scratchPool(s *restore.Shelf) (pools.View, error) {
	if s.Stored != nil {
		return s.Stored.Pool, nil
	}
	candidates := seq.Filter(r.Pools.List(), func(v pools.View) bool { return v.IsOpen() && v.UUID != s.Copy.ID.Pool })
	given := r.survey.options.Pool
	if i := slices.IndexFunc(candidates, func(v pools.View) bool { return v.Name == cmp.Or(given, s.Task.PoolName) }); i >= 0 {
		return candidates[i], nil
	}
	if len(candidates) == 1 && given == "" {
		return candidates[0], nil
	}
	return pools.View{}, problem.Usage("choose a writable pool other than that of the copy%s", phrase.ForTerminal(" with --pool"))
}

// record stores the result for status. Only a test of all shares counts as a pass.
func (r *rehearsing) record(at place, test placeTest) error {
	hasPassed := len(test.Failures) == 0 && len(r.survey.options.Shares) == 0
	if r.isVisit() || (!hasPassed && !test.hasFaultyCopy) {
		return nil
	}
	return r.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			i := slices.IndexFunc(me.RecoveryTests, func(t state.RecoveryTest) bool { return t.Holder == at.holder && t.Pool == at.pool })
			if i < 0 {
				i = len(me.RecoveryTests)
				me.RecoveryTests = append(me.RecoveryTests, state.RecoveryTest{Holder: at.holder, Pool: at.pool})
			}
			if hasPassed {
				me.RecoveryTests[i] = state.RecoveryTest{Holder: at.holder, Pool: at.pool, PassedAt: r.Now()}
			} else {
				me.RecoveryTests[i].FailedAt = r.Now()
			}
		})
	})
}
