package state

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// Replica is the entry of one replica in this appliance's index. What is on the
// pool decides; the index can be rebuilt from it.
type Replica struct {
	Source           certs.ID   `cbor:"1,keyasint,omitzero"`
	Share            string     `cbor:"2,keyasint,omitzero"` // its name on the source
	Pool             btrfs.UUID `cbor:"3,keyasint,omitzero"` // here
	PoolName         string     `cbor:"4,keyasint,omitzero"`
	Task             string     `cbor:"5,keyasint,omitzero"` // of the source
	EverySeconds     uint32     `cbor:"6,keyasint,omitzero"` // as the source said; 0: unknown
	Path             string     `cbor:"7,keyasint,omitzero"` // of its directory on the pool
	FreshAt          time.Time  `cbor:"8,keyasint,omitzero"` // newest moment committed, as the source said
	LastReceived     time.Time  `cbor:"9,keyasint,omitzero"`
	LastRun          uint64     `cbor:"10,keyasint,omitzero"`
	Snapshot         btrfs.UUID `cbor:"11,keyasint,omitzero"` // the newest one's, on the source
	StreamBytesTotal int64      `cbor:"12,keyasint,omitzero"` // received by all runs so far

	VerifyEverySeconds uint32    `cbor:"13,keyasint,omitzero"` // as the source said; 0: never by itself
	VerifiedAt         time.Time `cbor:"14,keyasint,omitzero"` // when it was last compared with its source
	Damaged            bool      `cbor:"15,keyasint,omitzero"` // it was not the same then
	Keep               string    `cbor:"16,keyasint,omitzero"` // what the source asks to keep
	Called             string    `cbor:"18,keyasint,omitzero"` // what the share is called on the source now; empty: as here
	RestoredAt         time.Time `cbor:"17,keyasint,omitzero"` // when a restore of it was last tried, and compared with its source

	// DamagedSource is the share that the last verification could not read on the source.
	DamagedSource btrfs.UUID `cbor:"19,keyasint,omitzero"`
	// DamagedUntil is the commit time of the newest snapshot that is known to be damaged.
	DamagedUntil time.Time `cbor:"20,keyasint,omitzero"`
}

// MayBeDamaged reports whether damage that verification found may affect the snapshot
// committed at the given time. Snapshots share extents with their predecessors.
func (r Replica) MayBeDamaged(committed time.Time) bool {
	return r.Damaged || (!r.DamagedUntil.IsZero() && !committed.After(r.DamagedUntil))
}

// Replica returns the entry, false if there is none.
func (tx *Tx) Replica(source certs.ID, pool btrfs.UUID, share string) (Replica, bool, error) {
	return get[Replica](tx, keyOf(kindReplica, source[:], pool[:], []byte(share)))
}

// PutReplica adds r or replaces that of the same source, pool and share. It
// fails without all three.
func (tx *Tx) PutReplica(r Replica) error {
	if len(r.Share) > maxShareName || strings.ContainsRune(r.Share, 0) {
		return fmt.Errorf("put replica: share name %.80q: 1 to %d bytes are possible, none of them zero", r.Share, maxShareName)
	}
	return tx.put(r, kindReplica, r.Source[:], r.Pool[:], []byte(r.Share))
}

// DeleteReplica forgets an entry. One not there is no error.
func (tx *Tx) DeleteReplica(source certs.ID, pool btrfs.UUID, share string) error {
	return tx.drop(keyOf(kindReplica, source[:], pool[:], []byte(share)))
}

// Replicas returns all entries by source, pool and share; see Tx for corrupt
// ones.
func (tx *Tx) Replicas() ([]Replica, error) { return list[Replica](tx, []byte{kindReplica}) }
