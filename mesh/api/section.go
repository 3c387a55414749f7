package api

import (
	"context"
	"encoding/json"
	"fmt"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/verify"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

func (a *API) answerSection(ctx context.Context, peer certs.ID, body []byte) (wire.Answer, error) {
	var req places.Request
	if err := json.Unmarshal(body, &req); err != nil || req.From < 0 {
		return wire.Answer{}, &wire.Refusal{Code: wire.UnknownQuery, Text: "malformed query"}
	}
	ctx, silent := problem.WithSilences(ctx)
	list, err := a.section(ctx, peer, req)
	if err != nil {
		return wire.Answer{}, err
	}
	return places.Answer(req, list, silent())
}

func (a *API) section(ctx context.Context, peer certs.ID, req places.Request) (any, error) {
	switch req.Section {
	case places.Pools:
		return a.LocalPools(ctx)
	case places.Shares:
		return a.localShares(ctx)
	case places.Tasks:
		tasks, err := a.Tasks(ctx, control.TasksRequest{})
		// A local-only task concerns no other member.
		return seq.Filter(tasks, func(t control.Task) bool { return !t.LocalOnly }), err
	case places.Replicas:
		return a.localReplicas(ctx)
	case places.Snapshots:
		list, err := a.svc.Snapshots.PagedFor(ctx, peer, req.Replica, req.From == 0)
		return a.svc.View.Snapshots(list), err
	case places.Points:
		return a.svc.Snapshots.PointsOf(ctx, req.Replica)
	case places.Holdings:
		if err := a.svc.Recovery.AdmitSuccessors(ctx); err != nil { // the peer may just have joined
			a.Log.Warn("successor not admitted", "err", err)
		}
		listing, err := a.svc.Holders.Holdings(ctx, peer)
		return noteGaps(ctx, listing), err
	case places.Records:
		return a.svc.Holders.Records(ctx, peer, req.Replica)
	case places.Bins:
		return a.svc.Holders.BinsFor(ctx, peer, req.Replica)
	case places.Size:
		size, err := a.svc.Holders.SizeFor(ctx, peer, req.Replica)
		return []int64{size}, err
	case places.Space:
		listing, err := a.svc.Space.HeldFor(ctx, peer, req.From == 0)
		return noteGaps(ctx, listing), err
	case places.Thinning:
		forecast, err := a.svc.Target.Forecast(ctx, peer, req.Thinning)
		return []thinning.Forecast{forecast}, err
	case places.Verification:
		report, err := a.svc.Verify.Answer(ctx, peer, req.Replica, req.Verify)
		return []verify.Report{report}, err
	case places.History:
		return a.localHistory(req.History)
	case places.Checks:
		return a.examine(ctx, control.DoctorRequest{Appliance: a.Members.Snapshot().Members[peer].Name})
	}
	return nil, &wire.Refusal{Code: wire.UnknownQuery, Text: fmt.Sprintf("unknown section %.20q", req.Section)}
}

// Answer handles a query from a member. It implements stream.Handler.
func (a *API) Answer(ctx context.Context, peer certs.ID, q wire.Query) (wire.Answer, error) {
	switch q.Kind {
	case wire.QueryStatus:
		return a.answerSection(ctx, peer, q.Body)
	case wire.QueryReturn:
		return a.svc.Holders.Return(ctx, peer, q)
	case wire.QueryInventory:
		return a.svc.Inventory.Answer(ctx, peer, q.Body)
	case wire.QueryWatch:
		return a.svc.Inventory.AnswerWatch(ctx, peer, q.Body)
	case wire.QueryLastRun:
		return wire.Answer{}, a.svc.Failover.AnswerLastRun(ctx, peer, q.Body)
	case wire.QueryOwner:
		return a.Owner.Answer(ctx, peer, q.Body)
	case wire.QueryGranted:
		_, err := a.svc.Contact.InfoOf(ctx, state.Peer{ID: peer, Name: a.Peers.NameOf(peer)}) // ends the backoff of refused tasks
		return wire.Answer{}, err
	case wire.QueryInfo:
	default:
		return wire.Answer{}, &wire.Refusal{Code: wire.UnknownQuery, Text: fmt.Sprintf("unknown query %d", q.Kind)}
	}
	info, err := a.svc.Contact.InfoFor(ctx, peer)
	if err != nil {
		a.Log.Error("cannot answer query", "peer", peer.Short(), "err", err)
		return wire.Answer{}, &wire.Refusal{Code: wire.Internal, Text: "state not readable"}
	}
	body, err := wire.BodyOf(info)
	return wire.Answer{Body: body}, err
}
