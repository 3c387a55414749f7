package main

import (
	"context"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// registerAlerts answers the routes of the alert commands. Adding accepts only the secrets of the scripts.
func registerAlerts(s *control.Server) {
	channel := control.AlertChannel{Name: "ntfy-1", Kind: "ntfy", Origin: control.ChannelAdded}
	control.Handle(s, control.RouteAlerts, func(context.Context, control.None) (control.Alerts, error) {
		inFile := control.AlertChannel{Name: "mail", Kind: "mail", Origin: control.ChannelInFile, Problem: "1 alert is waiting"}
		snooze := control.Snooze{Appliance: "nas-b", Until: sampleTime.Add(2 * time.Hour)}
		return control.Alerts{Channels: []control.AlertChannel{inFile, channel}, Snoozes: []control.Snooze{snooze}}, nil
	})
	control.Handle(s, control.RouteAlertAdd, func(_ context.Context, req control.AddAlertChannel) (control.AlertChannelChange, error) {
		if req.URL != "http://127.0.0.1/canary" && (req.Password != " canary " || req.To != "me@example.org") {
			return control.AlertChannelChange{}, problem.Usage("the secret did not arrive.")
		}
		return control.AlertChannelChange{Channel: channel, Plan: req.Would("add the channel")}, nil
	})
	control.Handle(s, control.RouteAlertRemove, func(_ context.Context, req control.RemoveAlertChannel) (control.AlertChannelChange, error) {
		if req.Name != channel.Name {
			return control.AlertChannelChange{}, problem.Fail(problem.CodeChannelNotFound)
		}
		return control.AlertChannelChange{Channel: channel}, nil
	})
	control.Handle(s, control.RouteAlertSnooze, func(_ context.Context, req control.SnoozeAlerts) (control.SnoozeChange, error) {
		snooze := control.Snooze{Appliance: req.Appliance, Share: req.Share, Until: sampleTime.Add(time.Duration(req.Seconds) * time.Second)}
		return control.SnoozeChange{Snoozes: []control.Snooze{snooze}}, nil
	})
}
