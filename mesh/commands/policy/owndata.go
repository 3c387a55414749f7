package policy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state/task"
)

// A policy copies every subvolume with data of its own. This file finds those that do not look like an ordinary share.

// archivesIn returns the read-only subvolumes of a pool that are neither old versions of other data nor shares that have moved.
func archivesIn(ctx context.Context, pool *pools.Pool, listed []btrfs.Share, bound []boundTask) (archives []btrfs.Share, _ error) {
	unlisted, err := pool.Unlisted(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, s := range unlisted {
		if s.ReadOnly && (!s.Elsewhere || s.MountPoint != "") {
			names = append(names, s.Name)
		}
	}
	for _, s := range listed {
		for _, part := range s.Nested {
			names = append(names, s.Name+"/"+part)
		}
	}
	hasLeft := map[btrfs.UUID]bool{}
	for _, t := range bound {
		if t.Phase != task.Archived { // its own snapshots can make it look like an old version
			names = append(names, t.Share)
		}
		isLive := !shares.HasMoved(t.role) && t.role != shares.Copy && !lifecycle.PhaseOf(t.Task).InHandover()
		hasLeft[t.ShareUUID] = hasLeft[t.ShareUUID] || !isLive
		for _, former := range t.former {
			hasLeft[former] = true
		}
	}
	isListed := map[string]bool{}
	for _, s := range listed {
		isListed[s.Name] = true
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if isListed[name] {
			continue
		}
		s, err := pool.Share(ctx, name)
		if shares.IsGone(err) || errors.Is(err, fs.ErrInvalid) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if s.ReadOnly && s.Name == name && !hasLeft[s.UUID] {
			archives = append(archives, s)
		}
	}
	return archives, nil
}

// markOwnFiles sets hasOwnFiles in the restored and replaced subvolumes of c, and in their parts.
func (svc *Service) markOwnFiles(ctx context.Context, c poolContents) error {
	isWatched := map[btrfs.UUID]bool{} // a task copies it or its successor, whose warnings cover the files in it
	wasReplaced := map[btrfs.UUID]bool{}
	for _, t := range c.tasks {
		runs := lifecycle.PhaseOf(t.Task).Runs()
		isWatched[t.ShareUUID] = isWatched[t.ShareUUID] || runs
		for _, former := range t.former {
			isWatched[former] = isWatched[former] || runs
			wasReplaced[former] = true
		}
	}
	outermost := map[btrfs.UUID]btrfs.UUID{} // by share, the by-product that it is or lies in
	for i, s := range c.shares {
		outer := outermost[c.parentOf(s.Name)]
		isByProduct := wasReplaced[s.UUID] || (!s.original.IsZero() && !isWatched[s.UUID])
		if isByProduct && outer.IsZero() {
			outer = s.UUID
		}
		outermost[s.UUID] = outer
		if outer.IsZero() || isWatched[s.UUID] || model.IsTransient(s.Name) {
			continue
		}
		found, err := svc.hasOwnFiles(ctx, c, s.Share, outer)
		if err != nil && !shares.IsGone(err) {
			return fmt.Errorf("look for new files in %s: %w", s.Name, err)
		}
		c.shares[i].hasOwnFiles = found
	}
	return nil
}

// hasOwnFiles reports whether a file was saved in s after it, or the by-product around it, last got its files from
// elsewhere or passed them on.
func (svc *Service) hasOwnFiles(ctx context.Context, c poolContents, s btrfs.Share, byProduct btrfs.UUID) (bool, error) {
	if _, err := c.pool.Generation(ctx, s); err != nil { // flushes the pending writes
		return false, err
	}
	var last btrfs.Subvolume
	for _, uuid := range slices.Compact([]btrfs.UUID{s.UUID, byProduct}) {
		events, err := svc.eventsOf(ctx, c, uuid)
		if err != nil {
			return false, err
		}
		for _, event := range events {
			if event.OTransID > last.OTransID {
				last = event
			}
		}
	}
	sum, err := c.pool.NewerFiles(ctx, s, last)
	return sum != 0, err
}

// eventsOf returns the restore of a subvolume, and the creation of its successors and of its newest snapshot.
func (svc *Service) eventsOf(ctx context.Context, c poolContents, subvolume btrfs.UUID) ([]btrfs.Subvolume, error) {
	filled, err := svc.Catalog.In(c.pool).FilledAt(subvolume)
	if err != nil {
		return nil, err
	}
	snapshots, err := c.pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	var later []btrfs.UUID
	if own := btrfs.OfShare(snapshots, subvolume); len(own) > 0 {
		later = append(later, own[len(own)-1].UUID)
	}
	for _, t := range c.tasks {
		if slices.Contains(t.former, subvolume) {
			later = append(later, t.ShareUUID)
		}
	}
	events := []btrfs.Subvolume{filled}
	for _, uuid := range later {
		made, err := c.pool.Subvolume(uuid)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		events = append(events, made)
	}
	return events, nil
}
