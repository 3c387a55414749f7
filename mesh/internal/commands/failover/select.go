package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/pooladmin"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/commands/revert"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/support/contact"
	"btrmesh/mesh/internal/support/operation"
	"btrmesh/mesh/peers"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxHandoverSilence is how long a takeover waits for a handover that sends nothing or keeps failing.
const maxHandoverSilence = 3 * time.Minute

// isRequested reports whether the request names a share of the source, or one around it.
func (t *takingOver) isRequested(share string) bool {
	return slices.ContainsFunc(t.req.Shares, func(name string) bool { return nesting.Contains(name, share) })
}

// isReturning reports whether a subvolume of the source was promoted from a replica of this appliance.
func (t *takingOver) isReturning(share btrfs.UUID) bool {
	return slices.ContainsFunc(t.Inventory.ReportOf(t.req.Source.ID).Copies, func(c inventory.Copy) bool {
		return c.ID.Source == t.Me && c.State == inventory.Promoted && c.Promotion.Subvolume == share
	})
}

// senders returns the tasks of the source that send the requested shares here.
func (t *takingOver) senders() []inventory.Task {
	return seq.Filter(t.Inventory.ReportOf(t.req.Source.ID).Tasks, func(sender inventory.Task) bool {
		switch {
		case sender.Target != t.Me || sender.Kind != lifecycle.Replicate || sender.IsGivenUp():
			return false
		case len(t.req.Shares) > 0:
			return t.isRequested(sender.ShareName)
		default:
			return !t.req.Back || sender.Phase == task.HandingOver || sender.StandIn || t.isReturning(sender.Share.Subvolume)
		}
	})
}

// awaitSource lets the source finish the handovers that it has begun. A dry run returns those shares instead.
func (t *takingOver) awaitSource(ctx context.Context) (unsent []revert.Change, err error) {
	source := t.req.Source
	t.progress.Step("asking %s", source.Name)
	asked := t.Now()
	t.Inventory.Expire()
	if _, err := t.Inventory.Refresh(ctx, peers.AskTimeout); err != nil {
		return nil, err
	}
	t.reachable = !t.Inventory.ReportOf(source.ID).At.Before(asked)
	if !t.reachable {
		if slices.ContainsFunc(t.senders(), func(sender inventory.Task) bool { return sender.Phase != task.HandedOver }) {
			t.result.Notices = append(t.result.Notices, restore.Notice{Kind: restore.SourceOffline, Appliance: source.Name})
		}
		return nil, nil
	}
	if err := t.checkHandedOver(); err != nil {
		return nil, err
	}
	handingOver := seq.Filter(t.senders(), func(sender inventory.Task) bool { return sender.Phase == task.HandingOver })
	if len(handingOver) == 0 {
		return nil, nil
	}
	if err := t.grantReturn(ctx, handingOver); err != nil {
		return nil, err
	}
	if !t.dry {
		if err := t.Contact.AnnounceGrant(ctx, source); err != nil {
			t.Log.Info("grant not announced", "peer", source.Name, "err", err)
		}
		return nil, t.awaitHandovers(ctx)
	}
	for _, name := range outermost(t.senders()) {
		unsent = append(unsent, revert.Change{Share: name, From: source.Name})
	}
	return unsent, nil
}

// outermost returns the sorted names of the shares of tasks, without those inside another.
func outermost(tasks []inventory.Task) []string {
	var names, roots []string
	for _, t := range tasks {
		names = append(names, t.ShareName)
	}
	slices.Sort(names)
	for _, name := range names {
		if !slices.ContainsFunc(roots, func(root string) bool { return nesting.Contains(root, name) }) {
			roots = append(roots, name)
		}
	}
	return roots
}

// checkHandedOver looks for shares that are still in use on a reachable source. A failback refuses them, because
// it is never urgent. A failover warns.
func (t *takingOver) checkHandedOver() error {
	senders := t.senders()
	handedOver := map[inventory.ShareID]bool{} // it may have a task to each pool
	for _, sender := range senders {
		handedOver[sender.Share] = handedOver[sender.Share] || sender.Phase.InHandover()
	}
	inUse := outermost(seq.Filter(senders, func(sender inventory.Task) bool {
		isReadable := sender.Drift != inventory.Unreadable && sender.Drift != inventory.Deleted
		return sender.Phase == task.Active && isReadable && !handedOver[sender.Share]
	}))
	if len(inUse) == 0 {
		return nil
	}
	source := t.req.Source.Name
	if !t.req.Back {
		t.result.Notices = append(t.result.Notices, restore.Notice{
			Kind: restore.NotHandedOver, Appliance: source, Names: inUse, Successor: t.Name(),
		})
		return nil
	}
	which := "--all"
	if len(t.req.Shares) > 0 {
		which = shell.Words(inUse)
	}
	return control.Errorf(control.CodeNotHandedOver, "%s has not handed over %s, so its latest changes would be left behind.",
		source, btrfs.Some(inUse)).
		Hint(shell.Command("on %s: sudo btrmesh handover ", source) + which + shell.Command(" --to %s", t.Name()))
}

// grantReturn lets the source write the shares that it is handing over, if they came from here.
func (t *takingOver) grantReturn(ctx context.Context, senders []inventory.Task) error {
	granted := map[string][]string{} // by pool
	for _, sender := range senders {
		pool, exists := t.Pools.Named(sender.TargetPool)
		if !exists || !t.wasSentFrom(sender, senders) {
			continue
		}
		key := string(sender.Key)
		var terms pooladmin.Terms
		var isAllowed bool
		err := t.Store.View(func(tx *state.Tx) error {
			grant, hasGrant, err := tx.GrantFor(t.req.Source.ID, pool.UUID)
			isAllowed = hasGrant && grant.Allows(key)
			terms.AddShares = []string{key}
			if !hasGrant {
				terms = pooladmin.Terms{Shares: []string{key}}
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("read the grant of %s: %w", t.req.Source.Name, err)
		}
		if isAllowed {
			continue
		}
		if pool, err = t.Pools.Claim(ctx, pool, t.dry); err != nil { // with a grant, an unclaimed pool passes for a wrong mount
			return err
		}
		if _, err := t.Storage.Allow(pool, t.req.Source, terms, t.dry); err != nil {
			return err
		}
		granted[pool.Name] = append(granted[pool.Name], sender.ShareName)
	}
	for pool, shares := range granted {
		t.result.Notices = append(t.result.Notices, restore.Notice{
			Kind: restore.ReturnGranted, Appliance: t.req.Source.Name, Pool: pool, Names: shares,
		})
	}
	return nil
}

// wasSentFrom reports whether the share of sender, or one of all around it, stands in for one that this appliance or its
// predecessor has sent from the pool that sender writes to.
func (t *takingOver) wasSentFrom(sender inventory.Task, all []inventory.Task) bool {
	inv := t.Inventory.Current()
	for _, outer := range seq.Filter(all, func(outer inventory.Task) bool { return nesting.Contains(outer.ShareName, sender.ShareName) }) {
		for _, own := range t.Inventory.ReportOf(t.Me).Tasks {
			replica, _ := inv.Copy(own.Route())
			isSame := outer.Share.Subvolume == replica.Promotion.Subvolume || (outer.StandIn && outer.ID == own.ID)
			if isSame && own.Target == t.req.Source.ID && own.PoolName == sender.TargetPool {
				return true
			}
		}
		for _, c := range t.Inventory.ReportOf(t.req.Source.ID).Copies {
			if t.isInherited(c) && c.ShareID == outer.ID {
				return true
			}
		}
	}
	return false
}

// awaitHandovers waits until the source has sent the last changes of the requested shares.
func (t *takingOver) awaitHandovers(ctx context.Context) error {
	source := t.req.Source
	active := time.Now()
	hasTried := map[string]bool{}          // by task
	failingSince := map[string]time.Time{} // by task
	return operation.Poll(ctx, t.Runs.Turned, func() (bool, error) {
		for _, run := range t.Runs.All() {
			if rec := run.Record(); rec.Side == state.Receive && rec.Peer == source.ID && rec.State != state.Planned {
				active = time.Now()
				hasTried[rec.Task] = true
				t.progress.Step("%s: receiving the last changes", rec.Share)
				t.progress.Count(func() int64 { return run.Record().AppliedBytes })
				return false, nil
			}
		}
		if _, err := t.Inventory.Ask(ctx, source.ID); err != nil {
			return false, t.Contact.Explainer(source.ID, state.Task{}).Explain(err)
		}
		senders := t.senders()
		i := slices.IndexFunc(senders, func(sender inventory.Task) bool { return sender.Phase == task.HandingOver })
		if i < 0 {
			return true, t.checkHandedOver() // it may have been taken back
		}
		sender := senders[i]
		stalledSince := active
		if sender.Failure != "" && hasTried[sender.Name] { // an earlier failure may only be the missing grant
			failingSince[sender.Name] = cmp.Or(failingSince[sender.Name], time.Now())
			stalledSince = failingSince[sender.Name]
			t.progress.Step("%s: waiting for %s to try again: %s", sender.ShareName, source.Name, sender.Failure)
		} else {
			t.progress.Step("%s: waiting for %s to send the last changes", sender.ShareName, source.Name)
		}
		if time.Since(stalledSince) < maxHandoverSilence {
			return false, nil
		}
		return false, control.Errorf(control.CodeNotHandedOver, "%s has not finished the handover of %s: %s.",
			source.Name, sender.ShareName, cmp.Or(sender.Failure, "it sends nothing")).
			Hint(shell.Command("on %s: sudo btrmesh handover %s --to %s", source.Name, sender.ShareName, t.Name()))
	})
}

// selectReplicas returns the best replica of each requested subvolume, outer ones first.
func (t *takingOver) selectReplicas(ctx context.Context) ([]inventory.Replica, error) {
	all, err := t.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	for _, gap := range all.Gaps {
		t.result.Notices = append(t.result.Notices, restore.Notice{Kind: restore.PoolUnread, Pool: gap.Pool, Problem: gap.Reason})
	}
	selected := seq.Filter(all.Items, func(r inventory.Replica) bool { return t.selects(r, t.table.Tasks) })
	slices.SortStableFunc(selected, func(a, b inventory.Replica) int {
		if byName := cmp.Compare(t.shareName(a), t.shareName(b)); byName != 0 {
			return byName
		}
		return t.comparePreference(a, b)
	})
	selected = slices.CompactFunc(selected, func(a, b inventory.Replica) bool {
		return t.shareName(a) == t.shareName(b) && a.NewestEntry().IsOfSameShare(b.NewestEntry().Snapshot)
	})
	for _, name := range t.req.Shares {
		if !slices.ContainsFunc(selected, func(r inventory.Replica) bool { return t.shareName(r) == name }) {
			return nil, restore.WithGaps(t.errNothing("no replica of "+name), all.Gaps)
		}
	}
	switch {
	case len(selected) > 0:
		return selected, nil
	case t.req.Back:
		return nil, restore.WithGaps(t.errNothing("no share to take back"), all.Gaps)
	default:
		return nil, restore.WithGaps(t.errNothing("no replica"), all.Gaps)
	}
}

func (t *takingOver) errNothing(what string) *control.Error {
	return control.Errorf(control.CodeReplicaNotFound, "%s has %s from %s.", t.Name(), what, t.req.Source.Name).Hint("btrmesh replica list")
}

func (t *takingOver) selects(r inventory.Replica, own []state.Task) bool {
	isFetched := strings.HasPrefix(r.Newest().Task, contact.RestoreTaskPrefix) && strings.HasSuffix(r.Share, "@"+t.Name())
	if r.ID.Source != t.req.Source.ID || t.Holders.Describe(r).IsRelayed() || isFetched {
		return false
	}
	if len(t.req.Shares) > 0 {
		return slices.Contains(t.req.Shares, t.shareName(r))
	}
	writer, _ := t.Inventory.Current().Writer(r.Route())
	if writer.IsGivenUp() || (!t.req.Back && writer.Drift == inventory.Deleted && !writer.Phase.Runs()) {
		return false
	}
	return !t.req.Back || t.isReturning(r.Newest().ShareUUID) || writer.Phase == task.HandedOver ||
		slices.ContainsFunc(own, func(mine state.Task) bool { return mine.Phase != task.Archived && t.continues(r, mine) })
}

// comparePreference orders the replicas of one share: one that is promoted, one that was handed over, the newest.
// If neither is newer, the source's records decide, and the takeover names any other tip.
func (t *takingOver) comparePreference(a, b inventory.Replica) int {
	inv := t.Inventory.Current()
	first, _ := inv.Writer(a.Route())
	second, _ := inv.Writer(b.Route())
	position := func(r inventory.Replica) model.Position { return inv.Position(t.Inventory.Describe(r, t.Now())) }
	commits := model.Commits{model.Positions(a.History()), model.Positions(b.History())}
	return cmp.Or(
		seq.TrueFirst(a.Promoted != nil, b.Promoted != nil), seq.TrueFirst(first.Phase == task.HandedOver, second.Phase == task.HandedOver),
		commits.Compare(position(b), position(a)).Sign(),
		cmp.Compare(second.BasePosition.Transaction, first.BasePosition.Transaction), seq.TrueFirst(first.Phase.Runs(), second.Phase.Runs()))
}
