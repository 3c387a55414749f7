package recovery

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// noteGaps names the places that were not searched. A disk that is about to receive the shares is none.
func (svc *Service) noteGaps(ctx context.Context, p *recoveryPlan, known []state.Task) {
	adopted := svc.poolsToAdopt(ctx, p)
	for _, gap := range p.finder.AllGaps() {
		switch {
		case gap.Appliance == svc.Name() && slices.ContainsFunc(adopted, func(v pools.View) bool { return v.Name == gap.Pool }):
		case svc.isSendersOwnPlace(gap, p.options.Sender):
		case svc.isAwayAndContinued(gap, known) && !p.dependsOn(gap):
			p.note(finding.Of(finding.DiskAway{Appliance: gap.Appliance, Pool: gap.Pool}))
		default:
			p.gaps = append(p.gaps, gap)
		}
	}
	p.gaps = append(p.gaps, svc.VaultJobs.InheritedGaps()...)
	for _, v := range svc.VaultJobs.Vaults.All() {
		p.noteCaveats(v.Caveats())
		svc.noteNeighbours(ctx, p, v.Name(), v.State().Location)
	}
}

func (p *recoveryPlan) noteCaveats(c vaultpool.Caveats) {
	if c.Foreign > 0 {
		p.note(finding.Of(finding.ForeignSnapshots{Vault: c.Vault, Count: c.Foreign}))
	}
	if len(c.Edited) > 0 {
		p.note(finding.Of(finding.EditedInVault{Vault: c.Vault, Shares: c.Edited}))
	}
	if len(c.Absent) > 0 {
		p.note(finding.Of(finding.AbsentFromVault{Vault: c.Vault, Shares: c.Absent}))
	}
}

// isSendersOwnPlace reports whether a gap is a disk or vault of the sender that has had only the sender's own copies.
func (svc *Service) isSendersOwnPlace(gap model.Gap, sender certs.ID) bool {
	if sender.IsZero() || gap.Appliance != svc.Peers.NameOf(sender) {
		return false
	}
	report := svc.Inventory.ReportOf(sender)
	sendsThere := func(t inventory.Task) bool { return t.Target == sender && t.TargetPool == gap.Pool }
	isOfAnother := func(c inventory.Copy) bool { return c.PoolName == gap.Pool && c.ID.Source != sender }
	return slices.ContainsFunc(report.Tasks, sendsThere) && !slices.ContainsFunc(report.Copies, isOfAnother)
}

// isAwayAndContinued reports whether a gap is a rotating or unlisted disk that this appliance has already written to.
func (svc *Service) isAwayAndContinued(gap model.Gap, known []state.Task) bool {
	there := seq.Filter(known, func(t state.Task) bool {
		return t.TargetPool == gap.Pool && svc.Peers.NameOf(t.Target) == gap.Appliance
	})
	isUnfinished := slices.ContainsFunc(there, func(t state.Task) bool { return t.Recovering })
	isAway := func(t state.Task) bool {
		_, isUnlisted := svc.Inventory.UnlistedDisk(t)
		return isUnlisted || (t.LastCommitted != "" && svc.isAwayNow(t))
	}
	return !isUnfinished && slices.ContainsFunc(there, isAway)
}

// isAwayNow is like inventory.Service.IsAway, but also covers a local disk that has left since the last report.
func (svc *Service) isAwayNow(t state.Task) bool {
	rotatesHere := t.Target == svc.Me && t.Enabled && t.MayBeAway()
	isUnplugged := func(v pools.View) bool { return v.Name == t.TargetPool && v.IsUnplugged() }
	return svc.Inventory.IsAway(t) || (rotatesHere && slices.ContainsFunc(svc.Pools.Places(), isUnplugged))
}

// dependsOn reports whether a gap may hide a snapshot that a planned share lacks, or a newer one than it gets.
func (p *recoveryPlan) dependsOn(gap model.Gap) bool {
	hidesNewer := func(n finding.Notice) bool {
		hidden, ok := n.Finding.(finding.NewerMayExist)
		return ok && hidden.Appliance == gap.Appliance && hidden.Pool == gap.Pool
	}
	return slices.ContainsFunc(p.shares, func(s *lostShare) bool {
		return slices.ContainsFunc(s.notices, hidesNewer) || isNotFound(s.problem)
	})
}

// isNotFound reports whether a share cannot be restored because the searched places lack a snapshot of it or of a part.
func isNotFound(trouble error) bool {
	e, isExplained := errors.AsType[*problem.Error](trouble)
	return isExplained && (e.Code == problem.CodePeerUnreachable || e.Code == problem.CodePartMissing)
}
