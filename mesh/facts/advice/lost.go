package advice

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// AwaitsRecovery reports whether a member has taken over the vault with the best copy of a lost share.
func AwaitsRecovery(p health.Protection) bool {
	return p.Status == health.Orphaned && model.IsVault(p.BestCopy().PoolName)
}

// HasUnknownOwner reports whether a share is known only from the copies of an appliance that was never a member. Nothing
// tells whether that appliance is lost.
func (a Adviser) HasUnknownOwner(p health.Protection) bool {
	source := p.Share.Appliance
	return p.Status == health.Orphaned && !p.Recovered && !AwaitsRecovery(p) && a.NameOf(source) == source.Short()
}

// forOrphan returns the ways to bring back the shares of a lost appliance. They name no share, so that the
// warnings of all its shares have the same steps.
func (a Adviser) forOrphan(p health.Protection) hint.List {
	tree := p.Node.Tree()
	source := p.Share.Appliance
	best := a.nearestBest(p)
	holder := best.ID.Holder
	if AwaitsRecovery(p) {
		return hint.List{a.on(holder, step.Recover())}
	}
	name := a.NameOf(source)
	failover := a.on(holder, step.FailOver(name)).Remark("to use the shares there instead")
	if _, isSuccessor := tree.Member(source); isSuccessor {
		steps := hint.List{a.on(source, step.Recover())}
		if isInUse := len(tree.TasksOf(source)) > 0; isInUse || holder == source { // the failover would take its live shares too
			return steps
		}
		return append(steps, failover)
	}
	if isStranger := name == source.Short(); isStranger && holder == a.Me {
		invite := hint.PairInvite.Remark("if that appliance still runs")
		accept := hint.NoticeDismiss.For(warncode.ApplianceUnknown, name).Remark("if it only shares this disk")
		return hint.List{invite, step.RecoverFrom(a.PathOf(best)).Remark("if it is lost"), failover, accept}
	}
	forget := a.forOrphans(source)
	if successor, hasJoined := a.namesakeOf(tree, source); hasJoined {
		replace := a.on(holder, step.Replace(name, a.NameOf(successor)))
		return append(hint.List{replace, a.on(successor, step.Recover()), failover}, forget...)
	}
	return append(hint.List{
		a.on(holder, step.InviteSuccessor(name)).Remark("to invite its successor"),
		step.Recover().ForOthers().Intro("then, on the successor"),
		failover,
	}, forget...)
}

// nearestBest returns the best copy of p, or an equal one in a pool of this appliance.
func (a Adviser) nearestBest(p health.Protection) inventory.Copy {
	best := p.BestCopy().Copy
	if model.IsVault(best.PoolName) {
		return best
	}
	for _, c := range p.Copies {
		isEqual := c.State == best.State && c.Snapshot == best.Snapshot
		if isEqual && c.ID.Holder == a.Me && !model.IsVault(c.PoolName) {
			return c.Copy
		}
	}
	return best
}

// namesakeOf returns the member that now has the name of a removed appliance.
func (a Adviser) namesakeOf(tree *sharetree.Tree, removed certs.ID) (certs.ID, bool) {
	name := strings.TrimSuffix(a.NameOf(removed), "-"+removed.Short()) // the suffix tells namesakes apart
	for id := range tree.MemberIDs() {
		if a.NameOf(id) == name {
			return id, true
		}
	}
	return certs.ID{}, false
}

// ForFormerPlace returns the steps that continue the copies in a place of this appliance's predecessor.
func (a Adviser) ForFormerPlace(inv *inventory.Inventory, place state.FormerPlace) hint.List {
	passed := seq.Filter(inv.Copies(), func(c inventory.Copy) bool {
		return c.ID.Source == a.Me && c.ID.Holder == place.Holder && c.PoolName == place.Pool && c.Inherited
	})
	isContinued := func(c inventory.Copy) bool { return !c.Archived }
	switch _, isMember := inv.Member(place.Holder); {
	case slices.ContainsFunc(passed, isContinued):
		return hint.List{step.Recover()}
	case len(passed) > 0:
		return nil
	case model.IsVault(place.Pool):
		return hint.List{step.RecoverFromAny().Remark("see its recovery sheet")}
	case place.Holder == a.Me:
		return hint.List{step.RecoverFromAny().Remark("where it is mounted")}
	case isMember:
		return hint.List{a.on(place.Holder, step.Replace(place.Lost.Short(), a.NameOf(a.Me))), step.Recover()}
	default:
		return hint.List{step.InviteSuccessor(place.Lost.Short()).Intro("if it still exists, run there")}
	}
}
