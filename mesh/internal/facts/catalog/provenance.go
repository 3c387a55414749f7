package catalog

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
)

// Record stores the provenance of a source snapshot that has just been taken. A snapshot whose record
// is lost in a power failure is treated like one of an earlier release.
func (p *Pool) Record(ctx context.Context, snap btrfs.Snapshot, provenance model.Provenance) error {
	sequence, err := p.disk.LastChange(ctx, snap)
	if err != nil {
		return err
	}
	provenance.Version = model.ProvenanceVersion
	provenance.Sequence = sequence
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
	err = p.changeRecord(snap.UUID.String(), false, func(r *record) {
		r.Provenance = &of.Provenance
		r.Original = &original{Share: of.Share, Lineage: of.Lineage, Damage: of.Damage}
	})
	if err != nil {
		return btrfs.Snapshot{}, fmt.Errorf("record snapshot %s: %w", snap.Name, err)
	}
	return snap, nil
}
