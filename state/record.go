package state

import (
	"time"

	"btrmesh/certs"
)

// Record is a signed membership record as received. This package does not validate it.
type Record struct {
	Hash [32]byte `cbor:"1,keyasint,omitzero"`
	Raw  []byte   `cbor:"2,keyasint,omitzero"`
}

// PutRecord adds or replaces a record. Hash must be set.
func (tx *Tx) PutRecord(r Record) error { return tx.put(r, kindRecord, r.Hash[:]) }

// Records returns all membership records by hash. See [Tx] for corrupt entries.
func (tx *Tx) Records() ([]Record, error) { return list[Record](tx, []byte{kindRecord}) }

// DeleteRecord deletes a record if it exists.
func (tx *Tx) DeleteRecord(hash [32]byte) error { return tx.drop(keyOf(kindRecord, hash[:])) }

// Ruling is a local membership override. About is the hash of a revocation or the ID of an
// appliance. See [certs.Ruling] for the possible values.
type Ruling struct {
	About  [32]byte     `cbor:"1,keyasint,omitzero"`
	Ruling certs.Ruling `cbor:"2,keyasint,omitzero"`
	At     time.Time    `cbor:"3,keyasint,omitzero"`
}

// PutRuling adds or replaces a local override. About must be set.
func (tx *Tx) PutRuling(r Ruling) error { return tx.put(r, kindRuling, r.About[:]) }

// Rulings returns all local overrides. See [Tx] for corrupt entries.
func (tx *Tx) Rulings() ([]Ruling, error) { return list[Ruling](tx, []byte{kindRuling}) }

// DeleteRuling deletes a local override if it exists.
func (tx *Tx) DeleteRuling(about [32]byte) error { return tx.drop(keyOf(kindRuling, about[:])) }
