package inplace

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/ignore"
)

// IgnoredConflictError reports that a snapshot has a file in the place of a directory with files that it leaves out.
type IgnoredConflictError struct {
	Path string // of the directory, relative to the share
}

// Error implements error.
func (e *IgnoredConflictError) Error() string {
	return fmt.Sprintf("the snapshot has a file at the path of the directory %q, which has ignored files", e.Path)
}

// pinIgnored keeps the live entries in and below a directory of which a filtered snapshot knows nothing, and reports
// whether there are any. to is the snapshot's inode at that path, or zero.
func (p *revertPlanner) pinIgnored(ctx context.Context, live, to fstree.FullInode, at string, c ignore.Cursor) (hasPinned bool, _ error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	entries, err := p.live.List(live.Number)
	if err != nil {
		return false, err
	}
	stored, err := p.to.NumbersByName(to)
	if err != nil {
		return false, err
	}
	// The snapshot decides, because clients rename and add tags. Only a new directory goes by its live tag.
	hasTag := stored[ignore.CacheTag] != 0
	if !to.IsDir() {
		hasTag = slices.ContainsFunc(entries, func(e fstree.NamedItem) bool { return e.Name == ignore.CacheTag })
	}
	isCache := hasTag && p.ignored.HonoursTagIn(at)
	for _, e := range entries {
		name := path.Join(at, e.Name)
		if !sys.IsWithin(name, p.folder) && !sys.IsWithin(p.folder, name) {
			continue
		}
		below := c.StepInCache(e.Name, isCache)
		entry := fstree.EntryName{Dir: live.Number, Name: e.Name}
		// The tag of a new directory stays too, or the repetition of an interrupted revert would delete its cache.
		if stored[e.Name] == 0 && (below.IsIgnored() || isCache) {
			p.pins.opaque[entry] = true
			hasPinned = true
			continue
		}
		leadsToPin, err := p.pinIgnoredIn(ctx, e.Number, stored[e.Name], name, below)
		if err != nil {
			return false, err
		}
		if leadsToPin {
			p.pins.kept[entry] = true
			hasPinned = true
		}
	}
	return hasPinned, nil
}

// pinIgnoredIn is pinIgnored for a directory entry of any type.
func (p *revertPlanner) pinIgnoredIn(ctx context.Context, liveNumber, toNumber uint64, at string, c ignore.Cursor) (bool, error) {
	live, err := p.live.EntryInode(liveNumber)
	if errors.Is(err, unix.ENOENT) { // deleted while a busy share is planned
		return false, nil
	}
	if err != nil || !live.IsDir() {
		return false, err
	}
	to, err := p.to.EntryInode(toNumber)
	if err != nil {
		return false, err
	}
	hasPinned, err := p.pinIgnored(ctx, live, to, at, c)
	if hasPinned && to.IsFile() {
		return false, &IgnoredConflictError{Path: at}
	}
	return hasPinned, err
}
