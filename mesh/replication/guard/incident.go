package guard

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state/task"
)

// alarmDelay is the usual limit of the time from a snapshot to its alarm.
const alarmDelay = time.Minute

// Incident describes the unacknowledged mass changes in the shares of one appliance.
type Incident struct {
	Raised    time.Time        // the time of the first alarm; zero if there is none
	Unalarmed []inventory.Task // one for each live subvolume without an alarm
}

// IncidentOf returns the incident of a source.
func IncidentOf(inv *inventory.Inventory, source certs.ID) (incident Incident) {
	tasks := inv.TasksOf(source)
	isListed := map[inventory.ShareID]bool{}
	for _, t := range tasks {
		c, _ := inv.Copy(t.Route())
		for _, a := range slices.Concat(t.Alarms, c.Alarms) {
			if a.Kind != model.MassChange {
				continue
			}
			isListed[t.Share] = true
			if raised := a.Raised(); incident.Raised.IsZero() || raised.Before(incident.Raised) {
				incident.Raised = raised
			}
		}
	}
	for _, t := range tasks {
		if t.Kind.OfShare() && t.Phase == task.Active && t.Drift == "" && !isListed[t.Share] {
			isListed[t.Share] = true
			incident.Unalarmed = append(incident.Unalarmed, t)
		}
	}
	return incident
}

// Start returns the earliest time at which a change counts as a part of the incident.
func (in Incident) Start() time.Time { return in.Raised.Add(-baselineLife) }

// SmallLoss returns the last state before a share lost most of its files, if they are too few for an alarm. losses are
// ordered oldest first.
func (in Incident) SmallLoss(losses []model.Loss) (best model.Loss, found bool) {
	var surviving int64 // the most files that an earlier state shares with the present
	for _, l := range losses {
		// If an earlier state is back, the owner has already restored the files.
		isMostlyLost := 2*l.Lost > l.Files && l.Lost > surviving
		// An attack can rewrite its own output.
		isBetter := l.Lost > best.Lost || (l.Lost == best.Lost && l.Taken.Before(in.Raised.Add(-alarmDelay)))
		if isMostlyLost && isBetter {
			best = l
		}
		surviving = max(surviving, l.Files-l.Lost)
	}
	return best, best.Lost > 0 && best.Lost < model.MinLostFiles
}

// sourceSetting returns the setting by which a source judges one of its subvolumes: its own, that of its strictest place,
// or else the default.
func sourceSetting(inv *inventory.Inventory, source certs.ID, share btrfs.UUID) model.GuardSetting {
	var reported []model.GuardSetting
	for _, t := range inv.TasksOf(source) {
		c, _ := inv.Copy(t.Route())
		switch {
		case t.Share.Subvolume != share || t.Phase == task.Archived:
		case t.Guard != model.GuardSetting{}:
			return t.Guard.Over(model.GuardSetting{})
		case c.Guard != model.GuardSetting{}:
			reported = append(reported, c.Guard)
		}
	}
	if len(reported) == 0 {
		return model.GuardSetting{Threshold: model.DefaultThreshold}
	}
	return slices.MinFunc(reported, model.GuardSetting.Compare)
}

// filtersOf returns the filter of the newest copy of a local subvolume in each of its places, or nil if one of them keeps all files.
// Each run calls it, so it reads only this appliance's report. That has the vaults, and no other place ignores files.
func (d Deps) filtersOf(share btrfs.UUID) (filters []ignore.Filter) {
	own := d.Inventory.ReportOf(d.Inventory.Me)
	for _, t := range own.Tasks {
		if t.Share.Subvolume != share || t.Phase == task.Archived {
			continue
		}
		i := slices.IndexFunc(own.Copies, func(c inventory.Copy) bool { return c.Route() == t.Route() })
		if i < 0 || own.Copies[i].Ignored.IsZero() {
			return nil
		}
		filters = append(filters, own.Copies[i].Ignored)
	}
	return filters
}

// endSettled ends the alarms of source snapshots that the owner has acknowledged in another place. The inventory
// already omits them, but their pins could not expire.
func (svc *Service) endSettled(ctx context.Context) error {
	for _, t := range svc.Inventory.WithHolders(nil).TasksOf(svc.Inventory.Me) {
		if len(t.Settled) == 0 {
			continue
		}
		pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
		if err != nil {
			return err
		}
		err = svc.Catalog.In(pool).Settle(ctx, t.Settled)
		leave()
		if err != nil {
			return err
		}
	}
	return nil
}

// endAcknowledged ends the alarms that the owner has acknowledged on the source while its own disk or vault was away.
func (svc *Service) endAcknowledged(ctx context.Context, r inventory.Replica) error {
	answered := seq.Filter(r.Alarms, func(a model.Alarm) bool { return a.Kind == model.MassChange && svc.Inventory.IsAcknowledged(a) })
	if r.ID.Source != svc.Inventory.Me || len(answered) == 0 || !r.Pool.Usable(true) {
		return nil
	}
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	defer svc.Inventory.Expire()
	for _, s := range r.History() {
		if !slices.ContainsFunc(answered, func(a model.Alarm) bool { return a.Snapshot == s.Name }) {
			continue
		}
		if err := svc.Catalog.In(pool).Acknowledge(s, model.MassChange); err != nil {
			return err
		}
	}
	return nil
}
