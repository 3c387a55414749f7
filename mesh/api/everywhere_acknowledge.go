package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Acknowledge ends the alarms of several shares, about mass changes or about newer work. On the owner's other appliances, it ends
// those about the shares that this appliance has or holds, or about those of req.From.
func (a *API) Acknowledge(ctx context.Context, req control.Acknowledge) (control.Acknowledged, error) {
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return control.Acknowledged{}, err
	}
	if len(others) == 0 {
		return a.acknowledgeLocal(ctx, req)
	}
	concerned, err := a.alarmedSources(ctx, req)
	if err != nil {
		return control.Acknowledged{}, err
	}
	done, err := a.acknowledgeLocal(ctx, req)
	if err != nil {
		return control.Acknowledged{}, err
	}
	for _, source := range concerned {
		theirs := req
		theirs.From = source.id.String()
		if req.From == "" && source.id != a.Me {
			theirs.Within = source.held
		}
		theirs.Shares = nil
		for _, given := range req.Shares {
			theirs.Shares = append(theirs.Shares, a.bareShareName(withoutHolderPool(given), source.id))
		}
		involved := seq.Filter(others, func(p state.Peer) bool { return slices.Contains(source.appliances, p.ID) })
		done.Others = append(done.Others, onEach(involved, func(p state.Peer) control.Part[control.Acknowledged] {
			return callOther(ctx, p, control.RouteAcknowledge, theirs)
		})...)
	}
	done.Elsewhere = slices.DeleteFunc(done.Elsewhere, func(holder string) bool { return isDoneOn(done.Others, holder) })
	for i, routine := range done.Routines {
		done.Routines[i].Next = slices.DeleteFunc(routine.Next, func(h hint.Hint) bool { return isDoneOn(done.Others, h.Appliance) })
	}
	done.Plan = withPlansOf(done.Plan, req.Dry, done.Others, func(d control.Acknowledged) *control.Plan { return d.Plan })
	if len(done.Others) > 0 && !req.DryRun {
		a.svc.Inventory.Expire()
	}
	return done, nil
}

// withoutHolderPool turns SHARE@SOURCE:POOL into SHARE@SOURCE. That pool is one of this appliance.
func withoutHolderPool(given string) string {
	at := strings.LastIndex(given, "@")
	if colon := strings.LastIndex(given, ":"); at >= 0 && colon > at {
		return given[:colon]
	}
	return given
}

// alarmedSource is an appliance whose shares a request concerns.
type alarmedSource struct {
	id         certs.ID
	appliances []certs.ID // itself, and the holders of those shares
	held       []string   // those of them that this appliance holds
	isAlarmed  bool
}

// alarmedSources returns the sources about whose requested shares any member has an alarm. An appliance that is off, or whose
// guard is still at work, may have the same alarm without having reported it.
func (a *API) alarmedSources(ctx context.Context, req control.Acknowledge) ([]alarmedSource, error) {
	req.Shares = slices.Clone(req.Shares)
	for i, given := range req.Shares {
		req.Shares[i] = withoutHolderPool(given)
	}
	isWanted, err := a.alarmFilter(req)
	if err != nil {
		return nil, err
	}
	a.svc.Inventory.Expire()
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return nil, err
	}
	var sources []alarmedSource
	for _, c := range inv.Copies() {
		writer, _ := inv.Writer(c.Route())
		if !isWanted(c.ID.Source, shareOfCopy(writer, c)) {
			continue
		}
		i := slices.IndexFunc(sources, func(s alarmedSource) bool { return s.id == c.ID.Source })
		if i < 0 {
			i = len(sources)
			sources = append(sources, alarmedSource{id: c.ID.Source, appliances: []certs.ID{c.ID.Source}})
		}
		sources[i].appliances = append(sources[i].appliances, c.ID.Holder)
		if c.ID.Holder == a.Me {
			sources[i].held = append(sources[i].held, shareOfCopy(writer, c))
		}
		if len(c.Alarms) > 0 || len(c.Accepted) > 0 || len(writer.Alarms) > 0 {
			sources[i].isAlarmed = true
		}
	}
	return slices.DeleteFunc(sources, func(s alarmedSource) bool {
		isConcerned := req.From != "" || slices.Contains(s.appliances, a.Me)
		return !isConcerned || !s.isAlarmed && !req.Routine
	}), nil
}

func shareOfCopy(writer inventory.Task, c inventory.Copy) string {
	return cmp.Or(writer.ShareName, string(c.ID.Key))
}
