package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// selectReplicas returns the best replica of each requested subvolume, outer ones first.
func (t *takingOver) selectReplicas(ctx context.Context) ([]inventory.Replica, error) {
	all, err := t.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	for _, gap := range all.Gaps {
		t.result.Notices = append(t.result.Notices, finding.Of(finding.PoolUnread{Pool: gap.Pool, Problem: gap.Reason}))
	}
	tree := t.treeWith(t.req.Source)
	isSelected := func(r inventory.Replica) bool { return t.selectsUnnamed(tree, r) }
	candidates := t.candidates(all.Items)
	var selected []inventory.Replica
	if len(t.req.Shares) == 0 {
		selected = seq.Filter(candidates, isSelected)
	}
	for _, name := range t.req.Shares {
		namesakes := seq.Filter(candidates, func(r inventory.Replica) bool { return t.Holders.Describe(r).IsOfShareCalled(name) })
		if len(namesakes) == 0 {
			return nil, restore.WithGaps(t.errNothing("no replica of "+name), all.Gaps)
		}
		namesakes = preferring(namesakes, t.isChosen)
		if t.req.Back {
			namesakes = preferring(namesakes, isSelected)
		}
		namesakes = slices.DeleteFunc(namesakes, func(r inventory.Replica) bool { return isOutdated(tree, r) })
		if len(namesakes) == 0 {
			return nil, t.errNothing("only an outdated replica of " + name).Fact("the share has already come back, and was copied again since")
		}
		selected = append(selected, namesakes...)
	}
	slices.SortStableFunc(selected, func(a, b inventory.Replica) int {
		if byName := cmp.Compare(t.shareName(a), t.shareName(b)); byName != 0 {
			return byName
		}
		return t.comparePreference(a, b)
	})
	selected = slices.CompactFunc(selected, func(a, b inventory.Replica) bool {
		return t.shareName(a) == t.shareName(b) && a.NewestEntry().IsOfSameShare(b.NewestEntry().Snapshot)
	})
	switch {
	case len(selected) > 1 && t.req.As != "":
		return nil, fail.AmbiguousName(t.req.Shares[0], "replica", addressesOf(selected))
	case len(selected) > 0:
		return selected, nil
	case t.req.Back:
		return nil, restore.WithGaps(t.errNothing("no share to take back"), all.Gaps)
	default:
		return nil, restore.WithGaps(t.errNothing("no replica"), all.Gaps)
	}
}

func addressesOf(replicas []inventory.Replica) (addresses []string) {
	for _, r := range replicas {
		addresses = append(addresses, r.Address)
	}
	return addresses
}

func (t *takingOver) errNothing(what string) *problem.Error {
	e := problem.Errorf(problem.CodeReplicaNotFound, "%s has %s from %s.", t.Name(), what, t.req.Source.Name)
	unsent := seq.Filter(t.treeWith(t.req.Source).StandIns(t.req.Source.ID, t.Me), (*sharetree.Share).LacksLinkHome)
	if len(t.req.Shares) > 0 {
		unsent = sharetree.Select(unsent, t.req.Shares...)
	}
	e.Hints = t.adviser().Failback(unsent, t.Me, false)
	return e.Hint(hint.ReplicaList)
}

// isOutdated reports whether a takeover of r would repeat a failback, and so undo the work that has followed it.
func isOutdated(tree *sharetree.Tree, r inventory.Replica) bool {
	writer, _ := tree.Writer(r.Route())
	l, isReported := tree.LinkOf(writer)
	return isReported && r.Promoted == nil && l.IsOutdated()
}

// candidates returns the replicas of the source's shares. A relayed one counts if the owner has chosen it, or in a failover of a share
// that has no direct one.
func (t *takingOver) candidates(all []inventory.Replica) []inventory.Replica {
	direct := seq.Filter(all, t.isFromSource)
	return seq.Filter(all, func(r inventory.Replica) bool {
		if t.isFromSource(r) || t.isChosen(r) {
			return true
		}
		isOfSameShare := func(other inventory.Replica) bool { return r.NewestEntry().IsOfSameShare(other.NewestEntry().Snapshot) }
		return !t.req.Back && t.Holders.OriginOf(r) == t.req.Source.ID && !slices.ContainsFunc(direct, isOfSameShare)
	})
}

func (t *takingOver) isChosen(r inventory.Replica) bool { return slices.Contains(t.req.Replicas, r.ID) }

// isFromSource reports whether r is the replica of one of the source's own shares.
func (t *takingOver) isFromSource(r inventory.Replica) bool {
	isFetched := strings.HasPrefix(r.Newest().Task, contact.RestoreTaskPrefix) && strings.HasSuffix(r.Share, "@"+t.Name())
	return r.ID.Source == t.req.Source.ID && !t.Holders.Describe(r).IsRelayed() && !isFetched
}

// selectsUnnamed reports whether a request without names selects r.
func (t *takingOver) selectsUnnamed(tree *sharetree.Tree, r inventory.Replica) bool {
	writer, _ := t.Inventory.Current().Writer(r.Route()) // the tasks of a lost appliance no longer count
	reported, _ := tree.Copy(r.Route())
	switch {
	case writer.IsGivenUp(), reported.Archived, isOutdated(tree, r):
		return false
	case !t.req.Back:
		return writer.Drift != inventory.Deleted || writer.Phase.Runs()
	}
	share := tree.Find(inventory.ShareID{Appliance: r.ID.Source, Subvolume: r.Newest().ShareUUID})
	cameFromHere := share != nil && share.WasPromotedFrom(t.Me)
	continuesOwn := func(own state.Task) bool { return own.Phase != task.Archived && t.continues(r, own) }
	return cameFromHere || writer.HasSentLast() || slices.ContainsFunc(t.table.Tasks, continuesOwn)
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
		seq.TrueFirst(a.Promoted != nil, b.Promoted != nil), seq.TrueFirst(first.HasSentLast(), second.HasSentLast()),
		commits.Compare(position(b), position(a)).Sign(),
		cmp.Compare(second.BasePosition.Transaction, first.BasePosition.Transaction), seq.TrueFirst(first.Phase.Runs(), second.Phase.Runs()))
}
