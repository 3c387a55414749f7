package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
	"btrmesh/state/task"
)

const (
	undoTime = 7 * 24 * time.Hour
	// repairTime is how long further restores pass over the snapshots that one has taken. Those still have
	// the damage that the user is repairing.
	repairTime = time.Hour
)

// save snapshots the share that contains an absolute path, and the shares below that path. It returns the name
// of the former's snapshot.
func (c *shareIndex) save(ctx context.Context, name string, keep time.Duration) (string, error) {
	outer, below := c.sharesAt(name)
	if outer == nil {
		return "", browse.ErrNotSaved
	}
	// A snapshot refers to the existing snapshots of its parts, so the innermost come first.
	slices.SortFunc(below, func(a, b *ownShare) int { return len(b.Path) - len(a.Path) })
	var snapshot string
	for _, s := range append(below, outer) {
		tasks := seq.Filter(s.tasks, func(t state.Task) bool { return t.Phase != task.Archived })
		if len(tasks) == 0 && s != outer {
			continue // checkSaved fails if anything is restored into it
		}
		if len(tasks) == 0 {
			return "", browse.ErrNotSaved
		}
		var err error
		snapshot, err = c.Save(ctx, tasks, keep)
		if err != nil {
			return "", err
		}
	}
	return snapshot, nil
}

var errOtherVolume = errors.New("it is on a mount or subvolume that the snapshots of its share do not include")

// checkSaved implements browse.Browser.CheckSaved. The path alone proves nothing, because it may lead across a mount.
func (c *shareIndex) checkSaved(name string) error {
	share, _ := c.sharesAt(name)
	if share == nil || !slices.ContainsFunc(share.tasks, func(t state.Task) bool { return t.Phase != task.Archived }) {
		return browse.ErrNotSaved
	}
	rel, _ := filetree.Rel(share.Path, name)
	isInside, err := filetree.IsInSubvolume(share.Path, share.UUID, rel)
	if err == nil && !isInside {
		return errOtherVolume
	}
	return err
}

// sharesAt returns the innermost share that contains an absolute path, or nil, and the shares below that path.
func (c *shareIndex) sharesAt(name string) (outer *ownShare, below []*ownShare) {
	for _, s := range seq.Filter(c.own, func(s *ownShare) bool { return s.Path != "" }) {
		_, contains := filetree.Rel(s.Path, name)
		_, isBelow := filetree.Rel(name, s.Path)
		if contains && (outer == nil || len(s.Path) > len(outer.Path)) {
			outer = s
		}
		if isBelow && !contains {
			below = append(below, s)
		}
	}
	return outer, below
}

// saveUnsent pins a snapshot of the whole share that contains an absolute path, and returns its name. No task sends it.
func (c *shareIndex) saveUnsent(ctx context.Context, name string) (snapshot string, err error) {
	outer, _ := c.sharesAt(name)
	if outer == nil || len(outer.tasks) == 0 {
		return "", browse.ErrNotSaved
	}
	pool, leave, err := c.Pools.Writable(ctx, outer.pool.UUID, outer.pool.Name)
	if err != nil {
		return "", err
	}
	defer leave()
	tree, err := c.treeToSave(ctx, pool, outer)
	if err != nil {
		return "", err
	}
	now := c.Now()
	pin := model.Pin{Kind: model.PinUndo, CreatedAt: now, Until: now.Add(undoTime), Extra: true}
	err = c.Source.Save(ctx, pool, tree, func(saved []btrfs.Snapshot) error {
		for _, snap := range saved {
			if err := c.Catalog.In(pool).AddPin(snap.UUID, pin); err != nil {
				return fmt.Errorf("pin %s: %w", snap.Name, err)
			}
		}
		snapshot = saved[0].Name
		return nil
	})
	return snapshot, err
}

// treeToSave returns outer and those of its parts that have a task.
func (c *shareIndex) treeToSave(ctx context.Context, pool *pools.Pool, outer *ownShare) (tree []source.Subvolume, _ error) {
	_, parts := c.sharesAt(outer.Path)
	parts = seq.Filter(parts, func(s *ownShare) bool { return s.pool.UUID == outer.pool.UUID })
	slices.SortFunc(parts, func(a, b *ownShare) int { return cmp.Compare(a.Path, b.Path) })
	for _, s := range append([]*ownShare{outer}, parts...) {
		t, err := c.bindTask(ctx, pool, s)
		if errors.Is(err, browse.ErrNotSaved) && s != outer {
			continue
		}
		if err != nil {
			return nil, err
		}
		tree = append(tree, source.Subvolume{Share: s.Share, Task: t})
	}
	return tree, nil
}

// bindTask returns a task that refers to s, or browse.ErrNotSaved. The tasks of a recovered share refer to the lost
// subvolume until their next run, which a disabled task never has.
func (c *shareIndex) bindTask(ctx context.Context, pool *pools.Pool, s *ownShare) (state.Task, error) {
	tasks := seq.Filter(s.tasks, func(t state.Task) bool { return t.Phase != task.Archived })
	if bound := shares.TasksOf(tasks, s.UUID); len(bound) > 0 {
		return bound[0], nil
	}
	for _, t := range tasks {
		found, err := c.Catalog.In(pool).Find(ctx, t)
		switch {
		case shares.IsGone(err):
		case err != nil:
			return state.Task{}, fmt.Errorf("find the share of %s: %w", t.Name, err)
		case found.Relation.Continues() && found.Subvolume.UUID == s.UUID:
			return c.Source.Bind(t, found)
		}
	}
	return state.Task{}, browse.ErrNotSaved
}
