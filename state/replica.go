package state

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// Replica is an entry in the local replica index. The pool is authoritative, and the
// index can be rebuilt from it.
type Replica struct {
	Source           certs.ID   `cbor:"1,keyasint,omitzero"`
	Share            string     `cbor:"2,keyasint,omitzero"` // its name on the source
	Pool             btrfs.UUID `cbor:"3,keyasint,omitzero"` // local pool
	PoolName         string     `cbor:"4,keyasint,omitzero"`
	Task             string     `cbor:"5,keyasint,omitzero"` // task name on the source
	EverySeconds     uint32     `cbor:"6,keyasint,omitzero"` // as reported by the source; 0: unknown
	Path             string     `cbor:"7,keyasint,omitzero"` // of its directory on the pool
	FreshAt          time.Time  `cbor:"8,keyasint,omitzero"` // newest moment committed, as reported by the source
	LastReceived     time.Time  `cbor:"9,keyasint,omitzero"`
	LastRun          uint64     `cbor:"10,keyasint,omitzero"`
	Snapshot         btrfs.UUID `cbor:"11,keyasint,omitzero"` // source UUID of the newest snapshot
	StreamBytesTotal int64      `cbor:"12,keyasint,omitzero"` // received by all runs so far

	VerifyEverySeconds uint32    `cbor:"13,keyasint,omitzero"` // as reported by the source; 0: only on request
	VerifiedAt         time.Time `cbor:"14,keyasint,omitzero"` // when it was last compared with its source
	Damaged            bool      `cbor:"15,keyasint,omitzero"` // verification found a difference
	Keep               string    `cbor:"16,keyasint,omitzero"` // retention requested by the source
	Called             string    `cbor:"18,keyasint,omitzero"` // current name on the source, if not Share
	RestoredAt         time.Time `cbor:"17,keyasint,omitzero"` // time of the last test restore and comparison

	// DamagedSource is the share that the last verification could not read on the source.
	DamagedSource btrfs.UUID `cbor:"19,keyasint,omitzero"`
	// DamagedUntil is the commit time of the newest snapshot that is known to be damaged.
	DamagedUntil time.Time `cbor:"20,keyasint,omitzero"`
	// FirstReceived is the commit time of the snapshot with which this record was first written. It is zero if that snapshot
	// continued the copy of another tool, whose data has an unknown age.
	FirstReceived time.Time `cbor:"21,keyasint,omitzero"`
	// VerifiedForeign is the receive.Subject.Foreign of the snapshot that was last compared with its source.
	VerifiedForeign btrfs.UUID `cbor:"156,keyasint,omitzero"`
	// Repairable means that the damage consists only of unreadable files.
	Repairable bool `cbor:"70,keyasint,omitzero"`
	// Heir may read a relayed replica, because it replaces the appliance whose share that is.
	Heir certs.ID `cbor:"80,keyasint,omitzero"`

	ScrubbedAt     time.Time `cbor:"161,keyasint,omitzero"` // when the data of all its snapshots was last read
	ChecksumErrors uint64    `cbor:"162,keyasint,omitzero"` // the count of its pool that this read accounts for
}

// MayBeDamaged reports whether damage that verification found may affect the snapshot
// committed at the given time. Snapshots share extents with their predecessors.
func (r Replica) MayBeDamaged(committed time.Time) bool {
	return r.Damaged || (!r.DamagedUntil.IsZero() && !committed.After(r.DamagedUntil))
}

// Replica returns an index entry and whether it exists.
func (tx *Tx) Replica(source certs.ID, pool btrfs.UUID, share string) (Replica, bool, error) {
	return get[Replica](tx, keyOf(kindReplica, source[:], pool[:], []byte(share)))
}

// PutReplica adds or replaces an entry. Source, Pool and Share must be set.
func (tx *Tx) PutReplica(r Replica) error {
	if len(r.Share) > maxShareName || strings.ContainsRune(r.Share, 0) {
		return fmt.Errorf("put replica: share name %.80q must have 1 to %d non-zero bytes", r.Share, maxShareName)
	}
	return tx.put(r, kindReplica, r.Source[:], r.Pool[:], []byte(r.Share))
}

// DeleteReplica deletes an entry if it exists.
func (tx *Tx) DeleteReplica(source certs.ID, pool btrfs.UUID, share string) error {
	return tx.drop(keyOf(kindReplica, source[:], pool[:], []byte(share)))
}

// Replicas returns all entries by source, pool and share. See [Tx] for corrupt entries.
func (tx *Tx) Replicas() ([]Replica, error) { return list[Replica](tx, []byte{kindReplica}) }
