package catalog

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/plan"
)

// These rules keep the files that later snapshots lack although the share had them.
const (
	ruleMissingPart  = "part not copied"
	ruleIgnoredFiles = "has ignored files"
	ruleLastReadable = "last good version"
)

// addFallbackRules gives a rule to each snapshot on which a partial restore point depends. place may be nil.
func addFallbackRules(rules [][]string, history []model.Snapshot, place *nesting.Holdings) {
	isRetained := func(i int) bool { return len(rules[i]) > 0 || i == len(rules)-1 }
	for _, i := range model.LastBeforeGaps(history, isRetained) {
		rules[i] = append(rules[i], ruleLastReadable)
	}
	if place == nil {
		return
	}
	for _, i := range place.Fallbacks(history, isRetained) {
		rule := ruleMissingPart
		if place.IsEmptied(history[i+1]) {
			rule = ruleIgnoredFiles
		}
		if !slices.Contains(rules[i], rule) {
			rules[i] = append(rules[i], rule)
		}
	}
}

// PlanReplicaRetention applies a retention policy to a replica. base is the parent of the next run.
func (p *Pool) PlanReplicaRetention(ctx context.Context, replica receive.Replica, keep plan.Keep, base btrfs.UUID) (Plan, error) {
	h, err := p.readReplica(ctx, replica)
	if err != nil {
		return Plan{}, err
	}
	retention := replicaRetention(h.entries, keep, base, h.protections, h.clock)
	retention.replica = &replica
	retention.binning = h.binning(replica, keep)
	return retention, nil
}

// PruneReplica applies a retention policy to a replica, and returns the snapshots that it deleted.
func (p *Pool) PruneReplica(ctx context.Context, replica receive.Replica, keep plan.Keep, base btrfs.UUID) ([]Entry, error) {
	plans, err := p.PlanPruning(ctx, []Pruning{{Replica: replica, Keep: keep, Base: base}})
	if err != nil {
		return nil, err
	}
	deleted, err := p.Execute(ctx, plans[0])
	return deleted, errors.Join(err, p.expireBins(ctx, replica, keep))
}

// Pruning is a replica with the arguments of PlanReplicaRetention.
type Pruning struct {
	Replica receive.Replica
	Keep    plan.Keep
	Base    btrfs.UUID
}

// PlanPruning prepares replicas of one source for Execute, and returns their plans in the same order. It lists the pool at
// most once, and not at all if nothing can be deleted. A plan may then be empty.
func (p *Pool) PlanPruning(ctx context.Context, all []Pruning) ([]Plan, error) {
	for _, one := range all {
		if err := p.MarkInherited(one.Replica); err != nil { // a parent's mark is deleted with it
			return nil, err
		}
	}
	r, err := p.read()
	if err != nil {
		return nil, err
	}
	readProtections := sync.OnceValues(func() (protections, error) { return r.replicaProtections(ctx, all[0].Replica.Source) })
	mayBeDeleted := func(item Item) bool { return item.Delete && !p.isKnownPart(item.Local) }
	plans := make([]Plan, len(all))
	for i, one := range all {
		known, err := p.knownAbout(one.Replica)
		if err != nil {
			return nil, err
		}
		entries := r.replicaEntries(one.Replica, known)
		byItself := replicaRetention(entries, one.Keep, one.Base, protections{pins: r.pins}, r.clock)
		if !slices.ContainsFunc(byItself.Items, mayBeDeleted) {
			continue
		}
		listed := p.cache.awaitParts(entries[len(entries)-1].Snapshot)
		protected, err := readProtections()
		if err != nil {
			listed(nesting.NewHoldings()) // as if all parts were missing
			return nil, err
		}
		listed(protected.nesting.holdings)
		plans[i] = replicaRetention(entries, one.Keep, one.Base, protected, r.clock)
		plans[i].replica = &one.Replica
		plans[i].binning = r.binning(one.Replica, one.Keep)
	}
	return plans, nil
}

// protectedHistory is the input of a plan.
type protectedHistory struct {
	reading
	entries     []Entry
	protections protections
}

func (p *Pool) readReplica(ctx context.Context, replica receive.Replica) (protectedHistory, error) {
	known, err := p.knownAbout(replica)
	if err != nil {
		return protectedHistory{}, err
	}
	r, err := p.read()
	if err != nil {
		return protectedHistory{}, err
	}
	protections, err := r.replicaProtections(ctx, replica.Source)
	if err != nil {
		return protectedHistory{}, err
	}
	return protectedHistory{r, r.replicaEntries(replica, known), protections}, nil
}

func (r reading) replicaProtections(ctx context.Context, source string) (protections, error) {
	related, err := r.replicaNesting(ctx, source)
	if err != nil {
		return protections{}, err
	}
	return r.protections(related)
}

func replicaRetention(entries []Entry, keep plan.Keep, base btrfs.UUID, protections protections, clock model.Clock) Plan {
	newest := entries[len(entries)-1]
	candidates := make([]candidate, len(entries))
	var current []plan.Snapshot
	for i, e := range entries {
		// share stays zero: all snapshots that are not archived belong to one share.
		candidates[i] = candidate{needed: e.Origin == base, archived: !isSameHistory(e, newest)}
		if candidates[i].archived {
			continue
		}
		s := planned(e.Snapshot, i)
		s.Received = e.Received.Received
		if s.Received.After(clock.Now) { // commit times stay ahead after the clock is corrected
			s.Received = cmp.Or(e.Received.Arrived, s.Received)
		}
		current = append(current, s)
	}
	keep.SteadySince = clock.SteadySince
	rules := make([][]string, len(entries))
	for _, v := range plan.Retain(keep, current, map[btrfs.UUID]string{base: string(Needed)}, clock.Now) {
		rules[v.CTransID] = v.Reasons
	}
	for i, e := range entries {
		if protections.setHasPin(e.Local, model.PinBaseline) {
			rules[i] = append(rules[i], "guard baseline")
		}
	}
	history := Snapshots(entries)
	for _, i := range append(model.SideTips(history), model.Witnesses(history)...) {
		rules[i] = append(rules[i], "other branch")
	}
	for _, i := range model.LastWithIgnoredFiles(history) {
		rules[i] = append(rules[i], ruleIgnoredFiles)
	}
	addFallbackRules(rules, history, protections.nesting.holdings)
	return newRetentionPlan(entries, rules, candidates, protections)
}

// planned converts a snapshot for plan.Retain. Its position in the history takes the place of the
// transaction ID, which starts again when a disk is replaced.
func planned(s model.Snapshot, position int) plan.Snapshot {
	return plan.Snapshot{
		UUID: s.Origin, CTransID: uint64(position), Taken: s.Taken, Name: s.Name, ReadOnly: true, Modified: !s.IsUnmodified(),
		Era: s.Provenance.Era, UTCOffset: s.Provenance.UTCOffset, Interim: s.Provenance.Interim,
	}
}
