package advice

import (
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// MissingPool describes a local pool whose disk is not mounted.
type MissingPool struct {
	Name      string
	HasShares bool // tasks send from it
	IsByLabel bool // a new disk needs its name as a label, because no mount point is configured

	NewDisk   string // describes the disk that can take its place, such as "the disk at /mnt"; empty if there is none
	HasCopies bool   // NewDisk has files under the name of one of the shares
}

// ForMissingPool returns the hints that suit the disk that is there instead. mount are those for mounting the missing one.
func ForMissingPool(p MissingPool, mount hint.List) hint.List {
	replace := step.Adopt(p.Name)
	forget := step.ForgetPool(p.Name)
	if p.HasShares {
		replace = step.Recover()
		forget = step.GivingUpShares(forget)
	}
	switch {
	case p.HasCopies:
		copied := step.AdoptCopies(p.Name).Intro(phrase.Sprintf("if you have copied your shares to %s", p.NewDisk))
		return slices.Concat(hint.List{copied}, mount[:1]).Append(replace.Intro("to restore them from their copies instead"), forget)
	case p.NewDisk != "" && p.HasShares:
		adopt := step.Adopt(p.Name).Intro("to use it without restoring your shares")
		return mount[:1].Append(replace.Intro(phrase.Sprintf("if %s replaces it", p.NewDisk)), adopt, forget)
	case p.NewDisk != "":
		return mount[:1].Append(replace.Intro(phrase.Sprintf("if %s replaces it", p.NewDisk)), forget)
	case p.IsByLabel:
		intro := shell.Command("to use a replacement disk, mount it with the label %s, then", p.Name)
		return mount.Append(replace.Intro(phrase.Of(intro)), forget)
	case p.HasShares:
		return mount.Append(replace.Intro("if the disk has died, mount a new btrfs disk in its place, then"), forget)
	default:
		return mount.Append(forget)
	}
}

// GiveUp returns the step that ends the wait for a local disk or vault that receives copies.
func GiveUp(pool string) hint.Hint {
	if vault, isVault := model.VaultOf(pool); isVault {
		return step.ForgetVault(vault)
	}
	return step.ForgetPool(pool)
}

// ForAbsentPlace returns the step with which source gives up a disk or vault. It returns nil unless a member that is
// online reports its absence.
func (a Adviser) ForAbsentPlace(inv *inventory.Inventory, source certs.ID, place state.PolicyTarget) hint.List {
	holder, _ := inv.Member(place.Appliance)
	pool, isListed := holder.Pool(place.Pool)
	isKnown := holder.Online && !holder.At.IsZero() && place.Pool != ""
	switch {
	case !isKnown, isListed && !pool.Unplugged:
		return nil
	case place.Appliance == source:
		return hint.List{a.on(source, GiveUp(place.Pool))}
	default:
		return hint.List{a.on(source, step.ForgetPool(a.NameOf(place.Appliance)+":"+place.Pool))}
	}
}

// ForAbsentCopy is like ForAbsentPlace for the place of a copy. Reports keep that copy for as long as its holder lists
// the place, or its source sends to it.
func (a Adviser) ForAbsentCopy(inv *inventory.Inventory, c inventory.Copy) hint.List {
	place := state.PolicyTarget{Appliance: c.ID.Holder, Pool: c.PoolName}
	holder, _ := inv.Member(c.ID.Holder)
	if _, isListed := holder.Pool(c.PoolName); isListed {
		return a.ForAbsentPlace(inv, c.ID.Holder, place)
	}
	return a.ForAbsentPlace(inv, c.ID.Source, place)
}

// ForAbsentTarget is like ForAbsentPlace for the place of a task, and also covers an appliance that was removed.
func (a Adviser) ForAbsentTarget(inv *inventory.Inventory, t inventory.Task) hint.List {
	source := t.Share.Appliance
	if _, isMember := inv.Member(t.Target); isMember {
		return a.ForAbsentPlace(inv, source, state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool})
	}
	if t.Target.IsZero() || awaitsChosenPlace(inv, t) {
		return nil
	}
	return a.forRemoved(source, t.Target)
}

// awaitsChosenPlace reports whether t is the only task of a share whose policy chooses its places. Such a task takes
// local snapshots until the policy has found another place.
func awaitsChosenPlace(inv *inventory.Inventory, t inventory.Task) bool {
	isAnother := func(other inventory.Task) bool {
		return other.Share == t.Share && other.Phase.Runs() && other.Target != t.Target
	}
	return t.Policy != "" && len(namedPlaces(inv, t.Share.Appliance, t.Policy)) == 0 && !slices.ContainsFunc(inv.Tasks(), isAnother)
}

func namedPlaces(inv *inventory.Inventory, source certs.ID, policy string) []state.PolicyTarget {
	member, _ := inv.Member(source)
	if i := slices.IndexFunc(member.Policies, func(p state.Policy) bool { return p.Name == policy }); i >= 0 {
		return member.Policies[i].Targets
	}
	return nil
}

// ForAbsentPlaces returns the steps that give up the absent places of a share, except those that may be away.
func (a Adviser) ForAbsentPlaces(inv *inventory.Inventory, p health.Protection) (steps hint.List) {
	source := p.Share.Appliance
	for _, t := range p.Tasks {
		if !inv.IsAway(t) {
			steps = append(steps, a.ForAbsentTarget(inv, t)...)
		}
	}
	if !p.Goal.IsShort() {
		return steps
	}
	for _, place := range namedPlaces(inv, source, p.Goal.Policy) {
		sendsThere := func(t inventory.Task) bool { return t.Target == place.Appliance && t.TargetPool == place.Pool }
		if _, isMember := inv.Member(place.Appliance); !isMember {
			steps = append(steps, a.forRemoved(source, place.Appliance)...)
		} else if !slices.ContainsFunc(p.Tasks, sendsThere) {
			steps = append(steps, a.ForAbsentPlace(inv, source, place)...)
		}
	}
	return steps
}

// forRemoved returns the step with which one appliance stops sending to a former member. It returns nil for a stranger.
func (a Adviser) forRemoved(on, removed certs.ID) hint.List {
	if a.NameOf(removed) == removed.Short() {
		return nil
	}
	return hint.List{a.on(on, a.ForOffline(removed))}
}

// forOrphans returns the step that gives up the shares of a former member. It returns nil for a stranger.
func (a Adviser) forOrphans(removed certs.ID) hint.List {
	if a.NameOf(removed) == removed.Short() {
		return nil
	}
	return hint.List{step.GivingUpShares(step.ForgetAppliance(a.NameOf(removed)))}
}

// ForOffline returns the step that gives up a member that is offline. It does not give up any shares.
func (a Adviser) ForOffline(id certs.ID) hint.Hint { return step.RemoveAppliance(a.NameOf(id)) }
