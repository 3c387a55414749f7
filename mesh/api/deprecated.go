package api

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/api/services"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

type section string

// SectionRequest is the JSON body of a wire.QueryStatus.
//
// Deprecated: only daemons exchange it.
type SectionRequest struct {
	Section section                `json:"section"`
	From    int                    `json:"from"`             // index of the first item to return
	History control.HistoryRequest `json:"history,omitzero"` // filter for the history section
}

// Limits of the lists that members read from each other.
//
// Deprecated: only daemons exchange these lists.
const (
	MostPages = places.MaxPages
	MostItems = places.MaxItems
)

// RunOperations executes verifications and restores until ctx is done.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) RunOperations(ctx context.Context) error { return a.svc.Operations.Run(ctx) }

// CheckConditions updates the result of Conditions.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) CheckConditions(ctx context.Context) error { return a.svc.Warnings.Poll(ctx) }

// NoteLags samples the lag of each task.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) NoteLags(ctx context.Context) error { return a.svc.Warnings.NoteLags(ctx) }

// VerifyDue starts a scheduled verification.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) VerifyDue(ctx context.Context) error { return a.svc.Verify.StartDue(ctx) }

// TellDigests sends the digests of a snapshot to its target.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) TellDigests(ctx context.Context, peer certs.ID, q wire.DigestQuery, send func(wire.Digests) error) error {
	return a.svc.Verify.TellDigests(ctx, peer, q, send)
}

// Awaits reports whether a restore is waiting for a replica.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) Awaits(from certs.ID, pool btrfs.UUID, share string) bool {
	return a.svc.Holders.Expected.Has(inventory.ReplicaID{
		Source: from, Holder: a.Me, Pool: pool, Key: inventory.ReplicaKey(share),
	})
}

// Explainer returns the explainer for errors of a task.
//
// Deprecated: the daemon calls its internal services directly.
func (a *API) Explainer(other certs.ID, t state.Task) runs.Explainer {
	return a.svc.Contact.Explainer(other, t)
}

// ResultOf returns how a run ended.
//
// Deprecated: read the result from the local API.
func ResultOf(rec state.Run) control.Result { return apiview.ResultOf(rec) }

// WithoutPort omits the default port from an address.
//
// Deprecated: read the result from the local API.
func WithoutPort(address string) string { return apiview.WithoutPort(address) }

// TaskState returns the state of a task and its reason.
//
// Deprecated: read the result from the local API.
func TaskState(
	t state.Task, running bool, lag time.Duration, known bool, last *state.Run, step plan.Step,
) (control.State, string) {
	return apiview.TaskState(t, running, lag, known, last, step)
}

// ReplicaState returns the state of a replica on an appliance with the uptime up.
//
// Deprecated: it ignores windows and disabled tasks. Use the State of control.Replica.
func ReplicaState(r control.Replica, newest receive.Received, lag, up time.Duration) (control.State, string) {
	every := time.Duration(r.EverySeconds) * time.Second
	switch {
	case newest.Modified:
		return control.StateRefused, "made writable by hand: " + newest.Problem
	case r.Progress != nil:
		return control.StateReceiving, ""
	case every > 0 && plan.Late(lag, every) && !plan.Late(up, every):
		return control.StateWaiting, "for " + r.Source + ", since the start of btrmesh here"
	case every > 0 && plan.Late(lag, every):
		return control.StateLate, "nothing came from " + r.Source
	}
	return control.StateOK, ""
}

// EventKey is the attribute that turns a record logged through Events.Listen into an event.
//
// Deprecated: the daemon publishes typed events instead.
const EventKey = event.Key

// Enabled implements slog.Handler. A record with EventKey is an event at any log level.
func (l eventLog) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || l.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler for programs that publish events with EventKey.
func (l eventLog) Handle(ctx context.Context, r slog.Record) error {
	fields := slices.AppendSeq(slices.Clone(l.attrs), r.Attrs)
	if i := slices.IndexFunc(fields, func(a slog.Attr) bool { return a.Key == EventKey }); i >= 0 {
		e := event.Event{Type: fields[i].Value.String(), Message: r.Message}
		e.Fields = slices.Delete(fields, i, i+1)
		eventLog{events: l.events}.Collect(e)
	}
	if !l.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return l.Handler.Handle(ctx, r)
}

// New returns the API of an appliance, with services of its own.
//
// Deprecated: the daemon builds the services and calls Over.
func New(e Engine) *API {
	svc := services.New(services.Appliance{
		Me: e.Me, Name: e.Name, SetName: e.Rename, Build: e.Build, Started: e.Started, StreamVersion: e.StreamVersion,
		Machine: warning.Config{StateDir: e.StateDir, Wanted: e.Wanted, Limitations: e.Limitations, Noted: e.Noted},
		Store:   e.Store, Pools: e.Pools, Runs: e.Runs, Steps: e.Steps, Fresh: e.Fresh, Limits: e.Limits,
		Members: e.Members, Peers: e.Peers, Net: e.Net, Log: e.Log, WakeUp: e.WakeUp, Now: wallclock.InUTC(e.Now), Zone: e.Zone,
	})
	svc.Tasks.Preview = e.Preview
	svc.Tasks.MayTakeBack = e.MayTakeBack
	svc.Snapshots.Capture = e.Capture
	svc.Snapshots.CaptureAnew = e.Capture
	return Over(e, svc)
}

// Services returns the services behind a.
//
// Deprecated: the daemon builds the services and calls Over.
func (a *API) Services() *services.Set { return a.svc }
