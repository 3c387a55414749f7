package guard

import (
	"context"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
)

// A conversion excuses the loss of a folder, and the new part has no earlier snapshot. The folder is therefore the baseline
// of the part's first copy. The review of the share around the part compares them, because its retention deletes the folder.

// convertedFolder is a conversion with the last snapshot that has its folder.
type convertedFolder struct {
	model.Conversion
	Snapshot btrfs.UUID `json:"snapshot"` // local UUID
}

// asPartIn returns outer with the filter that the same patterns give the folder once it is a part.
func (f convertedFolder) asPartIn(outer model.Snapshot) model.Snapshot {
	outer.Provenance.Ignored.Part = path.Join(outer.Provenance.Ignored.Part, f.Folder)
	return outer
}

// convertedBetween returns the conversions that snap records and previous does not. An unreadable record lists none.
func convertedBetween(previous, snap receive.Received) (folders []convertedFolder) {
	then, _ := model.ParseProvenance(previous.Provenance)
	now, _ := model.ParseProvenance(snap.Provenance)
	for _, c := range now.Conversions {
		if !slices.Contains(then.Conversions, c) {
			folders = append(folders, convertedFolder{c, previous.UUID})
		}
	}
	return folders
}

// compareFolders compares the converted folders with the parts that have arrived, and returns the other parts.
func (r review) compareFolders(ctx context.Context) (awaited []btrfs.UUID, _ error) {
	intact := seq.Filter(r.replica.Snapshots, func(s receive.Received) bool { return s.Problem == "" })
	if len(intact) == 0 || r.rules.Threshold == 0 {
		return nil, nil
	}
	newest := intact[len(intact)-1]
	t, err := readTally(r.pool, r.replica, newest)
	if err != nil || t == nil || len(t.Folders) == 0 {
		return nil, err
	}
	replicas, _ := r.pool.Replicas.Replicas(ctx) // a part that cannot be read stays awaited
	var remaining []convertedFolder
	isSeen := map[btrfs.UUID]bool{} // the records of a faulty peer could form a cycle
	for pending := slices.Clone(t.Folders); len(pending) > 0; pending = pending[1:] {
		folder := pending[0]
		if !slices.ContainsFunc(intact, func(s receive.Received) bool { return s.UUID == folder.Snapshot }) {
			continue
		}
		part, found, err := r.firstCopyOf(folder.Share, replicas)
		if err != nil {
			return nil, err
		}
		if !found {
			remaining = append(remaining, folder)
			awaited = append(awaited, folder.Share)
			continue
		}
		if err := r.compareFolder(ctx, folder, part); err != nil {
			return nil, fmt.Errorf("converted folder %s: %w", folder.Folder, err)
		}
		for _, inner := range part.Provenance.Conversions {
			inner.Folder = path.Join(folder.Folder, inner.Folder)
			if !isSeen[inner.Share] {
				isSeen[inner.Share] = true
				pending = append(pending, convertedFolder{inner, folder.Snapshot})
			}
		}
	}
	if slices.Equal(remaining, t.Folders) {
		return awaited, nil
	}
	t.Folders = remaining
	r.store(newest, *t)
	return awaited, nil
}

// firstCopyOf returns the oldest unmodified snapshot of a subvolume that the source of the replica has sent.
func (r review) firstCopyOf(share btrfs.UUID, replicas []receive.Replica) (_ catalog.Entry, found bool, _ error) {
	for _, replica := range replicas {
		i := slices.IndexFunc(replica.Snapshots, func(s receive.Received) bool { return s.ShareUUID == share && s.Problem == "" })
		if replica.Source != r.replica.Source || i < 0 {
			continue
		}
		entries, err := r.Catalog.In(r.pool).ReplicaEntries(replica)
		if err != nil {
			return catalog.Entry{}, false, err
		}
		for _, e := range entries {
			if e.Local == replica.Snapshots[i].UUID {
				return e, true, nil
			}
		}
	}
	return catalog.Entry{}, false, nil
}

// compareFolder raises an alarm for the snapshot with a folder if the copy of its part has lost too many of the files.
func (r review) compareFolder(ctx context.Context, folder convertedFolder, part catalog.Entry) error {
	pool := r.Catalog.In(r.pool)
	entries, err := pool.ReplicaEntries(r.replica)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Local == folder.Snapshot })
	if i < 0 || part.MayOmitFilesOf(folder.asPartIn(entries[i].Snapshot)) {
		return nil
	}
	if pin, _ := entries[i].Pin(model.PinGuard); pin.Alarm {
		return nil
	}
	inner := &btrfs.Directories{}
	for _, c := range part.Provenance.Conversions {
		inner.Paths = append(inner.Paths, c.Folder)
	}
	request := btrfs.LossRequest{Before: folder.Snapshot, Folder: folder.Folder, After: part.Local, Moved: inner}
	changes, err := r.pool.CountLosses(ctx, request)
	if err != nil || changes.Lost < model.MinLostFiles {
		return err
	}
	all, err := r.pool.CountChanges(ctx, btrfs.CountRequest{After: part.Local})
	if err != nil {
		return err
	}
	b := baseline{snapshot: folder.Snapshot, files: all.Added - changes.Added + changes.Deleted, lost: changes.Lost}
	if !r.rules.isUnusual([]baseline{b}) {
		return nil
	}
	entries[i].Pins = withoutGuardPin(entries[i].Pins) // the alarm replaces the pin of the conversion
	c := r.compare(entries, entries[len(entries)-1])
	return c.store(r.withoutAnswered(verdict{pins: alarmPins([]baseline{b}, r.Now())}, c))
}
