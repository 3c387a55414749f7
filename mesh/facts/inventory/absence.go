package inventory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Cause says how a share disappeared. It is empty if the source cannot tell.
type Cause string

// The causes.
const (
	Removed Cause = "removed" // the snapshots that the source took of it remain
	Lost    Cause = "lost"    // they are gone too, as after the replacement of a disk
)

// Absence describes a share that is gone, and how far its restore has come.
type Absence struct {
	Cause    Cause `json:"cause,omitempty"`
	SameDisk bool  `json:"same_disk,omitempty"` // the pool is still the file system that had the share

	// These are set only if an unrelated share, or a folder with files, has its name.
	MayBeCopied bool   `json:"may_be_copied,omitempty"` // the disk is new, and that share is not empty
	RestoreAs   string `json:"restore_as,omitempty"`    // a free name for a restored copy
	Swap        Swap   `json:"swap,omitzero"`           // zero unless a copy with its last state exists, and can take its place
}

// Swap has the paths for putting a restored copy in the place of an unrelated share.
type Swap struct {
	Place    string `json:"place"`
	Aside    string `json:"aside"` // free, for the unrelated share
	Restored string `json:"restored"`
}

// absenceOf inspects a pool that lacks the share of t. namesake may be zero. listed are the pool's shares by name.
func (svc *Service) absenceOf(
	ctx context.Context, pool *pools.Pool, table shares.Table, t state.Task, namesake btrfs.Share, listed map[string]btrfs.Share,
) (Absence, error) {
	last, err := lastTaken(ctx, pool, t.ShareUUID)
	if err != nil {
		return Absence{}, err
	}
	absence := Absence{Cause: Removed, SameDisk: !table.Of(t).OnFormerDisk}
	if last.UUID.IsZero() {
		absence.Cause = Lost
	}
	if namesake.UUID.IsZero() {
		name := table.Of(t).Name
		isFolder, err := shares.IsFolderWithFiles(ctx, pool, name)
		if err != nil || !isFolder {
			return absence, err
		}
		namesake = btrfs.Share{Name: name, Path: path.Join(pool.Path, name)}
	} else if !absence.SameDisk && absence.Cause == Lost {
		if absence.MayBeCopied, err = shares.HasFiles(ctx, pool, namesake); err != nil {
			return Absence{}, err
		}
	}
	absence.RestoreAs = namesake.Name + freeSuffix(ctx, pool, namesake.Name, "-restored")
	if !canMove(namesake) {
		return absence, nil
	}
	var restored btrfs.Share
	for _, candidate := range listed {
		hasTask := slices.ContainsFunc(table.Tasks, func(other state.Task) bool { return other.ShareUUID == candidate.UUID })
		isBeside := path.Dir(candidate.Name) == path.Dir(namesake.Name) && candidate.UUID != namesake.UUID
		if hasTask || !isBeside || !canMove(candidate) || candidate.ID < restored.ID {
			continue
		}
		origin, isRestored, err := svc.Catalog.In(pool).Restoration(candidate)
		if err != nil {
			return Absence{}, fmt.Errorf("read the origin of %s: %w", candidate.Name, err)
		}
		if isRestored && shares.Includes(table.Of(t), origin.Of) && hasLastState(candidate, origin, last) {
			restored = candidate
		}
	}
	if restored.Path != "" {
		aside := namesake.Path + freeSuffix(ctx, pool, namesake.Name, "-new")
		absence.Swap = Swap{Place: namesake.Path, Aside: aside, Restored: restored.Path}
	}
	return absence, nil
}

// lastTaken returns the last snapshot that this pool took of a share, or zero. One that a restore has fetched does not count.
func lastTaken(ctx context.Context, pool *pools.Pool, share btrfs.UUID) (last btrfs.Snapshot, err error) {
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return btrfs.Snapshot{}, fmt.Errorf("list snapshots: %w", err)
	}
	for _, snap := range snapshots {
		isTakenHere := snap.ShareUUID == share && snap.Origin == snap.UUID
		if isTakenHere && snap.ReadOnly && snap.ID > last.ID {
			last = snap
		}
	}
	return last, nil
}

// hasLastState reports whether a restored copy is no older than last, which may be zero.
func hasLastState(restored btrfs.Share, origin model.Restoration, last btrfs.Snapshot) bool {
	if last.UUID.IsZero() || cmp.Or(restored.MadeFrom, origin.ClonedFrom) == last.UUID {
		return true
	}
	choseOlder := slices.ContainsFunc(origin.Forks, func(f model.Fork) bool { return f.Share == last.ShareUUID && f.DeclinedFrom != 0 })
	return restored.ID > last.ID && !choseOlder
}

// canMove reports whether the path of a share is its directory in the pool.
func canMove(s btrfs.Share) bool { return !s.Elsewhere && strings.HasSuffix(s.Path, "/"+s.Name) }

// freeSuffix numbers suffix until no share or folder has name followed by it.
func freeSuffix(ctx context.Context, pool *pools.Pool, name, suffix string) string {
	exists := func(name string) bool {
		_, err := pool.Share(ctx, name)
		return err == nil || errors.Is(err, btrfs.ErrNotSubvolume)
	}
	free := suffix
	for n := 2; exists(name + free); n++ {
		free = fmt.Sprintf("%s-%d", suffix, n)
	}
	return free
}
