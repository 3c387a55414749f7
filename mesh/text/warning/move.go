package warning

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// moveConditions reports the shares that are on their way from or to this appliance.
func (svc *Service) moveConditions(tree *sharetree.Tree) (list []control.Condition) {
	moves := seq.Filter(tree.Moves(), func(m sharetree.Move) bool {
		concernsBothEnds := m.Stage != sharetree.TakenOver && m.Stage != sharetree.StillWritable
		return m.From.Appliance == svc.Me || (concernsBothEnds && m.Target == svc.Me)
	})
	for _, m := range moves {
		c, summary := svc.describeMove(m)
		c.Hints = svc.View.Adviser.ForMove(m)
		c.Scope = noteScope(c.Code, m.ShareName, summary)
		c.Scope.CommonHints = svc.View.Adviser.ForMove(m, seq.Filter(moves, m.GoesWith)...)
		list = append(list, c)
	}
	return list
}

func nodesOf(shares []unsafeShare) []*sharetree.Share {
	nodes := make([]*sharetree.Share, len(shares))
	for i, share := range shares {
		nodes[i] = share.Node
	}
	return nodes
}

// scopeDiverged gives diverged shares the hints that end their failover together.
func (svc *Service) scopeDiverged(list []control.Condition, shares []unsafeShare) {
	nodes := nodesOf(shares)
	for _, share := range shares {
		end := svc.View.Adviser.EndDivergence(share.Protection, nodes...)
		list[share.condition].Scope.CommonHints = append(hint.List{hint.Status.Switch("--check").Remark("shows how to list the changed files")},
			end...)
	}
}

// scopeTakenOver gives one cause and one failback to the shares of an appliance whose copies a stand-in has made live.
func (svc *Service) scopeTakenOver(list []control.Condition, shares []unsafeShare) {
	nodes := nodesOf(shares)
	for _, share := range shares {
		c := &list[share.condition]
		home := svc.Peers.NameOf(share.Share.Appliance)
		c.Hints = svc.View.Adviser.ForTakenOver(share.Protection, nodes...)
		c.Scope = control.Scope{
			Cause: control.CauseID{Code: c.Code, Subject: home + " after a failover"}, Shares: []string{share.Name}, Appliances: c.Scope.Appliances,
			Summary: phrase.Sprintf("shares of %s have no copy, because another appliance has taken them over", home), Symptom: true,
		}
	}
}

// describeMove returns the condition of a move without its hints, and the summary for several such shares.
func (svc *Service) describeMove(m sharetree.Move) (c control.Condition, summary string) {
	readOnly := "shares are read-only, because their handover has not ended in a failover or failback yet"
	from := svc.Peers.NameOf(m.From.Appliance)
	to := svc.Peers.NameOf(m.Target)
	local := m.From.Address()
	inMesh := from + ":" + local
	limit := "is read-only"
	if m.ShareName == btrfs.TopName {
		limit = "must not be changed"
		readOnly = "tops of pools must not be changed, because their handover has not ended in a failover or failback yet"
	}
	switch m.Stage {
	case sharetree.HandingOver:
		return apiview.Condition(warncode.ShareHandedOver, phrase.Of(inMesh), nil,
			"the handover of %s from %s to %s is not complete.", m.ShareName, from, to), readOnly
	case sharetree.Dropped:
		return apiview.ConditionAt(control.Degraded, warncode.ShareHandedOver, phrase.Of(inMesh), nil,
			"%s %s on %s: it was handed over to %s, which no longer has it.", m.ShareName, limit, from, to), readOnly
	case sharetree.TakenOver:
		c = apiview.Condition(warncode.ShareTakenOver, phrase.Of(local), nil,
			"%s is live on %s, which took it over without a handover. Keep clients away from the old share here.", m.ShareName, to)
		return c, "shares are live on another appliance, so keep clients away from the old ones here"
	case sharetree.LiveTwice:
		return apiview.ConditionAt(control.Degraded, "share."+string(health.Split), phrase.Of(inMesh), nil,
			"%s is live on both %s and %s.", m.ShareName, to, from), "shares are live on two appliances"
	case sharetree.StillWritable:
		c = apiview.Condition(warncode.ShareStillWritable, phrase.Of(local), nil,
			"%s was left to %s, but is still writable here.", m.ShareName, to)
		return c, "shares were left to another appliance, but are still writable here"
	default:
		return apiview.Condition(warncode.ShareHandedOver, phrase.Of(inMesh), nil,
			"%s %s on %s: it was handed over to %s, which has not taken it over yet.", m.ShareName, limit, from, to), readOnly
	}
}
