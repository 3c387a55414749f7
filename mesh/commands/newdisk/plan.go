package newdisk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Obstacle says why a share does not continue.
type Obstacle uint8

// The obstacles.
const (
	Missing    Obstacle = iota + 1 // the disk has nothing under its name
	Folder                         // it has an ordinary directory or file
	ReadOnly                       // it has a read-only subvolume, such as a received one
	Empty                          // it has a subvolume or directory without the files
	Uncompared                     // no place with its history can be read
)

// Copy is a share or nested subvolume of the former disk, with what the new disk has under its name.
type Copy struct {
	Name, Path string
	Obstacle   Obstacle       // zero if it continues
	Newest     model.Snapshot // of the original, in any place; zero if it was never sent
	Lacks      Lacks          // of the files in Newest

	subvolume btrfs.Share
	routes    []route // none if there is an obstacle
}

// route is a task of a Copy, with what its place has.
type route struct {
	task    state.Task
	lineage btrfs.UUID // of its replica, or zero
	base    btrfs.UUID // a local subvolume that the replica also has, or zero
	bytes   int64      // of its next run
}

// needsFullRun reports whether a run would be refused for lack of a common snapshot. A vault needs none.
func (r route) needsFullRun() bool {
	return r.base.IsZero() && !r.task.LocalOnly && !model.IsVault(r.task.TargetPool)
}

// Resend is what the next runs send to one place.
type Resend struct {
	Place state.PolicyTarget
	Bytes int64
	Room  *int64 // nil for a vault, or if it is unknown
}

// plan compares the disk that is, or would become, a pool with the shares that its tasks had on the former disk.
func (svc *Service) plan(ctx context.Context, v pools.View) (Move, error) {
	adoption, err := svc.Storage.Adopt(ctx, v, true)
	if err != nil {
		return Move{}, err
	}
	move := Move{Adoption: adoption}
	disk, err := svc.Pools.Open(pools.Place{Name: v.Name, Path: adoption.Disk.Path})
	if err != nil {
		return Move{}, fmt.Errorf("open %s: %w", adoption.Disk.Path, err)
	}
	defer disk.Close() //nolint:errcheck // opened for reading
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return Move{}, err
	}
	groups := tasksByShare(table, v.Name)
	if len(groups) == 0 {
		return move, nil
	}
	finder, err := svc.Restores.FindCopiesOf(ctx, disk, slices.Concat(groups...)...)
	if err != nil {
		return Move{}, err
	}
	finder.AwaitLate()
	s := survey{Service: svc, disk: disk, table: table, finder: finder}
	for _, tasks := range groups {
		c, isPending, err := s.examine(ctx, tasks)
		if err != nil {
			return Move{}, fmt.Errorf("examine %s: %w", tasks[0].Share, err)
		}
		if isPending && !isLeftOutWithOuter(c, move.Shares) {
			move.Shares = append(move.Shares, c)
		}
	}
	move.Places = svc.resends(ctx, move.Shares)
	move.Loss, err = svc.leftBehind(ctx, disk, slices.Concat(groups...))
	return move, err
}

// isLeftOutWithOuter reports whether c is missing because a share around it is.
func isLeftOutWithOuter(c Copy, earlier []Copy) bool {
	around := sharetree.InPool(earlier, func(other Copy) string { return other.Name }).At(c.Name).Around()
	return c.Obstacle == Missing && slices.ContainsFunc(around, func(outer Copy) bool { return outer.Obstacle != 0 })
}

// tasksByShare groups the tasks of the live shares of a pool, outer shares first.
func tasksByShare(table shares.Table, pool string) [][]state.Task {
	var groups [][]state.Task
	for _, t := range table.Tasks {
		isLive := t.Phase != task.Archived && lifecycle.KindOf(t).OfShare() && table.Of(t).Role == shares.Live
		if t.PoolName != pool || !isLive {
			continue
		}
		i := slices.IndexFunc(groups, func(g []state.Task) bool { return g[0].ShareUUID == t.ShareUUID })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], t)
	}
	slices.SortStableFunc(groups, func(a, b []state.Task) int { return cmp.Compare(a[0].Share, b[0].Share) })
	return groups
}

// survey holds what a plan reads once.
type survey struct {
	*Service
	disk   *pools.Pool
	table  shares.Table
	finder *restore.Finder
}

// examine describes the share of some tasks. It reports false for one that is on the disk already.
func (s survey) examine(ctx context.Context, tasks []state.Task) (c Copy, isPending bool, err error) {
	shelves := seq.Filter(s.finder.Shelves, func(at *restore.Shelf) bool { return slices.ContainsFunc(tasks, at.IsWrittenBy) })
	c = Copy{Name: tasks[0].Share, Path: s.disk.Path + "/" + tasks[0].Share}
	c.Newest, _, _ = nesting.Newest(s.finder.HistoryIn(shelves), false)
	if isPending, err = s.isPending(ctx, tasks[0], c.Newest); err != nil || !isPending {
		return Copy{}, false, err
	}
	if c.subvolume, c.Obstacle, err = s.find(ctx, c); err != nil || c.Obstacle != 0 {
		return c, true, err
	}
	if c.Lacks, c.Obstacle, err = s.compare(ctx, c, tasks); err != nil || c.Obstacle != 0 {
		return c, true, err
	}
	for _, t := range tasks {
		r, err := s.routeOf(ctx, c.subvolume, t, shelves)
		if err != nil {
			return Copy{}, false, err
		}
		c.routes = append(c.routes, r)
	}
	return c, true, nil
}

// isPending reports whether the history of the share of t still ends on a former disk.
func (s survey) isPending(ctx context.Context, t state.Task, newest model.Snapshot) (bool, error) {
	record := s.table.Of(t)
	own, err := s.disk.ShareByUUID(ctx, record.Subvolume)
	if errors.Is(err, fs.ErrNotExist) {
		return t.Pool != s.disk.UUID || record.OnFormerDisk, nil
	}
	if err != nil {
		return false, err
	}
	// A share follows a snapshot of a received subvolume by itself, but without its history.
	_, isRestored, err := s.Catalog.In(s.disk).Restoration(own)
	hasLostLineage := shares.Lineage(t) == own.UUID && slices.Contains(record.Former, newest.Share)
	return hasLostLineage && !isRestored, err
}

// find returns the subvolume that has the name of c.
func (s survey) find(ctx context.Context, c Copy) (btrfs.Share, Obstacle, error) {
	named, err := s.disk.Share(ctx, c.Name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return btrfs.Share{}, Missing, nil
	case shares.IsGone(err):
		hasFiles, err := shares.IsFolderWithFiles(ctx, s.disk, c.Name)
		if err != nil {
			return btrfs.Share{}, 0, err
		}
		if !hasFiles && !c.Newest.Origin.IsZero() { // rsync -x leaves such a directory for each part
			return btrfs.Share{}, Empty, nil
		}
		return btrfs.Share{}, Folder, nil
	case err != nil:
		return btrfs.Share{}, 0, err
	case named.ReadOnly:
		return btrfs.Share{}, ReadOnly, nil
	}
	return named, 0, nil
}

// compare looks for the files of the newest snapshot in the subvolume of c.
func (s survey) compare(ctx context.Context, c Copy, tasks []state.Task) (Lacks, Obstacle, error) {
	if c.Newest.Origin.IsZero() {
		wasSent := slices.ContainsFunc(tasks, func(t state.Task) bool { return !t.LocalOnly && t.LastCommitted != "" })
		if wasSent && len(s.finder.AllGaps()) > 0 {
			return Lacks{}, Uncompared, nil
		}
		return Lacks{}, 0, nil
	}
	for _, stored := range s.finder.SourcesOf(c.Newest) {
		if stored.Shelf == nil {
			continue
		}
		lacks, err := s.lacksOf(ctx, c.subvolume, stored.Shelf, c.Newest)
		if ctx.Err() != nil {
			return Lacks{}, 0, context.Cause(ctx)
		}
		if err != nil { // another place may serve
			s.Log.Warn("copy of a share not compared", "share", c.Name, "place", s.Restores.PlaceOf(stored.Shelf.Copy), "err", err)
			continue
		}
		isEmpty, err := revert.IsEmpty(ctx, s.disk, c.subvolume)
		if isEmpty && lacks.Count > 0 {
			return lacks, Empty, err
		}
		return lacks, 0, err
	}
	return Lacks{}, Uncompared, nil
}

// routeOf looks for a snapshot that the disk and the replica of t have in common, and estimates the next run.
func (s survey) routeOf(ctx context.Context, subvolume btrfs.Share, t state.Task, shelves []*restore.Shelf) (route, error) {
	r := route{task: t}
	if t.LocalOnly {
		return r, nil
	}
	if i := slices.IndexFunc(shelves, func(at *restore.Shelf) bool { return at.IsWrittenBy(t) }); i >= 0 {
		r.lineage = shelves[i].Lineage
		stored := s.finder.Records(shelves[i])
		common, err := s.disk.Foreign(ctx, func(snap btrfs.Snapshot) bool {
			return slices.ContainsFunc(stored, func(there model.Snapshot) bool { return there.Origin == snap.Origin && there.IsUnmodified() })
		})
		if err != nil {
			return route{}, fmt.Errorf("look for a common snapshot: %w", err)
		}
		if i := slices.IndexFunc(common, func(snap btrfs.Snapshot) bool { return snap.UUID == subvolume.MadeFrom }); i >= 0 {
			r.base = common[i].UUID
		}
	}
	var err error
	if r.bytes, err = s.disk.Estimate(ctx, subvolume, r.base); err != nil {
		return route{}, fmt.Errorf("estimate the next run of %s: %w", t.Name, err)
	}
	return r, nil
}

// resends adds up the next runs for each place.
func (svc *Service) resends(ctx context.Context, copies []Copy) []Resend {
	var places []Resend
	for _, c := range copies {
		for _, r := range seq.Filter(c.routes, func(r route) bool { return !r.task.LocalOnly && r.task.Enabled }) {
			place := state.PolicyTarget{Appliance: r.task.Target, Pool: r.task.TargetPool}
			i := slices.IndexFunc(places, func(other Resend) bool { return other.Place == place })
			if i < 0 {
				i = len(places)
				places = append(places, Resend{Place: place, Room: svc.Policies.RoomIn(ctx, place)})
			}
			places[i].Bytes += r.bytes
		}
	}
	return places
}
