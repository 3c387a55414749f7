package catalog

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// Record stores the provenance of a source snapshot that has just been taken. A snapshot whose record
// is lost in a power failure is treated like one without provenance.
func (p *Pool) Record(ctx context.Context, snap btrfs.Snapshot, provenance model.Provenance) error {
	sequence, err := p.disk.LastChange(ctx, snap)
	if err != nil {
		return err
	}
	provenance.Version = model.ProvenanceVersion
	provenance.Sequence = max(provenance.Sequence, sequence)
	provenance.Repeats, err = p.repeatedState(ctx, snap)
	if err != nil { // the snapshot then counts as new work
		p.catalog.Log.Warn("restored share not compared with its origin", "snapshot", snap.Name, "err", err)
	}
	encoded, err := provenance.Encode()
	if err != nil {
		return err
	}
	fitted, err := model.ParseProvenance(encoded) // the source must not know more than its targets
	if err != nil {
		return err
	}
	return p.changeRecord(snap.UUID.String(), false, func(r *record) { r.Provenance = &fitted })
}

// repeatedState returns model.Provenance.Repeats for a new snapshot.
func (p *Pool) repeatedState(ctx context.Context, snap btrfs.Snapshot) (model.Point, error) {
	r, err := p.readWithoutPins()
	if err != nil {
		return model.Point{}, err
	}
	if _, isRestored := r.stored.restorationOf(snap.ShareUUID); !isRestored {
		return model.Point{}, nil
	}
	before, state, err := r.restoredState(ctx, snap)
	if err != nil || state == (model.Point{}) {
		return model.Point{}, err
	}
	changes, err := p.disk.CountChanges(ctx, btrfs.CountRequest{Before: before, After: snap.UUID})
	if err != nil || changes != (btrfs.Changes{}) {
		return model.Point{}, err
	}
	return state, nil
}

// restoredState returns the state that the share of snap was fetched in, and a local snapshot with the same files. The state is
// zero if it is unknown, or if the share had left it before snap.
func (r reading) restoredState(ctx context.Context, snap btrfs.Snapshot) (local btrfs.UUID, _ model.Point, _ error) {
	taken, err := r.disk.SnapshotsOf(ctx, snap.ShareUUID)
	if err != nil {
		return btrfs.UUID{}, model.Point{}, err
	}
	for _, previous := range slices.Backward(taken) {
		if previous.UUID != snap.UUID {
			return previous.UUID, r.sourceEntry(previous).Provenance.Repeats, nil
		}
	}
	share, err := r.disk.Subvolume(snap.ShareUUID)
	if err != nil {
		return btrfs.UUID{}, model.Point{}, err
	}
	restored, _ := r.stored.restorationOf(share.UUID)
	copies, err := r.disk.SnapshotsOf(ctx, cmp.Or(share.ParentUUID, restored.ClonedFrom))
	if err != nil || len(copies) == 0 {
		return btrfs.UUID{}, model.Point{}, err
	}
	return copies[0].UUID, r.sourceEntry(copies[0]).Point(), nil
}

// ProvenanceOf returns the provenance of a source snapshot. Its Version is zero if none was recorded.
func (p *Pool) ProvenanceOf(snap btrfs.Snapshot) (model.Provenance, error) {
	r, err := p.readWithoutPins()
	if err != nil {
		return model.Provenance{}, err
	}
	return r.sourceEntry(snap).Provenance, nil
}

// HoldCopy makes a task hold its own snapshot of a received one, with the same origin and record. The
// retention of the replica then cannot affect the task.
func (p *Pool) HoldCopy(ctx context.Context, of Entry, task string) (btrfs.Snapshot, error) {
	got := of.Received
	share := btrfs.Share{Name: got.Share, ID: got.ID, UUID: got.UUID, Received: true}
	snap, err := p.disk.Snapshot(ctx, share, task, got.Taken)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	if of.IsFiltered() {
		of.Provenance.Inexact = true
	}
	err = p.changeRecord(snap.UUID.String(), of.IsFiltered(), func(r *record) {
		r.Provenance = &of.Provenance
		r.Original = &original{Share: of.Share, Lineage: of.Lineage, Damage: of.Damage}
	})
	if err != nil {
		return btrfs.Snapshot{}, fmt.Errorf("record snapshot %s: %w", snap.Name, err)
	}
	return snap, nil
}
