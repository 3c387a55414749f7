package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
)

// teller returns the Teller of the appliance, or one that knows only the added channels.
func (a *API) teller() *alert.Teller {
	if a.Teller != nil {
		return a.Teller
	}
	return &alert.Teller{Store: a.Store}
}

// Alerts lists the alert channels and the snoozes.
func (a *API) Alerts(context.Context, control.None) (control.Alerts, error) {
	channels, err := a.teller().Channels()
	if err != nil {
		return control.Alerts{}, err
	}
	snoozes, err := a.svc.Warnings.Snoozes()
	if err != nil {
		return control.Alerts{}, err
	}
	return control.Alerts{Channels: channels, Snoozes: snoozes}, nil
}

func (a *API) addLocalChannel(req control.AddAlertChannel) (control.AlertChannelChange, error) {
	added, isNew, err := a.teller().Add(req)
	if err != nil {
		return control.AlertChannelChange{}, err
	}
	if !isNew {
		return control.AlertChannelChange{Channel: added, Unchanged: true}, nil
	}
	plan := req.Would("add the %s channel %s", added.Kind, added.Name)
	if added.Report != "" {
		plan = req.Would("send alerts and a %s report to the %s channel %s", added.Report, added.Kind, added.Name)
	}
	return control.AlertChannelChange{Channel: added, Plan: plan}, nil
}

func (a *API) removeLocalChannel(req control.RemoveAlertChannel) (control.AlertChannelChange, error) {
	removed, err := a.teller().Remove(req)
	if err != nil {
		return control.AlertChannelChange{}, err
	}
	return control.AlertChannelChange{Channel: removed, Plan: req.Would("remove the %s channel %s", removed.Kind, removed.Name)}, nil
}

func (a *API) snoozeLocalAlerts(ctx context.Context, req control.SnoozeAlerts) (control.SnoozeChange, error) {
	switch {
	case req.Appliance != "" && req.Share != "":
		return control.SnoozeChange{}, problem.Usage("a snooze is for an appliance or for a share, not for both.")
	case req.End && req.Seconds != 0:
		return control.SnoozeChange{}, problem.Usage("ending a snooze takes no duration.")
	case req.End:
		return a.endSnoozes(req)
	case req.Seconds <= 0 || req.Seconds > int64(warning.MaxSnooze/time.Second):
		return control.SnoozeChange{}, problem.Usage("a snooze lasts between one second and 365 days.")
	}
	length := time.Duration(req.Seconds) * time.Second
	snooze := state.Snooze{Share: req.Share, Until: a.Now().Add(length).Truncate(time.Second)}
	if req.Appliance != "" {
		p, err := a.resolvePeer(req.Appliance)
		if err != nil {
			return control.SnoozeChange{}, err
		}
		snooze.Appliance = p.ID
	}
	if req.Share != "" {
		name, err := a.monitoredShare(ctx, req.Share)
		if err != nil {
			return control.SnoozeChange{}, err
		}
		snooze.Share = name
	}
	started, err := a.svc.Warnings.Snooze(snooze, req.DryRun)
	if err != nil {
		return control.SnoozeChange{}, err
	}
	return control.SnoozeChange{Snoozes: started, Plan: req.Would("snooze %s for %s", started[0].Subject(), quantity.Duration(length))}, nil
}

// monitoredShare returns the name by which alerts know a share.
func (a *API) monitoredShare(ctx context.Context, given string) (string, error) {
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return "", err
	}
	var names []string
	for _, t := range inv.Tasks() {
		names = append(names, t.ShareName)
	}
	for _, g := range inv.Goals() {
		names = append(names, g.Name)
	}
	for _, c := range inv.Copies() {
		names = append(names, string(c.ID.Key))
	}
	i := spelling.Index(names, given)
	if i < 0 {
		return "", problem.Errorf(problem.CodeShareNotFound, "no replicated share is called %q.", given).Hint(hint.Status)
	}
	return names[i], nil
}

func (a *API) endSnoozes(req control.SnoozeAlerts) (control.SnoozeChange, error) {
	current, err := a.svc.Warnings.Snoozes()
	if err != nil {
		return control.SnoozeChange{}, err
	}
	appliance := req.Appliance
	// The appliance of a snooze may have left the mesh since.
	if appliance != "" && !slices.ContainsFunc(current, func(s control.Snooze) bool { return s.Appliance == appliance }) {
		p, err := a.resolvePeer(appliance)
		if err != nil {
			return control.SnoozeChange{}, err
		}
		appliance = a.Peers.NameOf(p.ID)
	}
	endsAll := appliance == "" && req.Share == ""
	ended, err := a.svc.Warnings.EndSnoozes(func(s control.Snooze) bool {
		return endsAll || s.Appliance == appliance && spelling.Equal(s.Share, req.Share)
	}, req.DryRun)
	if err != nil || len(ended) == 0 {
		return control.SnoozeChange{Snoozes: ended}, err
	}
	var subjects []string
	for _, s := range ended {
		subjects = append(subjects, s.Subject())
	}
	return control.SnoozeChange{Snoozes: ended, Plan: req.Would("end the snooze of %s", strings.Join(subjects, ", "))}, nil
}

// alertNotices says that no channel exists and which alerts are snoozed. These notices are causes but not
// warnings, so that `status --check` stays silent on a healthy appliance that cron watches.
func (a *API) alertNotices(snoozes []control.Snooze) []control.Condition {
	notices := a.svc.Warnings.SnoozeNotices(snoozes)
	if unheard := a.teller().Unheard(); unheard != nil {
		notices = append(notices, *unheard)
	}
	return notices
}

// causes returns the causes of warnings, followed by the notices about alerts.
func (a *API) causes(warnings []control.Condition) ([]control.Cause, error) {
	snoozes, err := a.svc.Warnings.Snoozes()
	if err != nil {
		return nil, err
	}
	notices, err := a.svc.Warnings.WithoutDismissed(a.alertNotices(snoozes))
	if err != nil {
		return nil, err
	}
	return a.svc.Warnings.Causes(slices.Concat(warnings, notices), snoozes), nil
}
