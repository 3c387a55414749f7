package recovery

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/support/operation"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Outcome is the result of an operation of this package. It accompanies an error if shares were created.
type Outcome struct {
	Snapshot string // that a task restore used
	Plan     Plan
	Notices  []Notice
	Shares   []string // that a recovery has completed, as POOL:NAME
}

// RestoreTask starts to create a writable share from a snapshot of a task's share, wherever that is.
func (svc *Service) RestoreTask(ctx context.Context, t state.Task, req Request) (*operation.Handle[Outcome], error) {
	if req.As == "" {
		return nil, errNoName()
	}
	j := operation.Job{
		Kind: "restore", Subject: restoreSubject(t), Options: req.Accept,
		Description: fmt.Sprintf("the restore of %s as %q", cmp.Or(req.Snapshot.Text, "the newest snapshot"), req.As),
		CancelHint:  shell.Command("sudo btrmesh task cancel %s", t.Name),
	}
	return operation.Start(ctx, svc.Operations, j, func(ctx context.Context, o *operation.Operation) (Outcome, error) {
		return svc.restoreTask(ctx, t, req, progress{o}, false)
	})
}

// Recreate restores the deleted share of a task under its own name, from the named snapshot, and returns its estimated size.
func (svc *Service) Recreate(ctx context.Context, t state.Task, snapshot string, allowMissing bool) (bytes int64, err error) {
	req := Request{As: t.Share, Snapshot: Selector{Text: snapshot}, Accept: Tolerance{Missing: allowMissing}}
	outcome, err := svc.restoreTask(ctx, t, req, progress{}, false)
	for _, part := range outcome.Plan.Parts {
		bytes += part.Bytes
	}
	return bytes, withTaskRestore(err, t, req.Snapshot)
}

// PreviewTaskRestore returns what RestoreTask would do.
func (svc *Service) PreviewTaskRestore(ctx context.Context, t state.Task, req Request) (Outcome, error) {
	if req.As == "" {
		return Outcome{}, errNoName()
	}
	return svc.restoreTask(ctx, t, req, progress{}, true)
}

func errNoName() error { return control.Usage("give the name of the restored share with --as.") }

// RunningRestore returns the running restore of a task, or nil.
func (svc *Service) RunningRestore(t state.Task) *operation.Handle[Outcome] {
	return operation.Find[Outcome](svc.Operations, restoreSubject(t))
}

func restoreSubject(t state.Task) string { return "task " + t.Name }

func (svc *Service) restoreTask(ctx context.Context, t state.Task, req Request, p progress, dry bool) (Outcome, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
	if err != nil {
		return Outcome{}, err
	}
	defer leave()
	_, exists, err := svc.restoredPart(ctx, pool, req.As)
	if err != nil {
		return Outcome{}, err
	}
	if !exists {
		if err := svc.makeShare(ctx, pool, req.As, func() error { return nil }); err != nil { // before members are asked
			return Outcome{}, err
		}
	}
	f, err := svc.findCopiesOf(ctx, pool, t)
	if err != nil {
		return Outcome{}, err
	}
	f.wanted = req.Snapshot.Text
	req.Accept = req.Accept.withUncopied()
	o := svc.newFetcher(f, pool, p).orderOfTask(t, req)
	if exists {
		result, err := o.confirm(ctx, dry)
		return o.taskOutcome(result.planned), err
	}
	chosen, err := o.planWithParents(ctx)
	if err != nil || dry {
		return o.taskOutcome(chosen), err
	}
	result, err := o.createForTask(ctx, chosen)
	if err != nil {
		return Outcome{}, err
	}
	if err := result.incomplete(req.As); err != nil {
		return o.taskOutcome(result.planned), err
	}
	if isHidden := func(n Notice) bool { return n.Kind == NewerMayExist }; slices.ContainsFunc(result.notices, isHidden) {
		result.notices = slices.DeleteFunc(result.notices, isHidden)
		e := control.Errorf(control.CodeRestoreIncomplete, "%s was restored from snapshot %s, but a newer one may exist.",
			req.As, result.root.Name)
		hint := shell.Command("btrmesh snapshot list %s  # once it is available again", t.Name)
		return o.taskOutcome(result.planned), withGaps(e, result.plan.Gaps).Hint(hint)
	}
	return o.taskOutcome(result.planned), nil
}

func (p planned) outcome() Outcome {
	return Outcome{Snapshot: p.root.Name, Plan: p.plan, Notices: p.notices}
}

// taskOutcome describes a restore of the share of a task.
func (o *order) taskOutcome(p planned) Outcome {
	p.notices = slices.Concat(p.notices, o.stoppedParts(p.choice))
	return p.outcome()
}

// stoppedParts returns a notice for each part that stays empty, but has a copy from before its exclusion.
func (o *order) stoppedParts(c choice) []Notice {
	f := o.finder
	var notices []Notice
	for _, part := range c.parts {
		if part.State != nesting.Excluded || part.Tentative {
			continue
		}
		name := path.Join(o.task.Share, part.Path)
		tasks := f.tasksWhere(func(t state.Task) bool { return t.ShareUUID == part.Share || t.Share == name })
		if slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Enabled }) {
			continue
		}
		hasCopy := func(t state.Task) bool { return len(f.history(t.ShareUUID, f.siblingsOf(t))) > 0 }
		if i := slices.IndexFunc(tasks, hasCopy); i >= 0 {
			notices = append(notices, Notice{Kind: LeftOutStopped, Share: name, Task: tasks[i].Name})
		}
	}
	return notices
}

// createForTask is like create for the share of a task. If that gets its own name again, its next runs are prepared.
func (o *order) createForTask(ctx context.Context, p planned) (built, error) {
	result, err := o.assemble(ctx, p, func(a *assembling) error {
		if o.As == o.task.Share { // first, because no command would do it for a share that exists
			a.notices = append(a.notices, o.continueReplicas(ctx, a.placed)...)
		}
		if o.lacksOwnParent() {
			if err := makeParents(o.pool, o.As); err != nil {
				return fmt.Errorf("create the directories above %s: %w", o.As, err)
			}
		}
		return a.publish(ctx)
	})
	if err != nil {
		return built{}, err
	}
	for _, one := range result.placed {
		if tasks := o.finder.tasksOf(one.snapshot); len(tasks) > 0 && one.madeFrom.IsZero() {
			result.notices = append(result.notices, Notice{Kind: NotAnAncestor, Task: tasks[0].Name})
		}
	}
	return result, nil
}

// findCopiesOf asks the places that should have copies of the shares of some tasks, or of the subvolumes in them,
// and all others that are online.
func (svc *Service) findCopiesOf(ctx context.Context, pool *pools.Pool, asked ...state.Task) (*finder, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, err
	}
	f := svc.newFinder(ctx)
	f.tasks = slices.Clone(asked)
	for _, other := range table.Tasks {
		isAsked := slices.ContainsFunc(asked, func(t state.Task) bool { return t.Name == other.Name })
		if !isAsked && other.Pool == asked[0].Pool && lifecycle.KindOf(other).OfShare() {
			f.tasks = append(f.tasks, other)
		}
	}
	if err := svc.readOwn(ctx, f, pool); err != nil {
		return nil, err
	}
	expected := map[certs.ID]bool{}
	isInside := func(other state.Task) bool {
		return slices.ContainsFunc(asked, func(t state.Task) bool { return nesting.Contains(t.Share, other.Share) })
	}
	for _, member := range f.tasksWhere(isInside) {
		expected[member.Target] = true
		for _, c := range svc.Inventory.Current().CopiesOf(member.ShareUUID) {
			expected[c.ID.Holder] = true
		}
	}
	appliances := []certs.ID{svc.Me}
	for _, m := range svc.Peers.Others() {
		if expected[m.ID] || svc.Peers.Get(m.ID).IsAlive() {
			appliances = append(appliances, m.ID)
		}
	}
	hurried := svc.askPromptly(ctx, f, appliances)
	if err := svc.addPromoted(hurried, f, table); err != nil {
		return nil, err
	}
	// The tasks' own replicas are tried first.
	isOwn := func(s *shelf) bool { return slices.ContainsFunc(asked, s.isWrittenBy) }
	slices.SortStableFunc(f.shelves, func(a, b *shelf) int { return seq.TrueFirst(isOwn(a), isOwn(b)) })
	return f, nil
}

// addPromoted adds the local replicas that have the history of the shares of f from before their failover or failback.
func (svc *Service) addPromoted(ctx context.Context, f *finder, table shares.Table) error {
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	for _, r := range seq.Filter(replicas.Items, func(r inventory.Replica) bool { return r.ID.Source != svc.Me }) {
		c := svc.Inventory.Describe(r, svc.Now())
		i := slices.IndexFunc(f.tasks, func(t state.Task) bool { return svc.Inventory.Task(t).Of(table.Of(t)).Continues(c) })
		if i >= 0 {
			svc.addLocal(f, r, r).continuedBy = f.tasks[i].ShareUUID
		}
	}
	return nil
}

func (f *finder) siblingsOf(t state.Task) []state.Task {
	return f.tasksWhere(func(other state.Task) bool { return other.ShareUUID == t.ShareUUID })
}

// checkSearch fails if no snapshot of a task's share was found, or if a place that was not searched could change the
// choice for a time.
func (o *order) checkSearch(history []model.Snapshot, chosen model.Snapshot, found bool) error {
	f := o.finder
	t := *o.task
	gaps := o.gapsOfShare(f, f.siblingsOf(t), func(btrfs.UUID) bool { return false })
	listHint := shell.Command("btrmesh snapshot list %s", t.Name)
	switch {
	case len(gaps) > 0 && !found:
		e := control.Errorf(control.CodePeerUnreachable, "%s of %s was not found, and not every place could be searched.",
			describeWanted(o.Snapshot), t.Share)
		return withGaps(e, gaps).Hint(listHint)
	case len(gaps) > 0 && !o.Snapshot.Before.IsZero() && !followsBases(history, chosen, f.siblingsOf(t)):
		e := control.Errorf(control.CodePeerUnreachable, "the snapshots on %s cannot be listed. Give a snapshot by name.", gaps[0].Appliance)
		return e.Hint(listHint)
	case found:
		return nil
	case !o.Snapshot.Before.IsZero():
		e := fail.NoSnapshotBefore(o.Snapshot.Text)
		if len(history) > 0 {
			e = e.Fact("the oldest is %s", history[0].Name)
		}
		return e
	case t.LocalOnly:
		return control.Errorf(control.CodeRunFailed, "%s has no intact snapshot %s, and no target to fetch it from.",
			t.Name, cmp.Or(o.Snapshot.Text, t.LastCommitted)).Hint(listHint)
	default:
		return fail.SnapshotNotFound(t.Name, o.Snapshot.Text, newestNames(history))
	}
}

func describeWanted(which Selector) string {
	if which.IsNewest() {
		return "a snapshot"
	}
	return "snapshot " + which.Text
}

// maxNamedSnapshots limits the snapshot names in an error.
const maxNamedSnapshots = 40

func newestNames(history []model.Snapshot) []string {
	var names []string
	for _, s := range slices.Backward(history) {
		if s.IsUnmodified() && len(names) < maxNamedSnapshots {
			names = append(names, s.Name)
		}
	}
	return names
}

// followsBases reports whether no target has acknowledged a snapshot after s.
func followsBases(history []model.Snapshot, s model.Snapshot, tasks []state.Task) bool {
	position := func(origin btrfs.UUID) int {
		return slices.IndexFunc(history, func(other model.Snapshot) bool { return other.Origin == origin })
	}
	return !slices.ContainsFunc(tasks, func(t state.Task) bool {
		base := position(t.Base)
		return !t.Base.IsZero() && (base < 0 || base > position(s.Origin))
	})
}

// gapsOfShare returns the gaps in the places that have copies from the given tasks, except for the places
// whose newest snapshot isKnown accepts.
func (svc *Service) gapsOfShare(f *finder, tasks []state.Task, isKnown func(origin btrfs.UUID) bool) []model.Gap {
	var gaps []model.Gap
	inv := svc.Inventory.Current()
	for _, t := range tasks {
		hasNothingElse := t.Base.IsZero() || (isKnown(t.Base) && (t.Begun.IsZero() || isKnown(t.Begun)))
		if !t.LocalOnly && !hasNothingElse {
			gaps = append(gaps, f.gapsAt(t.Target, t.TargetPool)...)
		}
		for _, c := range inv.CopiesOf(t.ShareUUID) {
			if c.ID.Source != svc.Me && !isKnown(c.Snapshot) {
				gaps = append(gaps, f.gapsAt(c.ID.Holder, c.PoolName)...)
			}
		}
	}
	return sortGaps(gaps)
}

// needsBase reports whether the tasks of a fetched snapshot have no usable parent for their next runs.
func (f *finder) needsBase(s model.Snapshot) bool {
	tasks := f.tasksOf(s)
	hasParent := len(tasks) > 0 && slices.ContainsFunc(f.own, func(e catalog.Entry) bool { return e.Source.HeldBy(tasks[0].Name) })
	replacesDamaged := slices.ContainsFunc(f.own, func(e catalog.Entry) bool { return e.Origin == s.Origin })
	return !hasParent || replacesDamaged
}
