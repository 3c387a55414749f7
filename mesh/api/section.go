package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/remote"
	"btrmesh/mesh/internal/seq"
	"btrmesh/stream/wire"
)

// pageBytes limits the items in one answer, which may have 60 KiB in all.
const pageBytes = 48 << 10

func (a *API) answerSection(ctx context.Context, peer certs.ID, body []byte) (wire.Answer, error) {
	var req remote.Request
	if err := json.Unmarshal(body, &req); err != nil || req.From < 0 {
		return wire.Answer{}, &wire.Refusal{Code: wire.UnknownQuery, Text: "malformed query"}
	}
	ctx, silent := control.WithSilences(ctx)
	list, err := a.section(ctx, peer, req)
	if err != nil {
		return wire.Answer{}, err
	}
	var items []json.RawMessage
	text, err := json.Marshal(list)
	if err = errors.Join(err, json.Unmarshal(text, &items)); err != nil {
		return wire.Answer{}, err
	}
	page, size := remote.Page[json.RawMessage]{Items: []json.RawMessage{}, Silent: silent()}, 0
	for _, item := range items[min(req.From, len(items)):] {
		if size += len(item); size > pageBytes {
			page.More = true
			break
		}
		page.Items = append(page.Items, item)
	}
	if page.More && len(page.Items) == 0 {
		return wire.Answer{}, errors.New("item exceeds the maximum response size")
	}
	answer, err := json.Marshal(page)
	return wire.Answer{Body: answer}, err
}

func (a *API) section(ctx context.Context, peer certs.ID, req remote.Request) (any, error) {
	switch req.Section {
	case remote.Pools:
		return a.LocalPools(ctx)
	case remote.Shares:
		return a.localShares(ctx)
	case remote.Tasks:
		tasks, err := a.Tasks(ctx, control.TasksRequest{})
		// An older member would count a local-only task as a copy.
		return seq.Filter(tasks, func(t control.Task) bool { return !t.LocalOnly }), err
	case remote.Replicas:
		return a.localReplicas(ctx)
	case remote.Snapshots:
		return a.svc.Snapshots.HeldFor(ctx, peer, req.Replica)
	case remote.Holdings:
		return a.svc.Recovery.Holdings(ctx, peer)
	case remote.History:
		return a.localHistory(req.History)
	case remote.Checks:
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
		return a.svc.Recovery.Return(ctx, peer, q)
	case wire.QueryInventory:
		return a.svc.Inventory.Answer(ctx, peer, q.Body)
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
