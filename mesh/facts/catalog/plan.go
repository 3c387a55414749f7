package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/seq"
)

// Plan is the decision about every snapshot of a replica or of the tasks of a share.
type Plan struct {
	Items []Item // oldest first

	cause   Cause
	nesting relations
	replica *receive.Replica // nil on a source
	binning binning          // zero unless retention deletes from a replica
	tasks   []string         // whose holds end
}

// Item is one snapshot of a Plan.
type Item struct {
	Entry
	Selected bool     // its deletion was asked for
	KeptBy   []string // the rules and objections that keep it; set only for retention
	Lacking  []string // the paths of the parts that make its restore point partial; set only by WithGaps
	Ruling
}

// newPlan rules on entries, which candidates correspond to. It completes the candidates with the facts
// that are the same for every cause.
func newPlan(cause Cause, entries []Entry, candidates []candidate, protections protections) Plan {
	for i, e := range entries {
		candidates[i].condition = e.Condition
		candidates[i].protected = protections.of(e)
	}
	plan := Plan{Items: make([]Item, len(entries)), cause: cause, nesting: protections.nesting}
	for i, ruling := range checkDelete(cause, candidates) {
		plan.Items[i] = Item{Entry: entries[i], Selected: candidates[i].selected, Ruling: ruling}
	}
	return plan
}

// newRetentionPlan selects the entries that no rule keeps, and rules on them.
func newRetentionPlan(entries []Entry, rules [][]string, candidates []candidate, protections protections) Plan {
	for i := range candidates {
		candidates[i].selected = len(rules[i]) == 0
	}
	plan := newPlan(Retention, entries, candidates, protections)
	for i, item := range plan.Items {
		plan.Items[i].KeptBy = rules[i]
		objection := cmp.Or(item.Objection, candidates[i].protected)
		isRoutine := objection == IsPart && !item.Selected // the members of a set have the same rules
		if objection != "" && !isRoutine {
			plan.Items[i].KeptBy = append(rules[i], string(objection))
		}
	}
	return plan
}

// WithGaps returns the items of a plan for retention, with their missing parts.
func (plan Plan) WithGaps() []Item {
	items := slices.Clone(plan.Items)
	for i, item := range items {
		for _, part := range plan.nesting.holdings.Resolve(item.Snapshot).Lacking() {
			items[i].Lacking = append(items[i].Lacking, part.Path)
		}
	}
	return items
}

// Doomed returns the snapshots that the plan deletes.
func (plan Plan) Doomed() []Item {
	return seq.Filter(plan.Items, func(item Item) bool { return item.Delete })
}

// Refusal returns the newest selected snapshot that the plan keeps, or nil.
func (plan Plan) Refusal() *ProtectedError {
	for _, item := range slices.Backward(plan.Items) {
		if item.Selected && !item.Delete {
			return &ProtectedError{item.Name, item.Objection}
		}
	}
	return nil
}

// Spare makes the plan keep the snapshots that it would delete and that keep accepts.
func (plan Plan) Spare(keep func(Item) bool) {
	for i, item := range plan.Items {
		if item.Delete && keep(item) {
			plan.Items[i].Delete = false
		}
	}
}

// IsPartOfOther reports whether a snapshot that is not in a set of local UUIDs lists item as a part.
func (plan Plan) IsPartOfOther(item Item, set map[btrfs.UUID]bool) bool {
	return slices.ContainsFunc(plan.nesting.partOf[item.Local], func(outer btrfs.UUID) bool { return !set[outer] })
}

// Execute deletes the snapshots that a plan dooms, except those that have become protected since. It
// continues after a failure, so it returns the snapshots that it did delete beside any error. A source
// snapshot that another task holds stays in the pool.
func (p *Pool) Execute(ctx context.Context, plan Plan) (deleted []Entry, err error) {
	var failures []error
	for _, item := range plan.Doomed() {
		if err := p.delete(ctx, plan, item.Entry); err != nil {
			failures = append(failures, fmt.Errorf("delete %s: %w", item.Name, err))
			continue
		}
		deleted = append(deleted, item.Entry)
	}
	return deleted, errors.Join(failures...)
}

func (p *Pool) delete(ctx context.Context, plan Plan, e Entry) error {
	done, err := p.reserve(plan.cause, e, plan.nesting)
	if err != nil {
		return err
	}
	defer done()
	if plan.replica != nil {
		if err := p.saveDeleted(ctx, plan, e); err != nil {
			return err
		}
		if err := p.disk.Delete(ctx, *plan.replica, e.Received); err != nil {
			return err
		}
	}
	for _, task := range plan.tasks {
		if !e.Source.HeldBy(task) && !InBacklog(e.Source, task) {
			continue
		}
		if err := EndHolds(ctx, p.disk, e.Source, task); err != nil {
			return err
		}
	}
	return p.forget(e.Local)
}

// DeleteReplica carries out a plan of PlanReplicaDeletion. It deletes nothing if a snapshot is protected.
func (p *Pool) DeleteReplica(ctx context.Context, plan Plan) error {
	if refusal := plan.Refusal(); refusal != nil {
		return refusal
	}
	for _, item := range plan.Items {
		if item.Local.IsZero() { // its data cannot be opened, so nobody reads it
			continue
		}
		done, err := p.reserve(plan.cause, item.Entry, plan.nesting)
		if err != nil {
			return err
		}
		defer done()
	}
	if _, err := p.DeleteBins(ctx, *plan.replica, func(receive.Bin) bool { return true }); err != nil {
		return err
	}
	if err := p.disk.DeleteAll(ctx, *plan.replica); err != nil {
		return err
	}
	return p.sweepRecords()
}

// Discard ends the holds of a task on a snapshot that it took but did not send, unless it is protected.
func (p *Pool) Discard(ctx context.Context, snap btrfs.Snapshot, task string) error {
	r, err := p.read()
	if err != nil {
		return err
	}
	return p.delete(ctx, Plan{cause: Retention, tasks: []string{task}}, r.sourceEntry(snap))
}

// DiscardCopies ends all holds of a finished restore task. They are copies of snapshots in a replica.
func (p *Pool) DiscardCopies(ctx context.Context, task string) error {
	if _, err := p.disk.ReleaseAll(ctx, task); err != nil {
		return err
	}
	return p.sweepRecords()
}
