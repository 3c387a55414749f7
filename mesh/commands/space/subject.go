package space

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// subject is a Holding before it is measured.
type subject struct {
	Holding
	live      btrfs.Share // zero if there is none
	snapshots []snapshot  // oldest first
}

// snapshot is one snapshot of a subject, or a bin. A bin has the name and time of the snapshot that follows it.
type snapshot struct {
	id        uint64
	name      string
	taken     time.Time
	reason    Reason
	deletable bool // by snapshot delete --before
	unsent    bool
	entry     catalog.Entry
}

// subjects lists the shares and replicas in a pool, with the rulings of the catalog on their snapshots.
func (svc *Service) subjects(ctx context.Context, disk *pools.Pool) ([]subject, error) {
	shares, err := svc.shareSubjects(ctx, disk)
	if err != nil {
		return nil, err
	}
	listing, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	replicas, err := svc.replicaSubjects(ctx, disk, listing)
	if err != nil {
		return nil, err
	}
	unfinished, err := svc.unfinishedSubjects(ctx, disk)
	if err != nil {
		return nil, err
	}
	return slices.Concat(shares, replicas, unfinished), nil
}

// unfinishedSubjects lists the interrupted transfers. Only the history of runs has the names of their shares.
func (svc *Service) unfinishedSubjects(ctx context.Context, disk *pools.Pool) ([]subject, error) {
	all, err := disk.ListUnfinished(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	lastRuns, err := state.Read(svc.Store, func(tx *state.Tx) ([]state.Run, error) {
		return tx.Runs(state.RunFilter{Side: state.Receive, Limit: 1, Each: true})
	})
	if err != nil {
		return nil, fmt.Errorf("read runs: %w", err)
	}
	var subjects []subject
	for _, u := range all {
		holding := Holding{Kind: Unfinished, Share: "unknown", Expires: u.Expires()}
		if i := slices.IndexFunc(lastRuns, func(r state.Run) bool { return u.IsOf(r.Share) }); i >= 0 {
			holding.Share = lastRuns[i].Share
		}
		holding.Name = holding.Share
		if source, err := certs.ParseID(u.Source); err == nil {
			holding.Source = source
			holding.Name += "@" + svc.Peers.NameOf(source)
		}
		subjects = append(subjects, subject{Holding: holding, snapshots: []snapshot{{id: u.ID, reason: Checkpoint}}})
	}
	return subjects, nil
}

func everything(catalog.Entry) bool { return true }

func (svc *Service) shareSubjects(ctx context.Context, disk *pools.Pool) ([]subject, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	tasks := seq.Filter(all, func(t state.Task) bool { return t.Pool == disk.UUID })
	shares, err := sharesOf(ctx, disk, tasks)
	if err != nil {
		return nil, err
	}
	var subjects []subject
	index := map[btrfs.UUID]int{}
	for _, share := range shares {
		s := subject{Kind: LiveShare, Name: share.Name, Share: share.Name, live: share}
		if share.ReadOnly {
			s.Kind = ReadOnlyShare
		}
		if len(svc.Pools.List()) > 1 {
			s.Name = disk.Name + ":" + share.Name
		}
		index[share.UUID] = len(subjects)
		subjects = append(subjects, s)
	}
	for _, group := range byShare(tasks) {
		removal, err := svc.Catalog.In(disk).PlanSourceRemoval(ctx, group, everything)
		if err != nil {
			return nil, err
		}
		first := group[0]
		snapshots := snapshotsOf(removal, group)
		if i, isLive := index[first.ShareUUID]; isLive {
			subjects[i].snapshots = snapshots
		} else if len(snapshots) > 0 {
			s := subject{Kind: DeletedShare, Name: first.Name, Share: first.Share, snapshots: snapshots}
			if !lifecycle.KindOf(first).OfShare() {
				s.Kind = Relay
			}
			subjects = append(subjects, s)
		}
	}
	return subjects, nil
}

// sharesOf lists the shares of a pool, including the read-only ones that a task refers to.
func sharesOf(ctx context.Context, disk *pools.Pool, tasks []state.Task) ([]btrfs.Share, error) {
	shares, err := disk.Shares.Shares(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range tasks {
		isListed := slices.ContainsFunc(shares, func(s btrfs.Share) bool { return s.UUID == t.ShareUUID })
		if isListed || !lifecycle.KindOf(t).OfShare() {
			continue
		}
		share, err := disk.Share(ctx, t.Share)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if share.UUID == t.ShareUUID {
			shares = append(shares, share)
		}
	}
	return shares, nil
}

// byShare groups the tasks of one pool, keeping their order.
func byShare(tasks []state.Task) [][]state.Task {
	var groups [][]state.Task
	index := map[btrfs.UUID]int{}
	for _, t := range tasks {
		if _, isKnown := index[t.ShareUUID]; !isKnown {
			index[t.ShareUUID] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[t.ShareUUID]] = append(groups[index[t.ShareUUID]], t)
	}
	return groups
}

func (svc *Service) replicaSubjects(ctx context.Context, disk *pools.Pool, replicas model.Listing[inventory.Replica]) ([]subject, error) {
	for _, gap := range replicas.Gaps {
		if gap.Pool == disk.Name {
			return nil, errors.New(gap.Reason)
		}
	}
	var subjects []subject
	for _, r := range seq.Filter(replicas.Items, func(r inventory.Replica) bool { return r.ID.Pool == disk.UUID }) {
		removal, err := svc.Catalog.In(disk).PlanReplicaRemoval(ctx, r.Replica, everything)
		if err != nil {
			return nil, err
		}
		bins, err := disk.Bins(ctx, r.Replica)
		if err != nil {
			return nil, err
		}
		holding := Holding{Kind: Replica, Name: r.Address, Share: r.Share, Source: r.ID.Source}
		subjects = append(subjects, subject{Holding: holding, snapshots: withBins(snapshotsOf(removal, nil), r.Replica, bins)})
	}
	return subjects, nil
}

// withBins returns the snapshots of a replica with its bins, in the order in which a deletion by time takes them.
func withBins(snapshots []snapshot, replica receive.Replica, bins []receive.Bin) (all []snapshot) {
	for _, next := range snapshots {
		for ; len(bins) > 0 && catalog.BinPrecedes(bins[0], replica, next.entry.Received); bins = bins[1:] {
			all = append(all, snapshot{
				id: bins[0].ID, name: next.name, taken: next.taken, reason: DeletedFiles, deletable: true, entry: catalog.Entry{Local: bins[0].UUID},
			})
		}
		all = append(all, next)
	}
	return all
}

func (s snapshot) isBin() bool { return s.reason == DeletedFiles }

// countSnapshots leaves out the bins.
func countSnapshots(all []snapshot) int { return len(all) - len(seq.Filter(all, snapshot.isBin)) }

// snapshotsOf reads a plan to delete all snapshots of a replica, or of the share of tasks.
func snapshotsOf(removal catalog.Plan, tasks []state.Task) []snapshot {
	snapshots := make([]snapshot, len(removal.Items))
	for i, item := range removal.Items {
		s := snapshot{id: item.SubvolumeID(), name: item.Name, taken: item.Taken, entry: item.Entry}
		s.deletable = item.Delete && item.Objection == ""
		s.unsent = slices.ContainsFunc(tasks, func(t state.Task) bool {
			return t.Phase != task.Archived && catalog.InBacklog(item.Source, t.Name)
		})
		s.reason = reasonFor(item, s.unsent)
		snapshots[i] = s
	}
	return snapshots
}

func reasonFor(item catalog.Item, isUnsent bool) Reason {
	manual, isPinned := item.OwnersPin()
	_, isGuarded := item.Pin(model.PinGuard)
	switch {
	case isPinned && manual.SavesState():
		return BeforeRollback
	case isPinned, item.Objection == catalog.SetPinned:
		return Pinned
	case isGuarded, item.Objection == catalog.Guarded:
		return Guard
	case item.Objection == catalog.Needed, item.Objection == catalog.LastCopy:
		return Newest
	case item.Objection != "":
		return Protected
	case isUnsent:
		return Unsent
	default:
		return Retention
	}
}
