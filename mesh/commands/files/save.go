package files

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/browse"
	"btrmesh/internal/seq"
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
