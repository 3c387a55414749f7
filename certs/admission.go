package certs

import (
	"errors"
	"fmt"
	"time"
)

// Admission is an admit record that its issuer has signed but its subject, the joining
// appliance, has not yet countersigned. It is immutable. The zero value is not a valid
// admission.
type Admission struct {
	record Record // without the subject's consent signature
	body   AdmitBody
}

// ParseAdmission parses and verifies the output of [Admission.Bytes]. It applies the
// same checks as [ParseRecord], except that the consent signature must be absent.
func ParseAdmission(raw []byte) (Admission, error) {
	r, e, err := parseSigned(raw)
	if err != nil {
		return Admission{}, fmt.Errorf("parse admission: %w", err)
	}
	body, ok := r.body.(AdmitBody)
	switch {
	case !ok:
		return Admission{}, fmt.Errorf("parse admission: unexpected %s record", r.Kind())
	case e.consent != nil:
		return Admission{}, errors.New("parse admission: consent is already present")
	}
	return Admission{record: r, body: body}, nil
}

// With adds the subject's consent signature and returns the complete record. The error
// wraps [ErrSignature] if the consent was signed by another key or for another
// admission.
func (a Admission) With(consent [64]byte) (Record, error) {
	e, err := openEnvelope(a.record.raw)
	if err != nil {
		return Record{}, fmt.Errorf("complete admission: %w", err)
	}
	e.consent = consent[:]
	raw, err := e.seal()
	if err != nil {
		return Record{}, fmt.Errorf("complete admission: %w", err)
	}
	r, err := ParseRecord(raw)
	if err != nil {
		return Record{}, fmt.Errorf("complete admission: %w", err)
	}
	return r, nil
}

// Bytes returns a copy of the encoded admission, for storage or transmission.
func (a Admission) Bytes() []byte { return a.record.Bytes() }

// Hash returns the hash that the subject signs. The completed record has the same hash.
func (a Admission) Hash() RecordHash { return a.record.Hash() }

// Mesh returns the mesh that the subject is joining.
func (a Admission) Mesh() MeshID { return a.record.Mesh() }

// Issuer returns the appliance that signed the admission.
func (a Admission) Issuer() ID { return a.record.Issuer() }

// At returns the signing time by the issuer's clock. See [Record.At].
func (a Admission) At() time.Time { return a.record.At() }

// Admit returns the body of the admission.
func (a Admission) Admit() AdmitBody { return a.body.clone() }
