package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// CopiesOfShares asks the members for their reports, and returns the copies of the local shares that isWanted accepts, also relayed ones.
func (svc *Service) CopiesOfShares(ctx context.Context, isWanted func(*sharetree.Share) bool, noNested bool) ([]Copy, error) {
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return nil, err
	}
	stored, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	var links []sharetree.Link
	for _, whole := range sharetree.Outermost(seq.Filter(sharetree.Of(inv).On(svc.Me), isWanted)) {
		covered := whole.WithParts()
		if noNested {
			covered = []*sharetree.Share{whole}
		}
		for _, s := range covered {
			links = append(links, linksToCopies(inv, s)...)
		}
	}
	copies := groupByPlace(links)
	for i, c := range copies {
		writer := c.Writers[0]
		isItsTaskAway := func(t state.Task) bool { return t.Name == writer.Name && svc.Inventory.IsAway(t) }
		copies[i].IsAway = inv.IsAway(writer) || (writer.Share.Appliance == svc.Me && slices.ContainsFunc(stored, isItsTaskAway))
	}
	return copies, nil
}

// linksToCopies returns the tasks that keep a copy of s, including the relays on other members.
func linksToCopies(inv *inventory.Inventory, s *sharetree.Share) []sharetree.Link {
	links := seq.Filter(s.Links(), func(l sharetree.Link) bool {
		replica, _ := l.Replica()
		return l.Kind == lifecycle.Replicate && l.Phase != task.Archived && replica.State != inventory.Promoted
	})
	for _, c := range inv.CopiesOf(s.Subvolume) {
		relay, _ := inv.Writer(c.Route())
		if relay.Kind == lifecycle.Relay && relay.Phase != task.Archived && c.State != inventory.Promoted {
			links = append(links, sharetree.Link{Task: relay, From: s})
		}
	}
	return links
}

// groupByPlace makes one Copy of each link and those that it carries.
func groupByPlace(links []sharetree.Link) []Copy {
	slices.SortStableFunc(links, func(a, b sharetree.Link) int { return cmp.Compare(a.From.Name, b.From.Name) })
	var copies []Copy
	for _, outer := range sharetree.Carriers(links) {
		c := Copy{Share: outer.From.Operand(), Holder: outer.Target, Pool: outer.TargetPool, Writers: []inventory.Task{outer.Task}}
		for _, inner := range seq.Filter(links, outer.Carries) {
			c.Writers = append(c.Writers, inner.Task)
		}
		copies = append(copies, c)
	}
	return copies
}

// CopyOf returns the Copy that a local replica is.
func (svc *Service) CopyOf(r inventory.Replica) Copy {
	return Copy{Share: r.Address, Holder: svc.Me, Pool: r.Pool.Name, Replica: &r}
}

// OtherCopies returns the local replicas that none of the given copies covers. It omits those that have become a share,
// and the parts of others.
func (svc *Service) OtherCopies(all []inventory.Replica, given []Copy) []Copy {
	written := map[inventory.Route]bool{}
	for _, c := range given {
		for _, t := range c.Writers {
			written[t.Route()] = true
		}
	}
	others := seq.Filter(all, func(r inventory.Replica) bool { return !written[r.Route()] && r.Promoted == nil })
	isPart := map[inventory.ReplicaID]bool{}
	for _, r := range others {
		for _, p := range partsAmong(all, r, svc.Inventory.Current()) {
			isPart[p.replica] = true
		}
	}
	var copies []Copy
	for _, r := range others {
		if !isPart[r.ID] {
			copies = append(copies, svc.CopyOf(r))
		}
	}
	return copies
}
