package catalog

import (
	"context"
	"slices"
	"strconv"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// TaskState is what a task knows about its target when its local snapshots are pruned.
type TaskState struct {
	Task state.Task
	// Asked means that OnTarget is the target's answer in the current run. Otherwise the target is
	// assumed to have every snapshot that is not in the backlog.
	Asked    bool
	OnTarget []wire.Held  // newest first; at most wire.MaxHeld
	Needed   []btrfs.UUID // the snapshot that is being sent and its parent
	// DamagedShares lists the subvolumes whose snapshots on the target are damaged. The local snapshots
	// of an earlier, unrelated one may be its last good copy.
	DamagedShares []btrfs.UUID
	// CopiedUntil is the time up to which another place stands in for a target that is away. Snapshots
	// until then are not kept for the target's sake. Zero means none.
	CopiedUntil time.Time
}

// PlanTaskRetention applies the retention policies of a task to its local snapshots.
func (p *Pool) PlanTaskRetention(ctx context.Context, s TaskState) (Plan, error) {
	plans, err := p.PlanTaskRetentions(ctx, []TaskState{s})
	if err != nil {
		return Plan{}, err
	}
	return plans[0], nil
}

// PlanTaskRetentions is like PlanTaskRetention for several tasks, and reads the pool once. The result
// corresponds to states.
func (p *Pool) PlanTaskRetentions(ctx context.Context, states []TaskState) ([]Plan, error) {
	r, err := p.readSource(ctx)
	if err != nil {
		return nil, err
	}
	return r.taskRetentions(states), nil
}

func (r sourceReading) taskRetentions(states []TaskState) []Plan {
	reversions := r.stored.reversions()
	held := byHolder(r.all)
	plans := make([]Plan, len(states))
	for i, s := range states {
		entries := r.history(s.Task, held[s.Task.Name])
		if origin, isNeeded := reversions.cloneSource(s.Task, entries); isNeeded {
			s.Needed = append(slices.Clone(s.Needed), origin)
		}
		plans[i] = taskRetention(s, entries, r.protected, r.clock.Now)
	}
	return plans
}

// PruneTask applies the retention policies of a task, and returns the snapshots that it released.
func (p *Pool) PruneTask(ctx context.Context, s TaskState) ([]Entry, error) {
	held, err := p.disk.SnapshotsHeldBy(ctx, s.Task.Name, BacklogHolder(s.Task.Name))
	if err != nil {
		return nil, err
	}
	if len(held) == 0 || (len(held) == 1 && s.keepsAlone(held[0])) {
		return nil, nil
	}
	r, err := p.readAround(ctx, s.Task, held)
	if err != nil {
		return nil, err
	}
	return p.Execute(ctx, r.taskRetentions([]TaskState{s})[0])
}

// keepsAlone reports whether retention certainly keeps snap if the task has no other: a run uses it, or it is
// the parent of the next one.
func (s TaskState) keepsAlone(snap btrfs.Snapshot) bool {
	isOnTarget := slices.ContainsFunc(s.OnTarget, func(held wire.Held) bool { return held.UUID == snap.Origin })
	return slices.Contains(s.Needed, snap.Origin) || (s.Asked && isOnTarget)
}

// ThinBacklog deletes the waiting snapshots of a task that neither side would keep. If space is low, it
// also deletes half of the rest. It returns the snapshots that it released. See TaskState for copiedUntil.
func (p *Pool) ThinBacklog(ctx context.Context, t state.Task, copiedUntil time.Time, lowSpace bool) ([]Entry, error) {
	h, err := p.readTasks(ctx, t)
	if err != nil {
		return nil, err
	}
	s := TaskState{Task: t, Needed: []btrfs.UUID{t.Begun}, CopiedUntil: copiedUntil}
	retention := taskRetention(s, h.entries, h.protections, h.clock.Now)
	if lowSpace {
		retention = backlogThinning(t, retention, h.protections, p.exists)
	}
	retention.Spare(func(item Item) bool { return !InBacklog(item.Source, t.Name) })
	return p.Execute(ctx, retention)
}

// sourceReading is a reading with source snapshots and their protections.
type sourceReading struct {
	reading
	all       []btrfs.Snapshot
	protected protections
}

func (p *Pool) readSource(ctx context.Context) (sourceReading, error) {
	r, err := p.read()
	if err != nil {
		return sourceReading{}, err
	}
	all, err := p.disk.Snapshots.Snapshots(ctx)
	if err != nil {
		return sourceReading{}, err
	}
	return r.withSource(all)
}

// readAround is like readSource, but may omit the snapshots that cannot affect the given ones of t.
func (p *Pool) readAround(ctx context.Context, t state.Task, snapshots []btrfs.Snapshot) (sourceReading, error) {
	r, err := p.read()
	if err != nil {
		return sourceReading{}, err
	}
	if len(r.pins) > 0 { // a pin also protects the snapshots that were taken with it
		return p.readSource(ctx)
	}
	hasHeirs := func(snap btrfs.Snapshot) bool {
		recorded := r.stored.of(snap.UUID).Provenance
		return recorded != nil && !recorded.StandsAlone()
	}
	if t.LocalOnly && slices.ContainsFunc(snapshots, hasHeirs) { // the snapshots of those subvolumes decide
		return p.readSource(ctx)
	}
	enclosing, err := r.enclosing(snapshots)
	if err != nil {
		return sourceReading{}, err
	}
	return r.withSource(slices.Concat(snapshots, enclosing))
}

func (r reading) withSource(all []btrfs.Snapshot) (sourceReading, error) {
	nesting, err := r.sourceNesting(all)
	if err != nil {
		return sourceReading{}, err
	}
	protected, err := r.protections(nesting)
	if err != nil {
		return sourceReading{}, err
	}
	return sourceReading{r, all, protected}, nil
}

// readTasks reads the snapshots that any of the tasks holds.
func (p *Pool) readTasks(ctx context.Context, tasks ...state.Task) (protectedHistory, error) {
	r, err := p.readSource(ctx)
	if err != nil {
		return protectedHistory{}, err
	}
	held := map[btrfs.UUID]Entry{}
	for _, t := range tasks {
		for _, e := range r.history(t, r.all) {
			e.Abandoned = e.Abandoned || held[e.Local].Abandoned
			e.isSent = e.isSent || held[e.Local].isSent
			held[e.Local] = e
		}
	}
	h := protectedHistory{reading: r.reading, protections: r.protected}
	for _, snap := range r.all {
		if e, isHeld := held[snap.UUID]; isHeld {
			h.entries = append(h.entries, e)
		}
	}
	return h, nil
}

// exists reports whether a subvolume is known to exist.
func (p *Pool) exists(subvolume btrfs.UUID) bool {
	_, err := p.disk.Subvolume(subvolume)
	return err == nil
}

// assume completes the state of a task whose target was not asked.
func (s TaskState) assume(entries []Entry) TaskState {
	if s.Asked || s.Task.LocalOnly {
		return s
	}
	s.Needed = append(slices.Clone(s.Needed), s.Task.Base)
	for _, e := range slices.Backward(entries) {
		if !InBacklog(e.Source, s.Task.Name) {
			s.OnTarget = append(s.OnTarget, wire.Held{UUID: e.Origin, Taken: e.Taken})
		}
	}
	return s
}

func taskRetention(s TaskState, entries []Entry, protections protections, now time.Time) Plan {
	s = s.assume(entries)
	t := s.Task
	onTarget := map[btrfs.UUID]bool{}
	for _, held := range s.OnTarget {
		onTarget[held.UUID] = true
	}
	replicated := map[btrfs.UUID]bool{} // subvolumes of which the target has a whole snapshot
	lastSent := -1
	for i, e := range entries {
		replicated[e.Share] = replicated[e.Share] || (onTarget[e.Origin] && !t.IgnoresFiles())
		if onTarget[e.Origin] || e.Origin == t.Base {
			lastSent = i
		}
	}
	var history, common, deliverable []model.Snapshot
	for i, e := range entries {
		waits := InBacklog(e.Source, t.Name)
		if i <= lastSent || waits || t.LocalOnly { // otherwise a failed run left it
			history = append(history, e.Snapshot)
		}
		if onTarget[e.Origin] || s.mayBeOmitted(i, entries, onTarget) {
			common = append(common, e.Snapshot)
		}
		if waits || onTarget[e.Origin] {
			deliverable = append(deliverable, e.Snapshot)
		}
	}
	byPolicy := retained(t, t.SourceRetention(), history, now)
	parents := retained(t, strconv.FormatInt(max(t.KeepSource, 1), 10), common, now)
	wanted := s.wantedByTarget(deliverable, now)

	rules := make([][]string, len(entries))
	candidates := make([]candidate, len(entries))
	for i, e := range entries {
		waits := InBacklog(e.Source, t.Name)
		rules[i] = slices.Clone(byPolicy[e.Origin])
		if len(rules[i]) == 0 && len(parents[e.Origin]) > 0 {
			rules[i] = []string{string(Needed)}
		}
		if waits && !onTarget[e.Origin] && len(wanted[e.Origin]) > 0 && e.Taken.After(s.CopiedUntil) {
			rules[i] = append(rules[i], "not sent")
		}
		livesOn := e.Share == t.ShareUUID || e.Share == shares.Lineage(t)
		isOnlyHistory := t.LocalOnly || waits || slices.Contains(s.DamagedShares, e.Share)
		candidates[i] = candidate{
			share:     e.Share,
			needed:    slices.Contains(s.Needed, e.Origin),
			archived:  !livesOn && !e.isCopy() && isOnlyHistory,
			redundant: livesOn || e.isCopy() || replicated[e.Share],
		}
	}
	if t.LocalOnly { // otherwise the target keeps the history
		addFallbackRules(rules, history, protections.nesting.holdings)
	}
	retention := newRetentionPlan(entries, rules, candidates, protections)
	retention.tasks = []string{t.Name}
	return retention
}

// mayBeOmitted reports whether the target may hold entries[i] although its list, which is full, does not say so.
func (s TaskState) mayBeOmitted(i int, entries []Entry, onTarget map[btrfs.UUID]bool) bool {
	if len(s.OnTarget) < wire.MaxHeld {
		return false
	}
	isListed := func(e Entry) bool { return onTarget[e.Origin] }
	return slices.ContainsFunc(entries[i:], isListed) || !slices.ContainsFunc(entries, isListed)
}

// wantedByTarget returns the reasons that the target would have to keep snapshots once it has received
// the backlog. local is the backlog together with the common snapshots.
func (s TaskState) wantedByTarget(local []model.Snapshot, now time.Time) map[btrfs.UUID][]string {
	var remote []model.Snapshot
	for _, held := range slices.Backward(s.OnTarget) {
		remote = append(remote, model.Snapshot{Origin: held.UUID, Taken: held.Taken, Condition: model.Intact})
	}
	return retained(s.Task, s.Task.KeepTarget, model.MergeFor(s.Task.ShareUUID, local, remote), now)
}

// retained applies one of the policies of a task to a history. A policy that cannot be read keeps everything.
func retained(t state.Task, policy string, history []model.Snapshot, now time.Time) map[btrfs.UUID][]string {
	keep, err := plan.ParseKeep(policy)
	if err != nil {
		keep.Last = len(history)
	}
	if !t.LocalDays {
		history = slices.Clone(history)
		for i := range history {
			history[i].Provenance.UTCOffset = 0
		}
	}
	return RetainedBy(keep, history, now)
}

// RetainedBy returns the rules of keep that select each snapshot of a history, by origin. It knows no pins and no parts.
func RetainedBy(keep plan.Keep, history []model.Snapshot, now time.Time) map[btrfs.UUID][]string {
	snapshots := make([]plan.Snapshot, len(history))
	for i, s := range history {
		snapshots[i] = planned(s, i)
	}
	reasons := map[btrfs.UUID][]string{}
	for _, v := range plan.Retain(keep, snapshots, nil, now) {
		if v.Keep {
			reasons[v.UUID] = v.Reasons
		}
	}
	return reasons
}

// backlogThinning extends a retention plan by half of the backlog that it keeps. It leaves the snapshots of
// a share that is gone, which the share cannot replace.
func backlogThinning(t state.Task, retention Plan, protections protections, exists func(btrfs.UUID) bool) Plan {
	entries := make([]Entry, len(retention.Items))
	candidates := make([]candidate, len(retention.Items))
	var dispensable []int
	for i, item := range retention.Items {
		entries[i] = item.Entry
		isNeeded := item.Origin == t.Base || item.Origin == t.Begun
		candidates[i] = candidate{share: item.Share, selected: item.Delete, redundant: true}
		isKeptForTarget := InBacklog(item.Source, t.Name) && !item.Delete && !isNeeded
		if isKeptForTarget && protections.of(item.Entry) == "" && exists(item.Share) {
			dispensable = append(dispensable, i)
		}
	}
	for _, i := range thin(dispensable) {
		candidates[i].selected = true
	}
	thinning := newPlan(Retention, entries, candidates, protections)
	thinning.tasks = retention.tasks
	return thinning
}
