package apiview

import (
	"cmp"
	"slices"
	"strconv"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

// Target names the target of a policy: "nas-b" or "nas-b:tank".
func (svc *Service) Target(to state.PolicyTarget) string {
	return svc.Peers.NameOf(to.Appliance) + say.Prefixed(":", to.Pool)
}

// onlyPoolOf returns the name of the only pool that a member has reported, or "".
func (svc *Service) onlyPoolOf(member certs.ID) string {
	pools := seq.Filter(svc.Inventory.ReportOf(member).Pools, func(p inventory.Pool) bool { return !model.IsVault(p.Name) })
	if len(pools) != 1 {
		return ""
	}
	return pools[0].Name
}

// Shortage says why a share lacks a copy, and which command ends that. Both are empty without a shortage.
func (svc *Service) Shortage(g placement.Goal) (trouble phrase.Text, fix hint.Hint) {
	s := g.Shortage
	if s.Cause == placement.NoShortage {
		return "", hint.Hint{}
	}
	holder := svc.Peers.NameOf(s.Holder)
	allow := hint.PoolAllow.ForBlank("POOL").For(svc.Name()).On(holder)
	if pool := cmp.Or(s.Pool, svc.onlyPoolOf(s.Holder)); pool != "" {
		allow = hint.PoolAllow.For(pool, svc.Name()).On(holder)
	}
	if vault, isVault := model.VaultOf(s.Pool); isVault && s.Cause == placement.NotGranted {
		if svc.lacksPlace(s.Pool) { // a recovery restores the policies of all vaults
			return phrase.Sprintf("vault %s has not been added to this appliance", vault),
				step.RecoverFromAny().Remark("see the sheet of vault " + vault)
		}
		return phrase.Sprintf("vault %s is not available", vault), hint.VaultList
	}
	switch s.Cause {
	case placement.Drained:
		return phrase.Sprintf("no further appliance is available, and %s is drained", holder),
			hint.ApplianceDrain.For(holder).Switch("--undo")
	case placement.Untrusted:
		return phrase.Sprintf("%s is not trusted with this appliance's files", holder),
			hint.ApplianceTrust.For(holder).Remark("its administrator can then read them")
	case placement.TargetGone:
		return "a target of the policy was removed or drained",
			hint.PolicyEdit.For(g.Policy).With("--copies", strconv.Itoa(g.Wanted))
	case placement.TaskDisabled:
		return phrase.Sprintf("%s is disabled", s.Task), hint.TaskEnable.For(s.Task)
	case placement.Offline:
		if svc.Peers.Get(s.Holder).Unreachable {
			return phrase.Sprintf("%s is unreachable", holder), svc.Unreachable(s.Holder).Hints[0]
		}
		return phrase.Sprintf("%s is offline", holder), hint.Ping.For(holder)
	case placement.NotGranted:
		if s.Holder == svc.Me { // which needs no grant
			return phrase.Sprintf("the backup disk%s is not available", say.Prefixed(" ", s.Pool)), hint.PoolList.Remark("mount the disk")
		}
		return phrase.Sprintf("%s has not granted a usable pool", holder), allow
	case placement.ShareRefused:
		return phrase.Sprintf("%s does not accept this share", holder), allow.With("--add-share", g.Share.Name)
	case placement.PartRefused:
		return phrase.Sprintf("the grant on %s is for exact names and does not include nested subvolumes; list each one", holder),
			allow.With("--add-share", g.Share.Name)
	case placement.NoRoom:
		return phrase.Sprintf("%s has no room for ~%s", holder, phrase.Size(uint64(g.Share.Size))), hint.PoolList.With("--on", holder)
	case placement.SamePool:
		return phrase.Sprintf("the share is in pool %s itself, and a copy needs another disk", s.Pool),
			hint.PolicyShow.For(g.Policy).Remark("name another target, or exclude the share, with policy edit")
	case placement.KeysInShare:
		return "it contains the keys of btrmesh, so only a vault may get a copy of it",
			hint.TaskArchive.For(s.Task)
	case placement.Failed:
		failure := problem.AsError(s.Err)
		return failure.Msg.Clause(), hint.First(failure.Hints...)
	default:
		return "no further appliance is available", svc.furtherPlaceHint(g)
	}
}

// furtherPlaceHint prefers a place that exists to an appliance that the owner may not have.
func (svc *Service) furtherPlaceHint(g placement.Goal) hint.Hint {
	if len(svc.Peers.Others()) == 0 && g.Wanted == 1 {
		if unused := svc.Destinations([]string{g.Share.PoolName}); len(unused) > 0 {
			return say.ProtectHints(unused)[0].With("--policy", g.Policy)
		}
	}
	return hint.PairInvite
}

// lacksPlace reports whether this appliance is known to have no pool or vault of that name.
func (svc *Service) lacksPlace(name string) bool {
	report := svc.Inventory.ReportOf(svc.Me)
	return !report.At.IsZero() && !slices.ContainsFunc(report.Pools, func(p inventory.Pool) bool { return p.Name == name })
}

// PlacementReason says why a holder was chosen.
func PlacementReason(r placement.Reason) string {
	switch r {
	case placement.Named:
		return "the policy names it"
	case placement.NamedButAway:
		return "it is not mounted now; the copy starts when it is"
	case placement.Successor:
		return "you chose it"
	case placement.OnlyChoice:
		return "the only choice"
	case placement.HoldsParent:
		return "it holds the enclosing share"
	case placement.HasSnapshot:
		return "it already has a snapshot"
	case placement.SameOwner:
		return "it is one of your appliances"
	case placement.NewSite:
		return "it shares no site with the other copies"
	default:
		return "it has the most free space"
	}
}

// SkipReason says why a policy leaves out a share.
func SkipReason(r placement.SkipReason) string {
	switch r {
	case placement.Moved:
		return "it has moved to another appliance"
	case placement.NotUTF8:
		return "its name is not UTF-8"
	case placement.OnReplacement:
		return "its disk has the label of a missing pool, and has not been adopted yet"
	case placement.Namesake:
		return "it has only the name of the share that was selected"
	case placement.OtherPool:
		return "its pool has not been protected"
	case placement.Swap:
		return "it holds swap space"
	case placement.OnVaultDisk:
		return "it is on the disk that would hold its copy"
	case placement.System:
		return "it belongs to the operating system"
	case placement.OwnState:
		return "it is the state directory of btrmesh"
	case placement.HoldsKeys:
		return "it contains the keys of btrmesh, which a readable copy would expose"
	case placement.RockstorReplica:
		return "it is a copy that Rockstor's replication keeps replacing"
	case placement.Transient:
		return "it is a container layer"
	case placement.Restored:
		return "it is a restored copy"
	case placement.Promoted:
		return "it was promoted and has no task yet"
	case placement.MovedAside:
		return "another subvolume has taken its place"
	case placement.InsideByProduct:
		return "it is inside a share that is skipped"
	default:
		return "excluded"
	}
}
