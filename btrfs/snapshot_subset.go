package btrfs

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs/internal/sys"
)

// Any change to a pool invalidates its listing of all snapshots, so that a round over n shares would read n
// listings. The listings here read only the part that the caller needs, if that is small.

// maxSubset is the number of snapshots up to which it is cheaper to open each than to list all.
const maxSubset = 8

var errLargeSubset = errors.New("too many snapshots to read singly")

// SnapshotsOf is like Snapshots for one share, but leaves Tasks empty.
func (p *Pool) SnapshotsOf(ctx context.Context, share UUID) (list []Snapshot, err error) {
	defer sys.WrapError("list snapshots", p.path, &err)
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	return p.snapshotsOfAt(ctx, version, share)
}

func (p *Pool) snapshotsOfAt(ctx context.Context, version Version, share UUID) ([]Snapshot, error) {
	all, err := p.subsetAt(ctx, version, func() (holders, error) {
		found, dir := holders{}, path.Join(snapshotsPath, share.String())
		err := eachName(p.dir, dir, func(_ *os.File, name string) error {
			found[usualPath(path.Join(dir, name))] = nil
			return found.checkSmall()
		})
		return found, err
	})
	return OfShare(all, share), err
}

// SnapshotsHeldBy is like Snapshots for those that any of the tasks holds. Tasks lists no other holders.
func (p *Pool) SnapshotsHeldBy(ctx context.Context, tasks ...string) (list []Snapshot, err error) {
	defer sys.WrapError("list snapshots", p.path, &err)
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	all, err := p.subsetAt(ctx, version, func() (holders, error) {
		found := holders{}
		for _, task := range tasks {
			err := eachName(p.dir, sendPath+"/"+task, func(dir *os.File, link string) error {
				text, err := readHold(dir, link)
				if at, ok := parseHold(link, text); ok {
					found[at] = append(found[at], hold{task: task, link: link})
				}
				return cmp.Or(err, found.checkSmall())
			})
			if err != nil {
				return nil, err
			}
		}
		return found, nil
	})
	return OfTasks(all, tasks...), err
}

// OfShare returns the part of a listing that [Pool.SnapshotsOf] would return.
func OfShare(all []Snapshot, share UUID) (list []Snapshot) {
	for _, s := range all {
		if s.ShareUUID == share {
			s.Tasks = nil
			list = append(list, s)
		}
	}
	return list
}

// OfTasks returns the part of a listing that [Pool.SnapshotsHeldBy] would return.
func OfTasks(all []Snapshot, tasks ...string) (list []Snapshot) {
	for _, s := range all {
		if slices.ContainsFunc(tasks, s.HeldBy) {
			s.Tasks = slices.DeleteFunc(slices.Clone(s.Tasks), func(holder string) bool { return !slices.Contains(tasks, holder) })
			list = append(list, s)
		}
	}
	return list
}

func (all holders) checkSmall() error {
	if len(all) > maxSubset {
		return errLargeSubset
	}
	return nil
}

// subsetAt returns at least the snapshots at the paths that find returns. The caller must not modify them.
func (p *Pool) subsetAt(ctx context.Context, version Version, find func() (holders, error)) ([]Snapshot, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if all, isKnown := p.index.snapshots.Peek(version); isKnown {
		return all, nil
	}
	found, err := find()
	if errors.Is(err, errLargeSubset) {
		return p.snapshotsAt(ctx, version)
	}
	if err != nil {
		return nil, err
	}
	var list []Snapshot
	for at := range found {
		info, err := p.snapshotInfo(at)
		if err != nil { // it was just deleted, or is no subvolume; the whole listing does not depend on opening it
			return p.snapshotsAt(ctx, version)
		}
		rel, _ := sys.CutDir(at, snapshotsPath)
		if s, ok := snapshotAt(info, rel); ok {
			s.Tasks = found.tasks(at)
			list = append(list, s)
		}
	}
	slices.SortFunc(list, takenOrder)
	return list, nil
}

// HasReceived reports whether a subvolume anywhere on the file system was received from one of the origins.
func (p *Pool) HasReceived(origins []UUID) (bool, error) {
	for _, origin := range origins {
		ids, err := FindReceived(p.dir, origin)
		if err != nil || len(ids) > 0 {
			return len(ids) > 0, sys.Fail("find received subvolumes", p.path, err)
		}
	}
	return false, nil
}
