package certs

import (
	"crypto/ed25519"
	"crypto/sha256"
	"testing"
	"time"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// fixture creates the records of one mesh. Appliances have short names, and each name
// always maps to the same key.
type fixture struct {
	tb      testing.TB
	genesis Record
	keys    map[string]*Identity
	made    map[string]Record
	names   map[ID]string
}

// newFixture returns a fixture for a mesh founded by appliance a.
func newFixture(tb testing.TB) *fixture {
	tb.Helper()
	fx := &fixture{tb: tb, keys: map[string]*Identity{}, made: map[string]Record{}, names: map[ID]string{}}
	fx.genesis = fx.must(fx.key("a").Genesis("a", noon))
	return fx
}

func (fx *fixture) key(name string) *Identity {
	fx.tb.Helper()
	if fx.keys[name] == nil {
		seed := sha256.Sum256([]byte("key of " + name))
		i, err := newIdentity(ed25519.NewKeyFromSeed(seed[:]))
		if err != nil {
			fx.tb.Fatal(err)
		}
		fx.keys[name], fx.names[i.ID()] = i, name
	}
	return fx.keys[name]
}

func (fx *fixture) id(name string) ID { return fx.key(name).ID() }

func (fx *fixture) mesh() MeshID { return fx.genesis.Mesh() }

func (fx *fixture) must(r Record, err error) Record {
	fx.tb.Helper()
	if err != nil {
		fx.tb.Fatal(err)
	}
	return r
}

// admit returns issuer's admission of subject. Repeated calls return the same record.
func (fx *fixture) admit(issuer, subject string) Record {
	fx.tb.Helper()
	key := issuer + " admits " + subject
	if _, ok := fx.made[key]; !ok {
		fx.made[key] = fx.admitAt(issuer, subject, noon)
	}
	return fx.made[key]
}

func (fx *fixture) admitAt(issuer, subject string, at time.Time) Record {
	fx.tb.Helper()
	a, err := fx.key(issuer).Admit(fx.mesh(), fx.key(subject).PublicKey(), subject, at)
	if err != nil {
		fx.tb.Fatal(err)
	}
	consent, err := fx.key(subject).Consent(a)
	if err != nil {
		fx.tb.Fatal(err)
	}
	return fx.must(a.With(consent))
}

// revoke returns a revocation of subject that preserves its admissions of the
// appliances named in keeps.
func (fx *fixture) revoke(issuer, subject string, keeps ...string) Record {
	fx.tb.Helper()
	reason := Removed
	if issuer == subject {
		reason = Left
	}
	hashes := make([]RecordHash, len(keeps))
	for i, kept := range keeps {
		hashes[i] = fx.admit(subject, kept).Hash()
	}
	records, err := fx.key(issuer).Revoke(fx.mesh(), fx.id(subject), reason, hashes, noon)
	if err != nil || len(records) != 1 {
		fx.tb.Fatal(len(records), err)
	}
	return records[0]
}

func (fx *fixture) describe(issuer string, seq uint64, name string) Record {
	fx.tb.Helper()
	return fx.must(fx.key(issuer).Describe(fx.mesh(), Description{Seq: seq, Name: name, ProtocolMax: 1}, noon))
}

// set returns a set that holds the genesis record and the given records.
func (fx *fixture) set(records ...Record) *RecordSet {
	fx.tb.Helper()
	s := NewRecordSet(fx.mesh())
	if _, err := s.Add(append([]Record{fx.genesis}, records...)...); err != nil {
		fx.tb.Fatal(err)
	}
	return s
}
