package failover

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A failover and a failback are both takeovers: the newest state of another appliance's share becomes the live share
// here, and is replicated back. If this appliance had the share before, its own subvolumes get that state in place.
// Otherwise the replica is promoted.

// TakeoverRequest selects the shares of a failover or failback.
type TakeoverRequest struct {
	Source state.Peer
	Shares []string // SHARE or POOL:SHARE on Source; none means all
	Back   bool     // the shares belong here, and Source has stood in
	As     string   // the name of the live share, if Shares has one
	Accept restore.Tolerance

	// WillHandOver makes the dry run of a failback assume the handovers that the caller would have Source do first.
	WillHandOver bool

	// Replicas are the ones that the owner has chosen among the copies of Shares. They may be relayed.
	Replicas []inventory.ReplicaID
}

func (req TakeoverRequest) kind() model.ReversionKind {
	if req.Back {
		return model.FailedBack
	}
	return model.FailedOver
}

// Takeover returns the work of a failover or failback. A share that fails does not stop the others.
func (svc *Service) Takeover(req TakeoverRequest) revert.Work {
	type options struct {
		source certs.ID
		accept restore.Tolerance
		as     string
	}
	job := revert.NewJob(string(req.kind()), req.Shares, options{req.Source.ID, req.Accept, req.As})
	return svc.Reverts.NewWork(job, func(ctx context.Context, p restore.Progress, dry bool) (revert.Changes, error) {
		t := &takingOver{Service: svc, req: req, progress: p, dry: dry, included: map[btrfs.UUID]bool{}}
		err := t.run(ctx)
		return t.result, err
	})
}

// takingOver is one execution of a TakeoverRequest.
type takingOver struct {
	*Service
	req      TakeoverRequest
	progress restore.Progress
	dry      bool

	table     shares.Table        // before any share is changed
	reachable bool                // the source has just reported
	included  map[btrfs.UUID]bool // the source's subvolumes that are parts of a share that was dealt with
	result    revert.Changes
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
	done, err := t.Reverts.TakeTurn(ctx, t.progress, t.dry)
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
	t.warnOfOriginals(replicas)
	var taken []inventory.Replica // corresponds to t.result.Shares
	for _, r := range replicas {
		if t.included[r.Newest().ShareUUID] {
			continue
		}
		change, err := t.takeOver(ctx, r)
		change.Share = cmp.Or(change.Share, t.shareName(r))
		change.Pool = r.Pool.Name
		change.Replica = r.Address
		change.Err = err
		t.result.Shares = append(t.result.Shares, change)
		taken = append(taken, r)
	}
	t.freezeArchives(ctx, taken)
	if err := t.inheritTasks(ctx); err != nil {
		return err
	}
	t.protectAll(ctx, taken) // afterwards, so that no share stays unavailable meanwhile
	t.announce(ctx)
	t.warnOfLateWrites(ctx)
	if err := t.result.Failure(); err != nil {
		return err
	}
	return t.adviseReturn(ctx)
}

// announce tells the members of the takeover at once. If this appliance is lost, their last report of it is all that its successor gets.
func (t *takingOver) announce(ctx context.Context) {
	if t.dry {
		return
	}
	if err := t.Inventory.Announce(ctx); err != nil { // the next background check repeats it
		t.Log.Warn("takeover not announced", "err", err)
	}
}

// adviseReturn adds to the result of a failover the step that starts the way back.
func (t *takingOver) adviseReturn(ctx context.Context) error {
	if t.dry || t.req.Back || !t.Members.Has(t.req.Source.ID) {
		return nil
	}
	tree, err := t.rescan(ctx, t.req.Source)
	if err != nil {
		return err
	}
	var addresses []string
	for _, c := range t.result.Shares {
		addresses = append(addresses, c.Pool+":"+c.Share)
	}
	if taken := sharetree.Select(tree.On(t.Me), addresses...); len(taken) > 0 {
		t.result.Next = hint.List{t.adviser().HandOver(taken, t.req.Source.ID, len(t.req.Shares) == 0).Intro("to go back")}
	}
	return nil
}

// shareName returns the name that the share of a replica has on its source.
func (t *takingOver) shareName(r inventory.Replica) string { return t.Holders.Describe(r).ShareName() }

func (t *takingOver) takeOver(ctx context.Context, r inventory.Replica) (revert.Change, error) {
	t.progress.Step("%s: taking over", t.shareName(r))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := t.Pools.Use(ctx, r.Pool, cancel)
	if err != nil {
		return revert.Change{}, err
	}
	defer leave()
	o, err := t.Restores.OrderOfReplica(ctx, pool, r, restore.Request{As: cmp.Or(t.req.As, t.shareName(r)), Accept: t.req.Accept})
	if err != nil {
		return revert.Change{}, err
	}
	writer, _ := t.Inventory.Current().Writer(r.Route())
	o.Snapshot.IsLiteral = t.req.Back || writer.HasSentLast() // a handover moves the share as it is
	o.Progress = t.progress
	o.HandedOver = t.handedOverIn(r)
	c, err := o.Choose(ctx)
	if err != nil {
		return revert.Change{}, err
	}
	for _, part := range c.Parts {
		t.included[part.Share] = true
	}
	shares, err := t.Reverts.BoundShares(ctx, pool)
	if err != nil {
		return revert.Change{}, err
	}
	former, hadShare := t.formerShare(shares, r)
	reversions, err := t.Catalog.In(pool).Reversions()
	if err != nil {
		return revert.Change{}, err
	}
	if pending, isPending := reversions.Pending(former.UUID); isPending && pending.Kind.IsTakeover() {
		return t.Reverts.Resume(ctx, pool, pending, t.progress, t.dry)
	}
	switch {
	case r.Promoted != nil:
		return t.describePromoted(ctx, pool, r, reversions)
	case hadShare && cmp.Or(t.req.As, former.Name) == former.Name:
		return t.inPlace(ctx, o, c, shares, former)
	}
	if t.req.Back {
		o.As = cmp.Or(t.vacatedName(ctx, pool, r), o.As)
	}
	var renamed []finding.Notice
	if t.req.As == "" {
		if o.As, renamed, err = t.standInName(ctx, o); err != nil {
			return revert.Change{}, err
		}
	}
	o.MakesFolders = t.req.As == "" && !lacksShareAround(ctx, o)
	o.IsInPlannedShare = t.dry && t.hasShareAround(r.Pool.Name, o.As)
	promoted, err := t.promote(ctx, o, t.dry)
	change := revert.Change{
		Share: o.As, Path: path.Join(pool.Path, o.As), Nested: restore.CountFound(c.Parts),
		Snapshot: promoted.Root.Name, Taken: promoted.Root.Taken, Plan: promoted.Plan, Notices: slices.Concat(renamed, promoted.Notices),
	}
	return change, restore.WithoutOtherName(err, step.FailOver("", r.Address).Intro("to use another name"))
}

// hasShareAround reports whether the result so far has a share in which a name lies.
func (t *takingOver) hasShareAround(pool, name string) bool {
	taken := seq.Filter(t.result.Shares, func(c revert.Change) bool { return c.Pool == pool && c.Err == nil })
	return sharetree.InPool(taken, func(c revert.Change) string { return c.Share }).At(name).Parent() != nil
}

// describePromoted reports a takeover that has already finished, perhaps unseen after a crash.
func (t *takingOver) describePromoted(
	ctx context.Context, pool *pools.Pool, r inventory.Replica, reversions catalog.Reversions,
) (revert.Change, error) {
	share, err := pool.ShareByUUID(ctx, r.Promoted.UUID)
	if err != nil {
		return revert.Change{}, fmt.Errorf("find the promoted share: %w", err)
	}
	if t.req.As != "" && t.req.As != share.Name {
		return revert.Change{}, fail.AlreadyPromoted(r.Address, r.Promoted.At, share.Name)
	}
	change := revert.Change{Share: share.Name, Path: share.Path, Unchanged: true}
	if last, found := reversions.Of(share.UUID); found && last.Kind.IsTakeover() {
		change.Notices, err = t.Reverts.ReadInterimPins(ctx, pool, last)
	}
	return change, err
}

// formerShare returns the local share whose history the share of a replica continues.
func (t *takingOver) formerShare(shares map[string]revert.BoundShare, r inventory.Replica) (revert.BoundShare, bool) {
	for _, s := range shares {
		if slices.ContainsFunc(s.Tasks, func(own state.Task) bool { return t.continues(r, own) }) {
			return s, true
		}
	}
	return revert.BoundShare{}, false
}

// vacatedName returns the name that the share of a replica had here, or "" if it had none or that name is taken. Its tasks and
// its clients expect it there, whatever the stand-in calls it.
func (t *takingOver) vacatedName(ctx context.Context, pool *pools.Pool, r inventory.Replica) string {
	for _, own := range t.table.Tasks {
		if own.Phase == task.Archived || !t.continues(r, own) {
			continue
		}
		if restore.IsUnused(ctx, pool, own.Share) && restore.CheckParent(pool, own.Share) == nil {
			return own.Share
		}
	}
	return ""
}

// continues reports whether the share of a replica was promoted from the replica of a local task.
func (t *takingOver) continues(r inventory.Replica, own state.Task) bool {
	if own.Pool != r.ID.Pool || lifecycle.KindOf(own) != lifecycle.Replicate {
		return false
	}
	if own.Target != r.ID.Source {
		return t.returnsFromRelay(r, own)
	}
	newest := r.NewestEntry()
	record := t.table.Of(own)
	if r.Promoted != nil && r.Promoted.UUID == own.ShareUUID { // by an earlier attempt
		return true
	}
	if shares.HasMoved(record.Role) && newest.ShareID() == record.ID {
		return true
	}
	// The share may not have noticed the failover, and a snapshot without provenance has no ID.
	if promoted := t.promotionOf(own).Subvolume; promoted == newest.Share || promoted == newest.Lineage {
		return !promoted.IsZero()
	}
	// A share that was merely restored from the replica has the same fork.
	if !restore.DescendsFrom(newest.Snapshot, own.ShareUUID) {
		return false
	}
	tree := t.treeWith(t.req.Source)
	writer, _ := tree.Writer(r.Route())
	back, isReported := tree.LinkOf(writer)
	hasStopped := lifecycle.PhaseOf(own) != task.Active && lifecycle.PhaseOf(own) != task.Disabled
	return hasStopped || (isReported && back.LeadsHome())
}

// returnsFromRelay reports whether the share of a replica stands in for that of a local task, although only a relay has sent it there.
func (t *takingOver) returnsFromRelay(r inventory.Replica, own state.Task) bool {
	if t.table.Of(own).ID != r.NewestEntry().ShareID() || t.sendsToSource(shares.TasksOf(t.table.Tasks, own.ShareUUID)) {
		return false
	}
	tree := t.treeWith(t.req.Source)
	writer, _ := tree.Writer(r.Route())
	back, isReported := tree.LinkOf(writer)
	return isReported && back.LeadsHome()
}

func (t *takingOver) sendsToSource(tasks []state.Task) bool {
	return slices.ContainsFunc(tasks, func(own state.Task) bool { return own.Target == t.req.Source.ID })
}

// promotionOf returns what the target of a local task has last reported about the promotion of its replica.
func (t *takingOver) promotionOf(own state.Task) inventory.Promotion {
	replica, _ := t.Inventory.Current().Copy(t.Inventory.Task(own).Route())
	return replica.Promotion
}
