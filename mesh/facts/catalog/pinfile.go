package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
)

// Earlier releases keep all pins of a pool in pins.json. The catalog honours the pins that they wrote
// until it moves them into records. It then keeps a copy of all pins there, so that going back to such a
// release deletes no pinned snapshot.

// filePin is an entry of pins.json.
type filePin struct {
	Snapshot btrfs.UUID `json:"snapshot"` // local UUID
	model.Pin

	// Copy marks an entry that repeats a record. An earlier release drops it when it rewrites the file.
	Copy bool `json:"copy,omitempty"`
}

// readPinFile returns the entries that an earlier release wrote.
func (p *Pool) readPinFile() ([]filePin, error) {
	content, err := p.disk.ReadMeta(receive.PinsFile)
	if err != nil {
		return nil, err
	}
	if content == nil {
		return nil, nil
	}
	var entries []filePin
	if err := json.Unmarshal(content, &entries); err != nil {
		return nil, fmt.Errorf("read %s: %w", path.Join(p.disk.Path, btrfs.DirName, receive.PinsFile), err)
	}
	return slices.DeleteFunc(entries, func(entry filePin) bool { return entry.Copy }), nil
}

// writePinFile copies the pins to pins.json. If the pool is too full for that, it removes the file,
// whose entries could otherwise bring back a pin that was removed.
func (p *Pool) writePinFile(all pins) error {
	entries := []filePin{}
	for snapshot, list := range all {
		for _, pin := range list {
			entries = append(entries, filePin{Snapshot: snapshot, Pin: pin, Copy: true})
		}
	}
	slices.SortStableFunc(entries, func(a, b filePin) int { return bytes.Compare(a.Snapshot[:], b.Snapshot[:]) })
	content, err := json.Marshal(entries)
	if err != nil {
		return fmt.Errorf("encode %s: %w", receive.PinsFile, err)
	}
	if err := p.disk.WriteMeta(receive.PinsFile, content); err != nil {
		p.catalog.Log.Warn("pins not copied for earlier releases; the next change of a pin tries again", "pool", p.disk.Name, "err", err)
		return p.disk.RemoveMeta(receive.PinsFile)
	}
	return nil
}
