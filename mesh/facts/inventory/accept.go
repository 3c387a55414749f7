package inventory

import (
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/state"
)

// A source can accept the mass-change alarms that other appliances have raised about its shares. That changes
// only its own view: the holders keep their alarms and pins.

func acceptanceOf(c Copy, a model.Alarm) state.AcceptedAlarm {
	return state.AcceptedAlarm{Holder: c.ID.Holder, Pool: c.ID.Pool, Key: string(c.ID.Key), Snapshot: a.Snapshot, Until: a.Until.Unix()}
}

// CanAccept reports whether the appliance me can accept alarms of c. At the limit, the holder keeps only some,
// so the owner must end them there.
func (c Copy) CanAccept(me certs.ID) bool {
	count := 0
	for _, a := range c.Alarms {
		if a.Kind == model.MassChange {
			count++
		}
	}
	return c.ID.Source == me && c.ID.Holder != me && count > 0 && count+len(c.Accepted) < model.MaxAlarms
}

// withAccepted moves the accepted alarms of another member's report from Copy.Alarms to Copy.Accepted.
func (svc *Service) withAccepted(r Report) Report {
	if !slices.ContainsFunc(r.Copies, func(c Copy) bool { return c.CanAccept(svc.Me) }) {
		return r
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil { // the alarms stay
		svc.Log.Warn("accepted alarms not read", "err", err)
		return r
	}
	r.Copies = slices.Clone(r.Copies)
	for i, c := range r.Copies {
		if !c.CanAccept(svc.Me) {
			continue
		}
		r.Copies[i].Alarms = nil
		routine := svc.RoutineOf(c.ID)
		for _, a := range c.Alarms {
			isRoutine := routine.Covers(a.Lost) && !a.HasEvidence()
			isAnswered := isRoutine || slices.Contains(me.Accepted, acceptanceOf(c, a)) || svc.IsAcknowledged(a)
			if a.Kind == model.MassChange && isAnswered {
				r.Copies[i].Accepted = append(r.Copies[i].Accepted, a)
			} else {
				r.Copies[i].Alarms = append(r.Copies[i].Alarms, a)
			}
		}
	}
	return r
}

// Accept accepts the mass-change alarms of some copies in inv. It forgets the accepted alarms that have ended.
func (svc *Service) Accept(inv *Inventory, copies []Copy) error {
	var accepted []state.AcceptedAlarm
	for _, c := range inv.Copies() {
		for _, a := range c.Accepted {
			accepted = append(accepted, acceptanceOf(c, a))
		}
	}
	for _, c := range copies {
		for _, a := range c.Alarms {
			if a.Kind == model.MassChange {
				accepted = append(accepted, acceptanceOf(c, a))
			}
		}
	}
	err := svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Accepted = accepted })
	})
	if err != nil {
		return fmt.Errorf("store accepted alarms: %w", err)
	}
	return nil
}
