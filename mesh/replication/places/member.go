package places

import (
	"context"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/state"
)

// member is the pools of another appliance.
type member struct {
	*Service
	peer state.Peer
}

// gapOf returns a listing that has nothing but a gap for a failed request.
func gapOf[T any](m member, pool string, err error) model.Listing[T] {
	explained := problem.AsError(m.Contact.Explainer(m.peer.ID, state.Task{}).Explain(err))
	return model.Listing[T]{Gaps: []model.Gap{{Appliance: m.peer.Name, Pool: pool, Reason: explained.Msg.Clause().String()}}}
}

// askMember returns a listing, or a gap if the request is in a hurry and the member is slow.
func askMember[T any](ctx context.Context, m member, pool string, list func(context.Context) model.Listing[T]) model.Listing[T] {
	listing, err := stall.Ask(ctx, m.peer.ID.String(), func(ctx context.Context) (model.Listing[T], error) { return list(ctx), nil })
	if err != nil {
		return model.Listing[T]{Gaps: []model.Gap{{Appliance: m.peer.Name, Pool: pool, Reason: err.Error()}}}
	}
	return listing
}

func (m member) Replicas(ctx context.Context) model.Listing[Replica] {
	return askMember(ctx, m, "", m.replicas)
}

func (m member) replicas(ctx context.Context) model.Listing[Replica] {
	if _, err := m.Contact.Ping(ctx, m.peer); err != nil { // fails sooner than a query
		return gapOf[Replica](m, "", err)
	}
	listing, err := Read[Replica](ctx, m.Contact, m.peer.ID, Request{Section: Holdings, Brief: true})
	if err != nil {
		return gapOf[Replica](m, "", err)
	}
	for i := range listing.Items {
		listing.Items[i].Copy.ID.Holder = m.peer.ID // a member cannot speak for another
	}
	sharePolicies(listing.Items)
	return listing
}

func (m member) Snapshots(ctx context.Context, r Replica) model.Listing[Snapshot] {
	return askMember(ctx, m, r.Copy.PoolName, func(ctx context.Context) model.Listing[Snapshot] { return m.snapshots(ctx, r) })
}

func (m member) snapshots(ctx context.Context, r Replica) model.Listing[Snapshot] {
	which := Selector{Pool: r.Copy.PoolName, Key: string(r.Copy.ID.Key), Source: r.Copy.ID.Source}
	records, err := Read[Record](ctx, m.Contact, m.peer.ID, Request{Section: Records, Replica: which})
	if err != nil {
		return gapOf[Snapshot](m, which.Pool, err)
	}
	listing := model.Listing[Snapshot]{Gaps: records.Gaps}
	for _, record := range records.Items {
		listing.Items = append(listing.Items, record.snapshot())
	}
	return listing
}

func (m member) Fetch(ctx context.Context, order Order, use func(receive.Received) error) error {
	return m.fetch(ctx, m.Net.Query, order, use)
}
