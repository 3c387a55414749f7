package catalog

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
)

// This file reads the pins and records of earlier releases.

// storedPins returns all pins of the pool, including the expired ones and those that only receive.PinsFile has.
func (p *Pool) storedPins(stored records) (pins, error) {
	content, err := p.disk.ReadMeta(receive.PinsFile)
	if err != nil {
		return nil, err
	}
	unrecorded, err := receive.ParsePinsFile(p.disk.Path, content)
	if err != nil {
		return nil, err
	}
	all := pins{}
	for name, r := range stored {
		if len(r.Pins) == 0 {
			continue
		}
		if snapshot, err := btrfs.ParseUUID(name); err == nil {
			all[snapshot] = slices.Clone(r.Pins)
		}
	}
	for snapshot, list := range unrecorded {
		for _, pin := range list {
			all[snapshot] = withPin(all[snapshot], pin)
		}
	}
	return all, nil
}

// pinsRecorded must be called once the records have all pins. The file could otherwise bring back a pin that was removed.
func (p *Pool) pinsRecorded() error { return p.disk.RemoveMeta(receive.PinsFile) }

// damage returns the damage of the original. Releases 1.2.0 and 1.3.0 marked every filtered one as suspected, so that
// earlier releases would not roll back to it.
func (of original) damage(isFiltered bool) model.Damage {
	of.Damage.Suspected = of.Damage.Suspected && !isFiltered
	return of.Damage
}
