package catalog

import (
	"cmp"
	"fmt"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

// Label returns the label of a replica. For one that has none stored, or is in a vault, it uses
// known, the replica's entry in the database.
func (p *Pool) Label(replica receive.Replica, known state.Replica) (model.Label, error) {
	if len(replica.Snapshots) == 0 {
		return model.Label{}, nil
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	stored, err := p.records()
	label := stored[model.LabelRecord(newest.Source, replica.Share)].Label
	return cmp.Or(label, model.Label{Name: known.Called, Keep: known.Keep}), err
}

// SetLabel replaces the label of the replica with the given key and newest snapshot, if it differs. A label becomes durable
// with the next transaction; every run sets it again.
func (p *Pool) SetLabel(key string, newest receive.Received, label model.Label) error {
	name := model.LabelRecord(newest.Source, key)
	stored, err := p.records()
	if err != nil || stored[name].Label == label {
		return err
	}
	if err := p.changeRecord(name, false, func(r *record) { r.Label = label }); err != nil {
		return fmt.Errorf("store the label of %s: %w", key, err)
	}
	return nil
}
