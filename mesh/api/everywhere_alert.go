package api

import (
	"cmp"
	"context"

	"btrmesh/internal/problem"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

func planOfChannel(c control.AlertChannelChange) *control.Plan { return c.Plan }

// AddAlertChannel adds a channel on all of the owner's appliances. It then receives the problems that still last.
// A heartbeat stays local, because one that all appliances request would hide the outage of one.
func (a *API) AddAlertChannel(ctx context.Context, req control.AddAlertChannel) (control.AlertChannelChange, error) {
	change, err := a.addLocalChannel(req)
	if err != nil || change.Channel.Kind == alert.HeartbeatChannel {
		return change, err
	}
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return control.AlertChannelChange{}, err
	}
	named := req
	named.Name = change.Channel.Name // so that one name removes it everywhere
	change.Others = onEach(others, func(p state.Peer) control.Part[control.AlertChannelChange] {
		part := callOther(ctx, p, control.RouteAlertAdd, named)
		if mayBeTaken := part.Error != nil && part.Error.Code == problem.CodeUsage; mayBeTaken && req.Name == "" {
			return callOther(ctx, p, control.RouteAlertAdd, req)
		}
		return part
	})
	change.Plan = withPlansOf(change.Plan, req.Dry, change.Others, planOfChannel)
	return change, nil
}

// RemoveAlertChannel removes the added channels with a name from all of the owner's appliances.
func (a *API) RemoveAlertChannel(ctx context.Context, req control.RemoveAlertChannel) (control.AlertChannelChange, error) {
	with := func(dry control.Dry) control.RemoveAlertChannel {
		return control.RemoveAlertChannel{Name: req.Name, Dry: dry}
	}
	return changeChannel(ctx, a, control.RouteAlertRemove, with, req.Dry, a.removeLocalChannel)
}

// SetAlertReport changes how often the channels with a name get a report, on all of the owner's appliances.
func (a *API) SetAlertReport(ctx context.Context, req control.SetAlertReport) (control.AlertChannelChange, error) {
	with := func(dry control.Dry) control.SetAlertReport {
		return control.SetAlertReport{Name: req.Name, Report: req.Report, Dry: dry}
	}
	return changeChannel(ctx, a, control.RouteAlertReport, with, req.Dry, a.setLocalReport)
}

// changeChannel changes a channel here and on the other appliances. A heartbeat belongs to one appliance.
func changeChannel[Req any](
	ctx context.Context, a *API, route control.Route[Req, control.AlertChannelChange], req func(control.Dry) Req, dry control.Dry,
	local func(Req) (control.AlertChannelChange, error),
) (control.AlertChannelChange, error) {
	change, localErr := local(req(dry))
	if localErr != nil && !isAbsent(localErr) || change.Channel.Kind == alert.HeartbeatChannel {
		return change, localErr
	}
	if localErr != nil {
		would, err := callOthers(ctx, a, route, req(control.Dry{DryRun: true}))
		if err != nil {
			return control.AlertChannelChange{}, err
		}
		found := firstResult(would)
		if found == nil || found.Channel.Kind == alert.HeartbeatChannel {
			return control.AlertChannelChange{}, cmp.Or(control.Unfinished(would), localErr)
		}
		change = control.AlertChannelChange{Channel: found.Channel, Unchanged: true}
	}
	others, err := callOthers(ctx, a, route, req(dry))
	if err != nil {
		return control.AlertChannelChange{}, err
	}
	change.Others = others
	change.Plan = withPlansOf(change.Plan, dry, others, planOfChannel)
	return change, nil
}

// SnoozeAlerts starts or ends a snooze on all of the owner's appliances. It changes no warning and no verdict.
func (a *API) SnoozeAlerts(ctx context.Context, req control.SnoozeAlerts) (control.SnoozeChange, error) {
	change, err := a.snoozeLocalAlerts(ctx, req)
	if err != nil {
		return control.SnoozeChange{}, err
	}
	if change.Others, err = callOthers(ctx, a, control.RouteAlertSnooze, req); err != nil {
		return control.SnoozeChange{}, err
	}
	change.Plan = withPlansOf(change.Plan, req.Dry, change.Others, func(c control.SnoozeChange) *control.Plan { return c.Plan })
	return change, nil
}
