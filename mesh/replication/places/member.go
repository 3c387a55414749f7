package places

import (
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// member is the pools of another appliance.
type member struct {
	*Service
	peer state.Peer
}

// gapOf returns a listing that has nothing but a gap for a failed request.
func gapOf[T any](m member, pool string, err error) model.Listing[T] {
	explained := problem.AsError(m.Contact.Explainer(m.peer.ID, state.Task{}).Explain(err))
	return model.Listing[T]{Gaps: []model.Gap{{Appliance: m.peer.Name, Pool: pool, Reason: strings.TrimSuffix(explained.Msg, ".")}}}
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
	if runs.Refused(err, wire.UnknownQuery) {
		listing, err = m.replicasFromStatus(ctx)
	}
	if err != nil {
		return gapOf[Replica](m, "", err)
	}
	for i, r := range listing.Items {
		listing.Items[i].Copy.ID.Holder = m.peer.ID // a member cannot speak for another
		if r.IsRelayed() && r.OriginalName == "" {  // an older release
			listing.Items[i].OriginalName = withoutSources(r.Task.ShareName, m.Peers.NameOf(r.Origin))
		}
	}
	sharePolicies(listing.Items)
	return listing
}

// replicasFromStatus reads a release that has no section Holdings.
func (m member) replicasFromStatus(ctx context.Context) (model.Listing[Replica], error) {
	status, err := Read[control.Replica](ctx, m.Contact, m.peer.ID, Request{Section: Replicas})
	if err != nil {
		return model.Listing[Replica]{}, err
	}
	listing := model.Listing[Replica]{Gaps: status.Gaps}
	for _, r := range status.Items {
		if r.SourceID != m.Me && r.Source != m.Name() {
			continue
		}
		described := inventory.Copy{
			ID: inventory.ReplicaID{Source: m.Me, Key: inventory.ReplicaKey(r.Share)}, PoolName: r.Pool, Share: r.ShareUUID,
			State: inventory.Intact,
		}
		if r.State == control.StateFailed {
			described.State = inventory.Damaged
		}
		listing.Items = append(listing.Items, Replica{
			Copy: described, Lineage: r.ShareUUID, Guessed: true, Unlisted: true,
			Task: inventory.Task{Name: r.Task, Kind: lifecycle.Replicate, Phase: task.Active, ShareName: r.Share},
		})
	}
	return listing, nil
}

func (m member) Snapshots(ctx context.Context, r Replica) model.Listing[Snapshot] {
	return askMember(ctx, m, r.Copy.PoolName, func(ctx context.Context) model.Listing[Snapshot] { return m.snapshots(ctx, r) })
}

func (m member) snapshots(ctx context.Context, r Replica) model.Listing[Snapshot] {
	if r.Unlisted {
		gap := model.Gap{Appliance: m.peer.Name, Pool: r.Copy.PoolName, Reason: "its version cannot list snapshots"}
		return model.Listing[Snapshot]{Gaps: []model.Gap{gap}}
	}
	which := Selector{Pool: r.Copy.PoolName, Key: string(r.Copy.ID.Key), Source: r.Copy.ID.Source}
	records, err := Read[Record](ctx, m.Contact, m.peer.ID, Request{Section: Records, Replica: which})
	if runs.Refused(err, wire.UnknownQuery) {
		return m.snapshotsFromStatus(ctx, r, which)
	}
	if err != nil {
		return gapOf[Snapshot](m, which.Pool, err)
	}
	listing := model.Listing[Snapshot]{Gaps: records.Gaps}
	for _, record := range records.Items {
		listing.Items = append(listing.Items, record.snapshot())
	}
	return listing
}

// snapshotsFromStatus reads a release that has no section Records. It names no damaged files, and only the
// subvolume of the newest snapshot.
func (m member) snapshotsFromStatus(ctx context.Context, r Replica, which Selector) model.Listing[Snapshot] {
	status, err := Read[control.Snapshot](ctx, m.Contact, m.peer.ID, Request{Section: Snapshots, Replica: which})
	if err != nil {
		return gapOf[Snapshot](m, which.Pool, err)
	}
	listing := model.Listing[Snapshot]{Gaps: status.Gaps}
	for _, s := range slices.Backward(status.Items) {
		if len(s.Copies) != 1 {
			continue
		}
		record := Record{Origin: s.UUID, Share: r.Copy.Share, Lineage: r.Lineage, Name: s.Name, Taken: s.TakenAt, Usable: true}
		switch problem := s.Copies[0].Problem; problem {
		case "":
		case "damaged":
			record.Damage.Confirmed = true
		case "may be damaged":
			record.Damage.Suspected = true
		default:
			record.Usable = false
			record.Problem = problem
		}
		listing.Items = append(listing.Items, record.snapshot())
	}
	return listing
}

func (m member) Fetch(ctx context.Context, order Order, use func(receive.Received) error) error {
	return m.fetch(ctx, m.Net.Query, order, use)
}
