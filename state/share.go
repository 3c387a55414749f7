package state

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// ShareVersion is the format of the Share values that this release writes.
const ShareVersion = 1

// Share is the record of a local share, or of one of its parts. Its tasks refer to it by ShareUUID. Like an
// AlertChannel, it is stored under the appliance's kind and shares no field number with Appliance.
type Share struct {
	Version uint32 `cbor:"230,keyasint,omitzero"`
	// ID survives renames, swaps, failovers and recoveries. It is usually the UUID of the first subvolume.
	ID        btrfs.UUID   `cbor:"231,keyasint,omitzero"`
	Subvolume btrfs.UUID   `cbor:"232,keyasint,omitzero"`
	Former    []btrfs.UUID `cbor:"233,keyasint,omitzero"` // the subvolumes that it has replaced, latest first

	Name      string `cbor:"234,keyasint,omitzero"`
	Elsewhere bool   `cbor:"235,keyasint,omitzero"` // see btrfs.Share
	Renamed   Rename `cbor:"236,keyasint,omitzero"` // zero unless the present subvolume was renamed

	// ReadOnly means that the owner keeps the subvolume read-only, as an archive. A move does not change it.
	ReadOnly bool `cbor:"331,keyasint,omitzero"`

	Role Role `cbor:"237,keyasint,omitzero"`
	// Home is the appliance for which the share stands in since a failover, or zero.
	Home     certs.ID `cbor:"238,keyasint,omitzero"`
	Handover Handover `cbor:"239,keyasint,omitzero"` // zero unless the role is part of a handover
	TookOver Takeover `cbor:"240,keyasint,omitzero"` // the last one in place

	Guard ShareGuard `cbor:"245,keyasint,omitzero"`
	// Routine is the number of files in a mass change that the owner has called normal for the share and its parts, or zero.
	Routine int64 `cbor:"292,keyasint,omitzero"`

	// OnFormerDisk means that the pool has got another file system since it had Subvolume.
	OnFormerDisk bool `cbor:"269,keyasint,omitzero"`

	// WorkLeftAt is when the undoing of a failover left files in the share or its parts that its home may lack, or zero.
	WorkLeftAt time.Time `cbor:"280,keyasint,omitzero"`
}

// ShareGuard says how a source judges the mass changes of a share. With the zero value, it follows the share's places.
type ShareGuard struct {
	Percent  int64 `cbor:"1,keyasint,omitzero"`
	Off      bool  `cbor:"2,keyasint,omitzero"`
	Rotating bool  `cbor:"3,keyasint,omitzero"`
	// WhileLocal ends the setting when the share gets a place. It marks one that comes from an upgrade, not from the owner.
	WhileLocal bool `cbor:"4,keyasint,omitzero"`
}

// Role says whether a share is in use on this appliance.
type Role string

// Rename describes a pool at the time when the last rename of a share was noticed.
type Rename struct {
	From       string `cbor:"1,keyasint,omitzero"`
	NewestID   uint64 `cbor:"2,keyasint,omitzero"` // of the subvolumes in the pool
	LastChange uint64 `cbor:"3,keyasint,omitzero"` // the transaction of the share's last change
}

// Handover identifies the handover that a share is part of.
type Handover struct {
	Root  btrfs.UUID `cbor:"1,keyasint,omitzero"` // its outermost subvolume
	Began time.Time  `cbor:"2,keyasint,omitzero"`
}

// Takeover identifies the promotion on another appliance that a failback or failover has ended.
type Takeover struct {
	From      certs.ID   `cbor:"1,keyasint,omitzero"`
	Subvolume btrfs.UUID `cbor:"2,keyasint,omitzero"` // that was live there
	Snapshot  btrfs.UUID `cbor:"3,keyasint,omitzero"` // that it started from
}

// sharePart follows kindAppliance in the key of a Share.
const sharePart = 0x13

func shareKey(subvolume []byte) []byte { return keyOf(kindAppliance, []byte{sharePart}, subvolume) }

// Share returns the record of a subvolume and whether it exists.
func (tx *Tx) Share(subvolume btrfs.UUID) (Share, bool, error) {
	return get[Share](tx, shareKey(subvolume[:]))
}

// Shares lists all records. See [Tx] for corrupt entries.
func (tx *Tx) Shares() ([]Share, error) { return list[Share](tx, shareKey(nil)) }

// PutShare adds or replaces the record of a subvolume.
func (tx *Tx) PutShare(s Share) error {
	s.Version = ShareVersion
	return tx.put(s, kindAppliance, []byte{sharePart}, s.Subvolume[:])
}

// ForgetShare deletes the record of a subvolume, if it exists.
func (tx *Tx) ForgetShare(subvolume btrfs.UUID) error { return tx.drop(shareKey(subvolume[:])) }
