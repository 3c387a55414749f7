package certs

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"
)

// Record is a signed and verified statement about the membership of a mesh. It is
// immutable, and is stored and forwarded byte for byte as received. The zero value is
// not a valid record.
type Record struct {
	raw  []byte
	hash RecordHash
	head header
	id   ID  // the issuer's ID
	body any // GenesisBody, AdmitBody, RevokeBody or Description; nil for an unknown kind
}

// ErrSignature means that a signature does not match the key named in the record.
var ErrSignature = errors.New("signature does not verify")

// ParseRecord parses and verifies a copy of raw. The record must be at most 1 KiB,
// canonically encoded, and signed by its issuer and by its cosigner, if it has one.
// Names, addresses and sizes must be valid. Unknown fields and kinds are accepted. The
// error wraps [ErrSignature] if a signature is invalid.
func ParseRecord(raw []byte) (Record, error) {
	r, e, err := parseSigned(raw)
	if err == nil {
		err = r.verifyConsent(e)
	}
	if err != nil {
		return Record{}, fmt.Errorf("parse record: %w", err)
	}
	return r, nil
}

// parseSigned parses a record and verifies everything except the consent signature.
func parseSigned(raw []byte) (Record, envelope, error) {
	e, err := openEnvelope(raw)
	if err != nil {
		return Record{}, e, err
	}
	r := Record{raw: bytes.Clone(raw), hash: e.hash()}
	if r.head, err = e.decodeHeader(); err != nil {
		return Record{}, e, err
	}
	r.id = IDOf(r.head.Issuer[:])
	if r.body, err = decodeBody(r.head, r.id, e.payload); err != nil {
		return Record{}, e, fmt.Errorf("%s by %s: %w", r.head.Kind, r.id.Short(), err)
	}
	if !ed25519.Verify(r.head.Issuer[:], signedMessage(r.head.Mesh, e.payload), e.signature) {
		return Record{}, e, fmt.Errorf("%s by %s: %w", r.head.Kind, r.id.Short(), ErrSignature)
	}
	return r, e, nil
}

func (r Record) verifyConsent(e envelope) error {
	cosigner := r.head.Cosigner
	switch {
	case cosigner == nil && e.consent == nil:
		return nil
	case cosigner == nil:
		return fmt.Errorf("%s by %s: unexpected consent signature", r.head.Kind, r.id.Short())
	case e.consent == nil:
		return fmt.Errorf("%s by %s: no consent", r.head.Kind, r.id.Short())
	}
	if !ed25519.Verify(cosigner[:], consentMessage(r.head.Mesh, r.hash), e.consent) {
		return fmt.Errorf("%s by %s: consent: %w", r.head.Kind, r.id.Short(), ErrSignature)
	}
	return nil
}

// Bytes returns a copy of the encoded record, for storage or transmission.
func (r Record) Bytes() []byte { return bytes.Clone(r.raw) }

// Size returns the length of the encoded record in bytes.
func (r Record) Size() int { return len(r.raw) }

// Hash returns the hash that identifies the record.
func (r Record) Hash() RecordHash { return r.hash }

// Kind returns the kind of the record.
func (r Record) Kind() RecordKind { return r.head.Kind }

// Mesh returns the ID of the record's mesh. For a genesis record, this is its own hash.
func (r Record) Mesh() MeshID {
	if r.head.Kind == Genesis {
		return MeshID(r.hash)
	}
	return r.head.Mesh
}

// Issuer returns the appliance that signed the record.
func (r Record) Issuer() ID { return r.id }

// IssuerKey returns a copy of the issuer's public key.
func (r Record) IssuerKey() ed25519.PublicKey { return bytes.Clone(r.head.Issuer[:]) }

// At returns the signing time by the issuer's clock, in UTC with millisecond precision,
// between 1970 and 9999. It may be wrong or forged, so use it only for display.
func (r Record) At() time.Time { return time.UnixMilli(r.head.At).UTC() }

// Genesis returns the body of a genesis record, or false for any other kind.
func (r Record) Genesis() (GenesisBody, bool) {
	b, ok := r.body.(GenesisBody)
	return b.clone(), ok
}

// Admit returns the body of an admit record, or false for any other kind.
func (r Record) Admit() (AdmitBody, bool) {
	b, ok := r.body.(AdmitBody)
	return b.clone(), ok
}

// Revoke returns the body of a revoke record, or false for any other kind.
func (r Record) Revoke() (RevokeBody, bool) {
	b, ok := r.body.(RevokeBody)
	return b.clone(), ok
}

// Describe returns the body of a describe record, or false for any other kind.
func (r Record) Describe() (Description, bool) {
	b, ok := r.body.(Description)
	return b.clone(), ok
}

// Equal reports whether r and other have the same encoding.
func (r Record) Equal(other Record) bool { return bytes.Equal(r.raw, other.raw) }

// String returns the record's kind, short hash and issuer, for display.
func (r Record) String() string {
	return fmt.Sprintf("%s %s by %s", r.head.Kind, r.hash.Short(), r.id.Short())
}
