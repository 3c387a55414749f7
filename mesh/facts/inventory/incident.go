package inventory

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/state"
)

// A source and its places each raise an alarm about the same mass change. The owner need not tell the source twice.

// TasksOf returns the tasks of one appliance.
func (inv *Inventory) TasksOf(source certs.ID) []Task {
	return seq.Filter(inv.tasks, func(t Task) bool { return t.Share.Appliance == source })
}

// withSettled moves the alarms of t that the owner has acknowledged in a place from Alarms to Settled. all are the tasks
// of its appliance.
func (inv *Inventory) withSettled(t Task, all []Task) Task {
	alarms := t.Alarms
	t.Alarms = nil
	for _, a := range alarms {
		settles := func(writer Task) bool {
			return writer.Share == t.Share && valueOf(inv.routed[writer.Route()]).settles(a, writer)
		}
		if slices.ContainsFunc(all, settles) {
			t.Settled = append(t.Settled, a)
		} else {
			t.Alarms = append(t.Alarms, a)
		}
	}
	return t
}

// inheritedBy returns the value of t.Inherited. The base of an archived task can be the last snapshot before an attack.
// alarmed are those of all that are archived and have alarms.
func (inv *Inventory) inheritedBy(t Task, alarmed, all []Task) (alarms []model.Alarm) {
	for _, other := range alarmed {
		if other.Share != t.Share {
			continue
		}
		for _, a := range inv.withSettled(other, all).Alarms {
			isSame := func(known model.Alarm) bool { return known.Snapshot == a.Snapshot }
			if a.Kind == model.MassChange && !slices.ContainsFunc(slices.Concat(t.Alarms, alarms), isSame) {
				alarms = append(alarms, a)
			}
		}
	}
	return alarms
}

// ShareAlarms returns the alarms of the local snapshots that concern the share of t.
func (t Task) ShareAlarms() []model.Alarm { return slices.Concat(t.Inherited, t.Alarms) }

// settles reports whether the owner has acknowledged in c the change for which its source raised an alarm.
func (c Copy) settles(a model.Alarm, writer Task) bool {
	if !c.notices(a) {
		return false
	}
	return c.Acknowledged.Reaches(a.SeenAt) || writer.hasReplaced(a.SeenAt.Share, c.Acknowledged.Share)
}

// notices reports whether the guard of c can raise an alarm for the change that raised a on its source.
func (c Copy) notices(a model.Alarm) bool {
	return !a.HasEvidence() || c.SeeksEvidence || cmp.Or(c.Guard.Threshold, model.DefaultThreshold).IsReached(a.Lost, a.Files)
}

// hasReplaced reports whether the share of t has had both subvolumes, in this order. Their sequences cannot tell, because a
// restored subvolume starts with that of its snapshot.
func (t Task) hasReplaced(earlier, later btrfs.UUID) bool {
	i := slices.Index(t.Former, earlier)
	return i >= 0 && (later == t.Share.Subvolume || slices.Contains(t.Former[:i], later))
}

// IsAcknowledged reports whether the owner has already acknowledged, on this appliance, the mass change for which a place
// raised an alarm about one of its shares.
func (svc *Service) IsAcknowledged(a model.Alarm) bool {
	return svc.ReportOf(svc.Me).hasAcknowledged(a)
}

func (r Report) hasAcknowledged(a model.Alarm) bool {
	return slices.ContainsFunc(r.Tasks, func(t Task) bool { return slices.ContainsFunc(t.Acknowledged, a.Repeats) })
}

// dropAcknowledged removes such alarms from the disks and vaults that keep the shares of the reporting appliance. One that was away at
// the time still has them, until the guard catches up.
func (r *Report) dropAcknowledged(me certs.ID) {
	for i, c := range r.Copies {
		if c.ID.Source == me && len(c.Alarms) > 0 {
			r.Copies[i].Alarms = seq.Filter(c.Alarms, func(a model.Alarm) bool { return a.Kind != model.MassChange || !r.hasAcknowledged(a) })
			r.Copies[i].MassChange = firstMassChange(r.Copies[i].Alarms)
		}
	}
}

// AttacksOn returns the alarms for which this appliance has found evidence in the snapshots of one of its subvolumes.
func (svc *Service) AttacksOn(share btrfs.UUID) (attacks []model.Alarm) {
	for _, t := range svc.ReportOf(svc.Me).Tasks {
		attacks = append(attacks, seq.Filter(t.Alarms, func(a model.Alarm) bool { return a.HasEvidence() && a.SeenAt.Share == share })...)
	}
	return attacks
}

// GuardOf returns the setting by which the guard judges a local replica, given the replica's own.
func (svc *Service) GuardOf(id ReplicaID, own model.GuardSetting) (model.GuardSetting, error) {
	return state.Read(svc.Store, func(tx *state.Tx) (model.GuardSetting, error) {
		grant, _, err := tx.GrantFor(id.Source, id.Pool)
		return own.Over(model.GuardSetting{Threshold: model.Threshold(grant.GuardPercent), Off: grant.GuardOff}), err
	})
}

// describeGuard sets the fields of c that concern the guard of r.
func (svc *Service) describeGuard(c *Copy, r Replica) {
	setting, err := svc.GuardOf(r.ID, r.Guard)
	if err != nil { // the source then uses the default threshold
		svc.Log.Warn("grant not read", "replica", r.Address, "err", err)
	}
	c.Guard = setting
	c.Acknowledged = r.Acknowledged
	c.Routine = r.Routine
	c.SeeksEvidence = !r.Pool.IsVault()
}
