package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"slices"
	"time"
)

// Genesis signs the record that founds a mesh, with this appliance as its first member
// under the given name. Every call creates a different mesh.
func (i *Identity) Genesis(name string, at time.Time) (Record, error) {
	p := genesisPayload{header: i.header(Genesis, MeshID{}, at), Name: name}
	if _, err := rand.Read(p.Nonce[:]); err != nil {
		return Record{}, fmt.Errorf("sign genesis: %w", err)
	}
	return i.sign(p.header, p)
}

// Revoke signs the permanent removal of subject from the mesh. keeps lists the
// admissions signed by subject that remain valid. One record holds 24 of them, so
// Revoke may return several records, which should be applied together. The reason
// may be [Left] only if subject is this appliance.
func (i *Identity) Revoke(mesh MeshID, subject ID, reason Reason, keeps []RecordHash, at time.Time) ([]Record, error) {
	keeps = slices.Clone(keeps)
	slices.SortFunc(keeps, RecordHash.Compare)
	keeps = slices.Compact(keeps)
	var records []Record
	for len(records) == 0 || len(keeps) > 0 {
		n := min(len(keeps), keepsPerRecord)
		p := revokePayload{header: i.header(Revoke, mesh, at), Subject: subject, Reason: reason, Keeps: keeps[:n]}
		r, err := i.sign(p.header, p)
		if err != nil {
			return nil, err
		}
		records, keeps = append(records, r), keeps[n:]
	}
	return records, nil
}

// Describe signs a description of this appliance. It fails if d is invalid or exceeds
// the 1 KiB record limit, in which case the caller can retry with fewer addresses.
func (i *Identity) Describe(mesh MeshID, d Description, at time.Time) (Record, error) {
	p := describePayload{
		header: i.header(Describe, mesh, at),
		Seq:    d.Seq, Name: d.Name, Addresses: d.Addresses, Version: d.Version,
		ProtocolMin: d.ProtocolMin, ProtocolMax: d.ProtocolMax, Instance: d.Instance,
	}
	return i.sign(p.header, p)
}

func (i *Identity) header(kind RecordKind, mesh MeshID, at time.Time) header {
	return header{
		Version: recordVersion, Kind: kind, Mesh: mesh, Issuer: key32(publicKey(i.secrets.key)),
		At: min(max(at.UnixMilli(), 0), maxTime),
	}
}

// sign creates a record from a payload that needs no cosigner. It validates the record
// in the same way as one received from a peer.
func (i *Identity) sign(h header, payload any) (Record, error) {
	raw, err := i.seal(h, payload)
	if err != nil {
		return Record{}, fmt.Errorf("sign %s: %w", h.Kind, err)
	}
	r, err := ParseRecord(raw)
	if err != nil {
		return Record{}, fmt.Errorf("sign %s: %w", h.Kind, err)
	}
	return r, nil
}

func (i *Identity) seal(h header, payload any) ([]byte, error) {
	b, err := encodeRecord(payload)
	if err != nil {
		return nil, err
	}
	return envelope{payload: b, signature: i.Sign(signedMessage(h.Mesh, b))}.seal()
}

// Admit signs an admission of subject under the given name. The subject must
// countersign it with [Identity.Consent] before it takes effect.
func (i *Identity) Admit(mesh MeshID, subject ed25519.PublicKey, name string, at time.Time) (Admission, error) {
	if len(subject) != ed25519.PublicKeySize {
		return Admission{}, fmt.Errorf("sign admit: invalid key of %d bytes", len(subject))
	}
	p := admitPayload{header: i.header(Admit, mesh, at), Name: name}
	key := key32(subject)
	p.Cosigner = &key
	raw, err := i.seal(p.header, p)
	if err != nil {
		return Admission{}, fmt.Errorf("sign admit: %w", err)
	}
	a, err := ParseAdmission(raw)
	if err != nil {
		return Admission{}, fmt.Errorf("sign admit: %w", err)
	}
	return a, nil
}

// Consent countersigns an admission of this appliance and returns the signature. It
// fails if the admission is for another appliance.
func (i *Identity) Consent(a Admission) ([64]byte, error) {
	if a.body.Subject != i.id {
		return [64]byte{}, fmt.Errorf("consent: the admission is for appliance %s", a.body.Subject.Short())
	}
	return [64]byte(i.Sign(consentMessage(a.record.head.Mesh, a.record.hash))), nil
}
