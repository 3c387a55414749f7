package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A failover and a failback are both takeovers: the newest state of another appliance's share becomes the live share
// here, and is replicated back. If this appliance had the share before, its own subvolumes get that state in place.
// Otherwise the replica is promoted.

// TakeoverRequest selects the shares of a failover or failback.
type TakeoverRequest struct {
	Source state.Peer
	Shares []string // as named on Source; none means all
	Back   bool     // the shares belong here, and Source has stood in
	Accept Tolerance
}

func (req TakeoverRequest) kind() model.ReversionKind {
	if req.Back {
		return model.FailedBack
	}
	return model.FailedOver
}

// Takeover returns the work of a failover or failback. A share that fails does not stop the others.
func (svc *Service) Takeover(req TakeoverRequest) ShareWork {
	type options struct {
		source certs.ID
		accept Tolerance
	}
	job := newJob(string(req.kind()), req.Shares, options{req.Source.ID, req.Accept})
	return ShareWork{svc: svc, job: job, do: func(ctx context.Context, p progress, dry bool) (Changes, error) {
		t := &takingOver{Service: svc, req: req, progress: p, dry: dry, included: map[btrfs.UUID]bool{}}
		err := t.run(ctx)
		return t.result, err
	}}
}

// takingOver is one execution of a TakeoverRequest.
type takingOver struct {
	*Service
	req      TakeoverRequest
	progress progress
	dry      bool

	table     shares.Table        // before any share is changed
	reachable bool                // the source has just reported
	included  map[btrfs.UUID]bool // the source's subvolumes that are parts of a share that was dealt with
	result    Changes
}

func (t *takingOver) run(ctx context.Context) error {
	unsent, err := t.awaitSource(ctx)
	if err != nil {
		return err
	}
	if len(unsent) > 0 { // only in a dry run
		t.result.Shares = unsent
		return nil
	}
	done, err := t.takeTurn(ctx, t.progress, t.dry)
	if err != nil {
		return err
	}
	defer done()
	if t.table, err = state.Read(t.Store, shares.Read); err != nil {
		return err
	}
	replicas, err := t.selectReplicas(ctx)
	if err != nil {
		return err
	}
	var taken []inventory.Replica // corresponds to t.result.Shares
	for _, r := range replicas {
		if t.included[r.Newest().ShareUUID] {
			continue
		}
		change, err := t.takeOver(ctx, r)
		change.Share = cmp.Or(change.Share, t.shareName(r))
		change.Pool = r.Pool.Name
		change.Err = err
		t.result.Shares = append(t.result.Shares, change)
		taken = append(taken, r)
	}
	if err := t.inheritTasks(ctx); err != nil {
		return err
	}
	t.protectAll(ctx, taken) // afterwards, so that no share stays unavailable meanwhile
	return t.result.failure()
}

// shareName returns the name that the share of a replica has on its source.
func (t *takingOver) shareName(r inventory.Replica) string { return t.Holders.Describe(r).ShareName() }

func (t *takingOver) takeOver(ctx context.Context, r inventory.Replica) (Change, error) {
	t.progress.step("%s: taking over", t.shareName(r))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := t.Pools.Use(ctx, r.Pool, cancel)
	if err != nil {
		return Change{}, err
	}
	defer leave()
	o, err := t.orderOfReplica(ctx, pool, r, Request{As: t.shareName(r), Accept: t.req.Accept})
	if err != nil {
		return Change{}, err
	}
	o.progress = t.progress
	o.handedOver = t.handedOverIn(r)
	c, err := o.choose(ctx)
	if err != nil {
		return Change{}, err
	}
	for _, part := range c.parts {
		t.included[part.Share] = true
	}
	shares, err := t.boundShares(ctx, pool)
	if err != nil {
		return Change{}, err
	}
	former, hadShare := t.formerShare(shares, r)
	reversions, err := t.Catalog.In(pool).Reversions()
	if err != nil {
		return Change{}, err
	}
	if pending, isPending := reversions.Pending(former.UUID); isPending && pending.Kind.IsTakeover() {
		return t.resume(ctx, pool, pending, t.progress, t.dry)
	}
	switch {
	case r.Promoted != nil:
		return t.describePromoted(ctx, pool, r, reversions)
	case hadShare:
		return t.inPlace(ctx, o, c, shares, former)
	}
	name, renamed, err := t.standInName(ctx, o)
	if err != nil {
		return Change{}, err
	}
	o.As = name
	promoted, err := o.promote(ctx, t.dry)
	change := Change{
		Share: o.As, Path: path.Join(pool.Path, o.As), Nested: countFound(c.parts),
		Snapshot: promoted.Snapshot.Name, Taken: promoted.Snapshot.Taken, Plan: promoted.Plan, Notices: slices.Concat(renamed, promoted.Notices),
	}
	return change, withoutOtherName(err, shell.Command("to use another name: sudo btrmesh replica promote %s", r.Address))
}

func countFound(parts []nesting.Part) int {
	return len(seq.Filter(parts, func(p nesting.Part) bool { return p.State == nesting.Found }))
}

// describePromoted reports a takeover that has already finished, perhaps unseen after a crash.
func (svc *Service) describePromoted(
	ctx context.Context, pool *pools.Pool, r inventory.Replica, reversions catalog.Reversions,
) (Change, error) {
	share, err := pool.ShareByUUID(ctx, r.Promoted.UUID)
	if err != nil {
		return Change{}, fmt.Errorf("find the promoted share: %w", err)
	}
	change := Change{Share: share.Name, Path: share.Path, Unchanged: true}
	if last, found := reversions.Of(share.UUID); found && last.Kind.IsTakeover() {
		change.Notices, err = svc.readInterimPins(ctx, pool, last)
	}
	return change, err
}

// formerShare returns the local share whose history the share of a replica continues.
func (t *takingOver) formerShare(shares map[string]boundShare, r inventory.Replica) (boundShare, bool) {
	for _, s := range shares {
		if slices.ContainsFunc(s.tasks, func(own state.Task) bool { return t.continues(r, own) }) {
			return s, true
		}
	}
	return boundShare{}, false
}

// continues reports whether the share of a replica was promoted from the replica of a local task.
func (t *takingOver) continues(r inventory.Replica, own state.Task) bool {
	if own.Target != r.ID.Source || own.Pool != r.ID.Pool || lifecycle.KindOf(own) != lifecycle.Replicate {
		return false
	}
	newest := r.NewestEntry()
	record := t.table.Of(own)
	if r.Promoted != nil && r.Promoted.UUID == own.ShareUUID { // by an earlier attempt
		return true
	}
	if shares.HasMoved(record.Role) && newest.ShareID() == record.ID {
		return true
	}
	// The share may not have noticed the failover, and the snapshots of an earlier release have no ID.
	if promoted := t.promotionOf(own).Subvolume; promoted == newest.Share || promoted == newest.Lineage {
		return !promoted.IsZero()
	}
	// A share that was merely restored from the replica has the same fork.
	writer, _ := t.Inventory.Current().Writer(r.Route())
	hasStopped := lifecycle.PhaseOf(own) != task.Active && lifecycle.PhaseOf(own) != task.Disabled
	return descendsFrom(newest.Snapshot, own.ShareUUID) && (hasStopped || writer.StandIn)
}

// promotionOf returns what the target of a local task has last reported about the promotion of its replica.
func (t *takingOver) promotionOf(own state.Task) inventory.Promotion {
	replica, _ := t.Inventory.Current().Copy(t.Inventory.Task(own).Route())
	return replica.Promotion
}

// inPlace gives the former share the state c of the replica of o.
func (t *takingOver) inPlace(ctx context.Context, o *order, c choice, shares map[string]boundShare, former boundShare) (Change, error) {
	r := *o.replica
	if err := t.checkThaw(ctx, o.pool, former.Share); err != nil {
		return Change{}, err
	}
	o.As = former.Name
	o.Accept.Damage = false // salvaged files cannot be restored in place
	if err := o.finder.check(c, r.Address, o.Accept); err != nil {
		return Change{}, err
	}
	notices, err := t.checkParts(o.finder, r, c)
	if err != nil {
		return Change{}, err
	}
	p := &revertPlan{fetcher: o.fetcher, kind: t.req.kind(), source: r.Source, notices: notices}
	c, err = t.spareUnsentParts(ctx, p, r, c, shares, former.Name)
	if err != nil {
		return Change{}, err
	}
	described, err := o.describe(ctx, c, nil)
	if err != nil {
		return Change{}, err
	}
	if err := o.planRevert(ctx, p, shares, former, described); err != nil {
		return Change{}, err
	}
	for _, step := range p.steps {
		if err := t.completeStep(ctx, p, r, step); err != nil {
			return Change{}, err
		}
	}
	s := &staging{Service: t.Service, progress: t.progress, dry: t.dry}
	defer s.close()
	if err := s.stage(ctx, p); err != nil {
		return Change{}, err
	}
	p.leavesWork = p.leavesWork || slices.ContainsFunc(p.steps, t.mayDiscardWork)
	change := p.describe()
	change.SavedUntil = t.savedPin(p).Until
	if t.dry {
		return change, nil
	}
	begun, err := t.begin(ctx, p)
	if err != nil {
		return Change{}, err
	}
	err = t.finish(ctx, &begun, t.progress)
	change.Saved = begun.Saved
	change.Notices = append(change.Notices, begun.notices()...)
	return change, err
}

// completeStep adds the two replicas of a subvolume to its step, and looks for work that the source never received.
func (t *takingOver) completeStep(ctx context.Context, p *revertPlan, root inventory.Replica, step *revertStep) error {
	if step == p.root() {
		step.replica = root.Share
	} else if inner, found := p.finder.storedReplica(root, step.snapshot.Share); found && step.changes() {
		step.replica = inner.Share
	}
	for _, own := range step.live.tasks {
		if own.Target != root.ID.Source {
			continue
		}
		promotion := t.promotionOf(own)
		writesElsewhere := lifecycle.PhaseOf(own) == task.Active && promotion.Name == "" && len(step.live.tasks) > 1
		switch {
		case !promotion.Snapshot.IsZero():
			step.ends = model.Promotion{Share: promotion.Subvolume, Snapshot: promotion.Snapshot}
		case promotion.Name != "" && step == p.root():
			p.notices = append(p.notices, Notice{Kind: SourceTooOld, Appliance: root.From, Names: []string{promotion.Name}})
		case step.ends.Share.IsZero() && !writesElsewhere: // the source was lost before it reported the promotion
			step.ends = model.Promotion{Share: step.snapshot.Share, Snapshot: own.Base}
		}
		if !step.changes() || writesElsewhere {
			continue
		}
		role := t.table.Of(own).Role
		wasUsedMeanwhile := role == shares.Copy || (role == shares.Live && promotion.Name == "")
		p.keepSaved = p.keepSaved || wasUsedMeanwhile
		conflicts, err := t.Tasks.Conflicts(ctx, own)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil: // there is no base to compare with
			p.keepSaved = true
		case conflicts.Count > 0:
			p.leavesWork = true
			p.notices = append(p.notices, Notice{Kind: UnsentWork, Part: step.path, Appliance: root.From, Count: conflicts.Count})
		}
	}
	return nil
}

// mayDiscardWork reports whether a staged step replaces files with a state that does not descend from the last one that was sent,
// as after a failover that passed over a damaged snapshot. The same applies if none was sent.
func (t *takingOver) mayDiscardWork(step *revertStep) bool {
	isBypassed := func(own state.Task) bool {
		writer, _ := t.Inventory.Current().Writer(t.Inventory.Task(own).Route())
		hasSentMore := model.Compare(step.snapshot.Position(), writer.BasePosition) == model.Diverged
		return own.Target == t.req.Source.ID && (hasSentMore || own.Base.IsZero())
	}
	return step.files.Replaced+step.files.Removed > 0 && slices.ContainsFunc(step.live.tasks, isBypassed)
}

// reclaim makes a former subvolume the live one again: the source's runs are refused, and its own tasks resume.
func (svc *Service) reclaim(ctx context.Context, pool *pools.Pool, r model.Reversion, part model.RevertedPart, live btrfs.Share) error {
	if err := markReplica(ctx, pool, r, part, live.UUID, live.Name); err != nil {
		return err
	}
	source, err := certs.ParseID(r.Source)
	if err != nil {
		return fmt.Errorf("read the source of the %s: %w", r.Kind, err)
	}
	reclaimed := tasks.Reclaimed{Share: live.UUID, From: source, Ends: part.Ends}
	if r.Kind == model.FailedOver {
		reclaimed.Home = source
	}
	if err := svc.Tasks.Reclaim(ctx, reclaimed); err != nil {
		return err
	}
	return pool.Thaw(ctx, live)
}

// markReplica records that the replica of a part has become the live subvolume share.
func markReplica(ctx context.Context, pool *pools.Pool, r model.Reversion, part model.RevertedPart, share btrfs.UUID, name string) error {
	replica, found, err := pool.Find(ctx, r.Source, part.Replica)
	if part.Replica == "" || (err == nil && !found) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read replica %s: %w", part.Replica, err)
	}
	snap := receive.Received{Sidecar: receive.Sidecar{Subject: receive.Subject{Snapshot: part.Rollback.To}}}
	mark, err := pool.MarkPromoted(ctx, replica, snap, share, name)
	if errors.Is(err, receive.ErrPromoted) && mark.UUID == share { // by an earlier attempt
		return nil
	}
	return err
}
