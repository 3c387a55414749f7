package state

import (
	"slices"
	"time"

	"btrmesh/btrfs"
)

// KeyPlace is a subvolume that has or had keys of this appliance. The record ends with the identity, which owns the store.
type KeyPlace struct {
	Subvolume btrfs.UUID     `cbor:"1,keyasint,omitzero"`
	Paths     []string       `cbor:"2,keyasint,omitzero"` // of the keys, relative to Subvolume; empty for a clone
	LeftAt    time.Time      `cbor:"3,keyasint,omitzero"` // later snapshots lack the keys; zero while it has them
	CopiedTo  []PolicyTarget `cbor:"4,keyasint,omitzero"` // the pools that had a snapshot with the keys when they were last read
}

// IndexOfKeyPlace returns the index of a subvolume's record, or -1.
func IndexOfKeyPlace(places []KeyPlace, subvolume btrfs.UUID) int {
	return slices.IndexFunc(places, func(p KeyPlace) bool { return p.Subvolume == subvolume })
}
