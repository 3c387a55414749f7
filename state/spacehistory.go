package state

import (
	"time"

	"btrmesh/btrfs"
)

// SpaceHistoryVersion is the format of the SpaceHistory values that this release writes.
const SpaceHistoryVersion = 1

// SpaceHistory records how the use of a pool has changed. Like an AlertChannel, it is stored under the
// appliance's kind and shares no field number with Appliance.
type SpaceHistory struct {
	Version uint32        `cbor:"140,keyasint,omitzero"`
	Pool    btrfs.UUID    `cbor:"141,keyasint,omitzero"`
	Samples []SpaceSample `cbor:"142,keyasint,omitzero"` // oldest first
}

// SpaceSample is the use of a pool at one time.
type SpaceSample struct {
	At        time.Time `cbor:"1,keyasint,omitzero"`
	UsedBytes uint64    `cbor:"2,keyasint,omitzero"`
}

// spacePart follows kindAppliance in the key of a SpaceHistory.
const spacePart = 0x08

func spacePrefix() []byte { return []byte{kindAppliance, spacePart} }

// SpaceHistories returns the histories of all pools. See [Tx] for corrupt entries.
func (tx *Tx) SpaceHistories() ([]SpaceHistory, error) { return list[SpaceHistory](tx, spacePrefix()) }

// PutSpaceHistory adds or replaces the history of a pool.
func (tx *Tx) PutSpaceHistory(h SpaceHistory) error {
	return tx.put(h, kindAppliance, []byte{spacePart}, h.Pool[:])
}

// DeleteSpaceHistory deletes the history of a pool if it exists.
func (tx *Tx) DeleteSpaceHistory(pool btrfs.UUID) error {
	return tx.drop(keyOf(kindAppliance, []byte{spacePart}, pool[:]))
}
