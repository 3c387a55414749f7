package places

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// local is the pools of this appliance. It can read every replica in them, although Replicas lists only its own.
type local struct{ *Service }

func (l local) Replicas(ctx context.Context) model.Listing[Replica] {
	listing, err := l.Holdings(ctx, l.Me)
	if err != nil {
		return model.Listing[Replica]{Gaps: []model.Gap{{Appliance: l.Name(), Reason: err.Error()}}}
	}
	sharePolicies(listing.Items)
	return listing
}

func (l local) Snapshots(ctx context.Context, r Replica) model.Listing[Snapshot] {
	stored, err := l.find(ctx, Selector{Pool: r.Copy.PoolName, Key: string(r.Copy.ID.Key), Source: r.Copy.ID.Source})
	if err != nil {
		return model.Listing[Snapshot]{Gaps: []model.Gap{{Appliance: l.Name(), Pool: r.Copy.PoolName, Reason: err.Error()}}}
	}
	return model.Listing[Snapshot]{Items: SnapshotsOf(stored)}
}

func (l local) Fetch(ctx context.Context, order Order, use func(receive.Received) error) error {
	return l.fetch(ctx, l.Return, order, use)
}

// find returns a local replica, or a refusal. An empty pool name matches any pool.
func (svc *Service) find(ctx context.Context, which Selector) (inventory.Replica, error) {
	all, err := svc.Inventory.List(ctx)
	if err != nil {
		return inventory.Replica{}, fmt.Errorf("list replicas: %w", err)
	}
	for _, r := range all.Items {
		if r.ID.Source == which.Source && r.Share == which.Key && cmp.Or(which.Pool, r.Pool.Name) == r.Pool.Name {
			return r, nil
		}
	}
	for _, gap := range all.Gaps {
		if gap.Pool == which.Pool {
			return inventory.Replica{}, &wire.Refusal{Code: wire.PoolAbsent, Text: gap.Reason}
		}
	}
	return inventory.Replica{}, &wire.Refusal{Code: wire.SnapshotUnknown, Text: svc.Name() + " has no such snapshot of " + which.Key}
}

// FindFor returns a local replica if a member may read it, and otherwise a refusal.
func (svc *Service) FindFor(ctx context.Context, reader certs.ID, which Selector) (inventory.Replica, error) {
	if !svc.MayRead(ctx, reader, which) {
		return inventory.Replica{}, ErrNotReadable()
	}
	return svc.find(ctx, which)
}

// MayRead is the read rule: a member may read the replicas that it sent, and relayed copies of its own
// shares. It does not reveal whether another replica exists.
func (svc *Service) MayRead(ctx context.Context, reader certs.ID, which Selector) bool {
	if reader == which.Source || reader == svc.Me {
		return true
	}
	r, err := svc.find(ctx, which)
	return err == nil && svc.ownerOf(r) == reader
}

// ErrNotReadable is the refusal for a member that MayRead rejects.
func ErrNotReadable() error {
	return &wire.Refusal{Code: wire.NotGranted, Text: "a member may read only the replicas of its own shares"}
}

// maxRelays limits the length of a chain of relays that OriginOf follows.
const maxRelays = 8

// OriginOf returns the appliance whose share a relayed replica copies, or zero. It believes only the
// reports of the appliances that passed the data on, because they could have given it to anyone.
func (svc *Service) OriginOf(r inventory.Replica) certs.ID { return svc.firstCopy(r).ID.Source }

// firstCopy returns the copy at the start of the chain of relays that leads to r, or the zero value.
func (svc *Service) firstCopy(r inventory.Replica) inventory.Copy {
	var first inventory.Copy
	sender := senderOf(r)
	key := r.ID.Key
	for range maxRelays {
		forwarded, found := forwardedCopy(svc.Inventory.ReportOf(sender), key, r.Newest().ShareUUID)
		if !found {
			break
		}
		first = forwarded
		sender = forwarded.ID.Source
		key = forwarded.ID.Key
	}
	return first
}

// forwardedCopy returns the copy of a share that the reporting appliance relays under a key.
func forwardedCopy(report inventory.Report, key inventory.ReplicaKey, share btrfs.UUID) (inventory.Copy, bool) {
	for _, t := range report.Tasks {
		if t.Kind != lifecycle.Relay || t.Key != key {
			continue
		}
		for _, c := range report.Copies {
			if c.ID.Pool == t.Pool && strings.HasPrefix(t.ShareName, string(c.ID.Key)+"@") && hasShare(c, share) {
				return c, true
			}
		}
	}
	return inventory.Copy{}, false
}

func (svc *Service) ownerOf(r inventory.Replica) certs.ID {
	return cmp.Or(r.Record.Heir, svc.OriginOf(r))
}

func senderOf(r inventory.Replica) certs.ID {
	sender, err := certs.ParseID(r.Newest().Source)
	if err != nil {
		return r.ID.Source
	}
	return sender
}

// SnapshotsOf returns the snapshots of a local replica, oldest first.
func SnapshotsOf(r inventory.Replica) []Snapshot {
	snapshots := make([]Snapshot, len(r.Entries))
	for i, e := range r.Entries {
		snapshots[i] = Snapshot{Snapshot: e.Snapshot, SetPath: e.Received.SetPath}
	}
	return snapshots
}

// Holdings lists the local replicas that an appliance may read. It has each policy only once; see sharePolicies.
func (svc *Service) Holdings(ctx context.Context, reader certs.ID) (model.Listing[Replica], error) {
	list := svc.Inventory.ListInPools
	if reader == svc.Me {
		list = svc.Inventory.ListForOwner
	}
	all, err := list(ctx)
	if err != nil {
		return model.Listing[Replica]{}, fmt.Errorf("list replicas: %w", err)
	}
	listing := model.Listing[Replica]{Gaps: all.Gaps}
	sentPolicies := map[string]bool{}
	for _, r := range all.Items {
		isListed := r.ID.Source == reader || svc.ownerOf(r) == reader
		if !isListed {
			continue
		}
		described := svc.Describe(r)
		switch {
		case sentPolicies[described.Task.Policy]:
			described.Policy = nil
		case described.Policy != nil:
			sentPolicies[described.Task.Policy] = true
		}
		listing.Items = append(listing.Items, described)
	}
	return listing, nil
}

// sharePolicies gives each replica the policy that a list of Holdings has only once.
func sharePolicies(list []Replica) {
	policies := map[string]*state.Policy{}
	for i, r := range list {
		if r.Policy != nil {
			policies[r.Task.Policy] = r.Policy
		}
		list[i].Policy = policies[r.Task.Policy]
	}
}

// Describe returns what this appliance knows about one of its replicas.
func (svc *Service) Describe(r inventory.Replica) Replica {
	return svc.describe(r, svc.reportFor(r, senderOf(r)))
}

// describe takes the tasks and policies from the report of the appliance that sent r.
func (svc *Service) describe(r inventory.Replica, report inventory.Report) Replica {
	newest := r.Newest()
	described := Replica{
		Copy: svc.Inventory.Describe(r, svc.Now()), Lineage: cmp.Or(newest.Lineage, newest.ShareUUID), Set: newest.Set,
		Bytes: estimateSize(r), Guessed: true, Sender: senderOf(r), Origin: svc.OriginOf(r), Owner: svc.ownerOf(r),
		Task: inventory.Task{
			Name: newest.Task, Kind: lifecycle.Replicate, Phase: task.Active, Settings: r.Settings(),
			ShareName: r.ShareName(),
		},
	}
	described.complete(report)
	sendsShare := !described.Guessed && !described.IsRelayed()
	if !described.Owner.IsZero() {
		described.Task.Kind = lifecycle.Relay
	}
	switch {
	case !described.IsRelayed():
	case sendsShare: // a recovered share continues the replica
		described.OriginalName = described.Task.ShareName
	default:
		described.OriginalName = svc.originalName(r, described.Task.ShareName)
	}
	return described
}

// complete adds the facts from the last report of the appliance that sent the replica.
func (r *Replica) complete(report inventory.Report) {
	route := inventory.Route{Target: r.Copy.ID.Holder, Pool: r.Copy.PoolName, Key: r.Copy.ID.Key}
	if writer := inventory.WriterAmong(report.Tasks, route); writer.Name != "" {
		r.Task = writer
		r.Guessed = false
	}
	r.Siblings = seq.Filter(report.Tasks, func(t inventory.Task) bool {
		// After a restore, the report and the replica may name different subvolumes of the share.
		isSameShare := t.Share.Subvolume == r.Copy.Share || (!t.ID.IsZero() && t.ID == r.Copy.ShareID && t.Share == r.Task.Share)
		return isSameShare && t.Phase.Runs() && (r.Guessed || t.Name != r.Task.Name)
	})
	if i := slices.IndexFunc(report.Policies, func(p state.Policy) bool { return p.Name == r.Task.Policy }); i >= 0 {
		r.Policy = &report.Policies[i]
	}
}

// Records lists the snapshots of a local replica for a member, oldest first.
func (svc *Service) Records(ctx context.Context, reader certs.ID, which Selector) ([]Record, error) {
	if !svc.MayRead(ctx, reader, which) {
		return nil, ErrNotReadable()
	}
	r, err := svc.find(ctx, which)
	if err != nil {
		return nil, err
	}
	records := []Record{}
	for _, s := range SnapshotsOf(r) {
		record, err := recordOf(s)
		if err != nil {
			return nil, err
		}
		records = append(records, record)
	}
	return records, nil
}
