package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// maxHandoverSilence is how long a takeover waits for a handover that sends nothing or keeps failing.
const maxHandoverSilence = 3 * time.Minute

func (t *takingOver) senders() []sharetree.Link {
	return sendersOf(t.treeWith(t.req.Source), t.Me, t.req)
}

func namesOf(list []*sharetree.Share) (names []string) {
	for _, s := range slices.SortedFunc(slices.Values(list), byName) {
		names = append(names, s.Operand())
	}
	return names
}

// awaitSource lets the source send its latest changes, and finish the handovers that it has begun. A dry run returns the shares of
// those handovers instead.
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
		if slices.ContainsFunc(t.senders(), func(l sharetree.Link) bool { return !l.HasSentLast() }) {
			t.result.Notices = append(t.result.Notices, finding.Of(finding.SourceOffline{Appliance: source.Name}))
		}
		return nil, nil
	}
	if err := t.fetchLastChanges(ctx); err != nil {
		return nil, err
	}
	if t.dry && t.req.WillHandOver {
		return t.previewAwaited(ctx)
	}
	if err := t.checkHandedOver(); err != nil {
		return nil, err
	}
	handingOver := seq.Filter(t.senders(), sharetree.Link.IsSendingLast)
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
	return t.previewAwaited(ctx)
}

// InUse returns the shares of a request that its source has yet to hand over. It returns none if the source does not answer.
func (svc *Service) InUse(ctx context.Context, req TakeoverRequest) ([]string, error) {
	asked := svc.Now()
	svc.Inventory.Expire()
	if _, err := svc.Inventory.Refresh(ctx, peers.AskTimeout); err != nil {
		return nil, err
	}
	if svc.Inventory.ReportOf(req.Source.ID).At.Before(asked) {
		return nil, nil
	}
	return namesOf(stillInUse(sendersOf(svc.treeWith(req.Source), svc.Me, req))), nil
}

// checkHandedOver looks for shares that are still in use on a reachable source. A failback refuses them, because
// it is never urgent. A failover warns.
func (t *takingOver) checkHandedOver() error {
	inUse := stillInUse(t.senders())
	if len(inUse) == 0 {
		return nil
	}
	source := t.req.Source.Name
	if !t.req.Back {
		next := t.adviser().HandOver(inUse, t.Me, false).Intro("To lose none, first run")
		if !t.dry { // it is too late for a handover
			next = t.keepClientsAway()
		}
		t.result.Notices = append(t.result.Notices, finding.Of(finding.NotHandedOver{
			Appliance: source, Shares: namesOf(inUse), Next: next,
		}))
		return nil
	}
	return problem.Errorf(problem.CodeNotHandedOver, "%s has not handed over %s, so its latest changes would be left behind.",
		source, btrfs.Some(namesOf(inUse))).
		Hint(t.adviser().HandOver(inUse, t.Me, len(t.req.Shares) == 0))
}

// warnOfOriginals does the work of awaitSource for relayed replicas, which no handover reaches.
func (t *takingOver) warnOfOriginals(replicas []inventory.Replica) {
	source := t.req.Source
	relayed := seq.Filter(replicas, func(r inventory.Replica) bool { return r.ID.Source != source.ID && r.Promoted == nil })
	if len(relayed) == 0 {
		return
	}
	if !t.reachable {
		t.result.Notices = append(t.result.Notices, finding.Of(finding.SourceOffline{Appliance: source.Name}))
		return
	}
	inUse := seq.Filter(t.treeWith(source).On(source.ID), func(s *sharetree.Share) bool {
		return s.IsInUse() && slices.ContainsFunc(relayed, func(r inventory.Replica) bool { return r.Newest().ShareUUID == s.Subvolume })
	})
	if len(inUse) > 0 {
		t.result.Notices = append(t.result.Notices, finding.Of(finding.NotHandedOver{
			Appliance: source.Name, Shares: namesOf(sharetree.Outermost(inUse)), Next: t.keepClientsAway(),
		}))
	}
}

// warnOfLateWrites names the shares that clients have changed since their handover, as they can on Rockstor. It comes last, and asks
// the source again, to include the writes during the takeover.
func (t *takingOver) warnOfLateWrites(ctx context.Context) {
	source := t.req.Source
	if !t.dry && t.reachable && slices.ContainsFunc(t.senders(), sharetree.Link.HasSentLast) {
		if _, err := t.Inventory.Ask(ctx, source.ID); err != nil { // status reports those writes later
			t.Log.Warn("late writes not checked", "peer", source.Name, "err", err)
		}
	}
	for _, l := range t.senders() {
		if l.HasSentLast() && l.Drift == inventory.Diverged {
			t.result.Notices = append(t.result.Notices, finding.Of(finding.LateWrites{Appliance: source.Name, Share: l.ShareName, Task: l.Name}))
		}
	}
}

func (t *takingOver) keepClientsAway() hint.Hint {
	return hint.Status.AsRoot().On(t.req.Source.Name).Intro("Keep clients away from it, and see")
}

// grantReturn lets the source write the shares that it is handing over, if they came from here.
func (t *takingOver) grantReturn(ctx context.Context, senders []sharetree.Link) error {
	granted := map[string][]string{} // by pool
	for _, sender := range senders {
		pool, exists := t.Pools.Named(sender.TargetPool)
		if exists && pool.Obstacle() != "" { // the last changes could not arrive
			return &pools.Error{View: pool}
		}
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
		t.result.Notices = append(t.result.Notices, finding.Of(finding.ReturnGranted{
			Appliance: t.req.Source.Name, Pool: pool, Shares: shares,
		}))
	}
	return nil
}

// wasSentFrom reports whether the share of sender, or one of all around it, stands in for one that this appliance or its
// predecessor has sent from the pool that sender writes to.
func (t *takingOver) wasSentFrom(sender sharetree.Link, all []sharetree.Link) bool {
	own := sender.From.Tree().LinksBetween(t.Me, t.req.Source.ID)
	for _, outer := range seq.Filter(all, func(outer sharetree.Link) bool { return outer.From.Contains(sender.From) }) {
		isOriginal := func(l sharetree.Link) bool {
			replica, _ := l.Replica()
			isSame := outer.From.Subvolume == replica.Promotion.Subvolume || (outer.LeadsHome() && outer.ID == l.ID)
			return isSame && l.PoolName == sender.TargetPool
		}
		isInherited := func(c inventory.Copy) bool { return t.isInherited(c) && c.ShareID == outer.ID }
		if slices.ContainsFunc(own, isOriginal) || slices.ContainsFunc(t.Inventory.ReportOf(t.req.Source.ID).Copies, isInherited) {
			return true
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
	searches := searchMarks{}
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
		i := slices.IndexFunc(senders, sharetree.Link.IsSendingLast)
		if i < 0 {
			return true, t.checkHandedOver() // it may have been taken back
		}
		if searches.advance(senders) {
			active = time.Now()
		}
		sender := senders[i]
		stalledSince := active
		if sender.Failure != "" && hasTried[sender.Name] { // an earlier failure may only be the missing grant
			failingSince[sender.Name] = cmp.Or(failingSince[sender.Name], time.Now())
			stalledSince = failingSince[sender.Name]
			t.progress.Step("%s: waiting for %s to try again: %s", sender.ShareName, source.Name, sender.Failure)
		} else if n := slices.IndexFunc(senders, isSearching); n >= 0 {
			t.progress.Search(senders[n].ShareName+" on "+source.Name, senders[n].Searched)
		} else {
			t.progress.Step("%s: waiting for %s to send the last changes", sender.ShareName, source.Name)
		}
		if time.Since(stalledSince) < maxHandoverSilence {
			return false, nil
		}
		return false, problem.Errorf(problem.CodeNotHandedOver, "%s has not finished the handover of %s: %s.",
			source.Name, sender.ShareName, cmp.Or(sender.Failure, "it sends nothing")).
			Hint(t.adviser().HandOver([]*sharetree.Share{sender.From}, t.Me, false))
	})
}
