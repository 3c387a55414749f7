package space

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// Purge describes the removal of all data from an appliance.
type Purge struct {
	Policies []string
	Tasks    []string // that are archived
	Grants   []state.Grant
	Pools    []PurgedPool // that have data of btrmesh
	Skipped  []model.Gap  // pools that keep their data, because they are not usable
	Losses   []Loss
	ReadOnly []btrfs.Share // shares that a handover has made read-only, and that stay so
	Obstacle error         // why the purge cannot start
}

// PurgedPool is the data in one pool.
type PurgedPool struct {
	Name      string
	Path      string   // of .btrmesh
	Snapshots int      // all subvolumes in it
	Replicas  []string // addresses

	view pools.View
}

// LossKind says why a deletion deserves attention.
type LossKind string

// The kinds of loss. The values appear in JSON.
const (
	LastCopy       LossKind = "last_copy" // no other appliance has just confirmed the share or an intact copy
	PinnedSnapshot LossKind = "pinned"
	UnsentSnapshot LossKind = "unsent"
	UniqueWork     LossKind = "unique_work"  // an abandoned branch, or a snapshot that was changed by hand
	Unidentified   LossKind = "unidentified" // a subvolume that is neither a snapshot nor a partial transfer
)

// Loss is data that a purge deletes although it may exist nowhere else.
type Loss struct {
	Kind     LossKind
	Pool     string
	Subject  string // a share, a replica or a path
	Snapshot string // empty for Unidentified
	Note     string // of a pin
}

func (svc *Service) planPurge(ctx context.Context) (Purge, error) {
	elsewhere, err := svc.evidenceElsewhere(ctx)
	if err != nil {
		return Purge{}, err
	}
	stored, err := state.Read(svc.Store, inventory.ReadUsage)
	if err != nil {
		return Purge{}, fmt.Errorf("read tasks and grants: %w", err)
	}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return Purge{}, fmt.Errorf("read policies: %w", err)
	}
	plan := Purge{Grants: stored.Grants}
	for _, p := range policies {
		plan.Policies = append(plan.Policies, p.Name)
	}
	for _, t := range stored.Tasks {
		plan.Tasks = append(plan.Tasks, t.Name)
	}
	if len(svc.Operations.Running()) > 0 {
		plan.Obstacle = problem.Errorf(problem.CodePoolInUse, "a restore or verification is running. Nothing was changed.").
			Hint(hint.Status)
	}
	svc.Pools.Decide()
	for _, view := range svc.Pools.List() {
		if !view.IsOpen() {
			plan.Skipped = append(plan.Skipped, model.Gap{Appliance: svc.Name(), Pool: view.Name, Reason: view.Problem})
			continue
		}
		if err := svc.planPool(ctx, &plan, view, elsewhere); err != nil {
			return Purge{}, fmt.Errorf("read pool %s: %w", view.Name, err)
		}
	}
	return plan, nil
}

// survival reports whether the share of a snapshot, or a copy that is at least as new, exists elsewhere.
type survival func(catalog.Entry) bool

// evidenceElsewhere asks the other members what they have. The copies on this appliance do not count.
func (svc *Service) evidenceElsewhere(ctx context.Context) (survival, error) {
	asked := svc.Now()
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return nil, err
	}
	var members []inventory.Member
	for _, other := range svc.Peers.Others() {
		if member, isKnown := inv.Member(other.ID); isKnown {
			members = append(members, member)
		}
	}
	others := inventory.Of(members...)
	return func(e catalog.Entry) bool {
		return loss.Elsewhere(others, asked).Has(e.Share, func(c inventory.Copy) bool { return inv.Covers(c, e.Position()) })
	}, nil
}

// planPool adds one pool to plan.
func (svc *Service) planPool(ctx context.Context, plan *Purge, view pools.View, elsewhere survival) error {
	disk, leave, err := svc.Pools.Look(ctx, view)
	if err != nil {
		return err
	}
	defer leave()
	data, err := disk.PrivateData(ctx)
	if err != nil {
		return err
	}
	subjects, err := svc.subjects(ctx, disk)
	if err != nil {
		return err
	}
	pool := PurgedPool{Name: view.Name, Path: path.Join(view.Path, btrfs.DirName), Snapshots: len(data.Subvolumes), view: view}
	for _, s := range subjects {
		if s.Kind == ReadOnlyShare {
			plan.ReadOnly = append(plan.ReadOnly, s.live)
		}
		if s.Kind == Replica {
			pool.Replicas = append(pool.Replicas, s.Name)
		}
	}
	if !data.Exists {
		return nil
	}
	plan.Pools = append(plan.Pools, pool)
	entries, err := svc.Catalog.In(disk).SourceSnapshots(ctx)
	if err != nil {
		return err
	}
	subjects = append(subjects, withoutTask(subjects, entries)...)
	for _, loss := range lossesOf(subjects, data.Subvolumes, elsewhere) {
		loss.Pool = view.Name
		plan.Losses = append(plan.Losses, loss)
	}
	reversions, err := svc.Catalog.In(disk).Reversions()
	if err != nil {
		return err
	}
	if obstacle := obstacleIn(data, subjects, reversions); obstacle != nil {
		plan.Obstacle = obstacle
	}
	return nil
}

// withoutTask returns subjects for the source snapshots whose tasks the database does not know.
func withoutTask(subjects []subject, entries []catalog.Entry) []subject {
	known := snapshotIDs(subjects)
	var orphans []subject
	for _, e := range seq.Filter(entries, func(e catalog.Entry) bool { return !known[e.SubvolumeID()] }) {
		name := path.Dir(e.Source.Path())
		i := slices.IndexFunc(orphans, func(s subject) bool { return s.Name == name })
		if i < 0 {
			i = len(orphans)
			orphans = append(orphans, subject{Kind: DeletedShare, Name: name})
		}
		orphans[i].snapshots = append(orphans[i].snapshots, snapshot{id: e.SubvolumeID(), name: e.Name, entry: e})
	}
	return orphans
}

func snapshotIDs(subjects []subject) map[uint64]bool {
	ids := map[uint64]bool{}
	for _, s := range subjects {
		for _, snap := range s.snapshots {
			ids[snap.id] = true
		}
	}
	return ids
}

// lossesOf returns the losses in one pool.
func lossesOf(subjects []subject, subvolumes []btrfs.PrivateSubvolume, elsewhere survival) []Loss {
	survives := func(e catalog.Entry) bool {
		isLive := func(s subject) bool { return s.live.ID != 0 && (s.live.UUID == e.Share || s.live.MadeFrom == e.Local) }
		return slices.ContainsFunc(subjects, isLive) || elsewhere(e)
	}
	var losses []Loss
	for _, s := range subjects {
		newest := map[btrfs.UUID]uint64{} // by lineage
		for _, snap := range s.snapshots {
			newest[snap.entry.Lineage] = snap.id
		}
		for _, snap := range s.snapshots {
			add := func(kind LossKind, note string) {
				losses = append(losses, Loss{Kind: kind, Subject: s.Name, Snapshot: snap.name, Note: note})
			}
			e := snap.entry
			if newest[e.Lineage] == snap.id && !survives(e) {
				add(LastCopy, "")
			}
			manual, isPinned := e.OwnersPin()
			if _, isGuarded := e.Pin(model.PinGuard); isPinned || isGuarded {
				add(PinnedSnapshot, manual.Note)
			}
			if snap.unsent {
				add(UnsentSnapshot, "")
			}
			if e.Abandoned || e.Condition == model.Modified {
				add(UniqueWork, "")
			}
		}
	}
	known := snapshotIDs(subjects)
	for _, subvolume := range subvolumes {
		if !known[subvolume.ID] && !strings.HasPrefix(subvolume.Path, "incoming/") {
			losses = append(losses, Loss{Kind: Unidentified, Subject: path.Join(btrfs.DirName, subvolume.Path)})
		}
	}
	return losses
}

// obstacleIn returns the reason why a pool cannot be purged now, or nil.
func obstacleIn(data btrfs.PrivateData, subjects []subject, reversions catalog.Reversions) error {
	if len(data.Mounts) > 0 {
		refusal := problem.Errorf(problem.CodeSnapshotProtected, "a snapshot is mounted at %s. Nothing was changed.", data.Mounts[0])
		for _, at := range data.Mounts {
			refusal = refusal.Hint(hint.Shell("sudo umount %s", at))
		}
		return refusal
	}
	for _, s := range subjects {
		if _, isPending := reversions.Pending(s.live.UUID); isPending && s.live.ID != 0 {
			return problem.Errorf(problem.CodePoolInUse, "%s is half restored and needs its snapshots. Nothing was changed.", s.Name).
				Hint(hint.Status)
		}
	}
	return nil
}
