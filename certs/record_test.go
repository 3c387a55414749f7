package certs

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var sampleDescription = Description{
	Seq: 7, Name: "nas-b", Addresses: []string{"192.168.1.11:4848", "[fd00::1]:4848", "nas-b.example.org:4848"},
	Version: "1.2.3", ProtocolMin: 1, ProtocolMax: 2, Instance: [16]byte{9},
}

func TestRecord_Bodies(t *testing.T) {
	fx := newFixture(t)
	g, ok := fx.genesis.Genesis()
	if diff := cmp.Diff(GenesisBody{Founder: fx.id("a"), Key: fx.key("a").PublicKey(), Name: "a"}, g); diff != "" || !ok {
		t.Error(diff)
	}
	a, ok := fx.admit("a", "b").Admit()
	want := AdmitBody{Subject: fx.id("b"), Key: fx.key("b").PublicKey(), Name: "b"}
	if diff := cmp.Diff(want, a); diff != "" || !ok {
		t.Error(diff)
	}
	r, ok := fx.revoke("a", "b", "c").Revoke()
	wantRevoke := RevokeBody{Subject: fx.id("b"), Reason: Removed, Keeps: []RecordHash{fx.admit("b", "c").Hash()}}
	if diff := cmp.Diff(wantRevoke, r); diff != "" || !ok {
		t.Error(diff)
	}
	d, ok := fx.must(fx.key("b").Describe(fx.mesh(), sampleDescription, noon)).Describe()
	if diff := cmp.Diff(sampleDescription, d); diff != "" || !ok {
		t.Error(diff)
	}
}

func TestRecord_Header(t *testing.T) {
	fx := newFixture(t)
	for _, r := range fx.samples() {
		if r.Mesh() != fx.mesh() || r.Issuer() != fx.id("a") || !r.At().Equal(noon) || r.Hash() == (RecordHash{}) {
			t.Errorf("%v is of mesh %s at %v", r, r.Mesh().Short(), r.At())
		}
		if !bytes.Equal(r.IssuerKey(), fx.key("a").PublicKey()) {
			t.Errorf("%v has the wrong issuer key", r)
		}
	}
}

// samples returns one record of each kind, signed by appliance a.
func (fx *fixture) samples() []Record {
	fx.tb.Helper()
	return []Record{
		fx.genesis, fx.admit("a", "b"), fx.revoke("a", "b", "c"),
		fx.must(fx.key("a").Describe(fx.mesh(), sampleDescription, noon)),
	}
}

func TestRecord_EncodingIsStable(t *testing.T) {
	for _, r := range newFixture(t).samples() {
		hop := r
		for range 10 {
			var err error
			if hop, err = ParseRecord(hop.Bytes()); err != nil {
				t.Fatal(err)
			}
		}
		if !hop.Equal(r) || hop.Hash() != r.Hash() {
			t.Errorf("%v changed", r)
		}
	}
}

func TestRecord_BytesReturnsCopy(t *testing.T) {
	r := newFixture(t).genesis
	r.Bytes()[0] ^= 0xff
	if _, err := ParseRecord(r.Bytes()); err != nil {
		t.Error(err)
	}
}

func TestRecord_ClampsTime(t *testing.T) {
	fx := newFixture(t)
	for _, c := range []struct{ at, want time.Time }{
		{time.Time{}, time.Unix(0, 0)},
		{time.Date(12026, 1, 1, 0, 0, 0, 0, time.UTC), time.UnixMilli(maxTime)},
	} {
		r := fx.must(fx.key("a").Describe(fx.mesh(), sampleDescription, c.at))
		if !r.At().Equal(c.want) {
			t.Errorf("%v became %v", c.at, r.At())
		}
	}
}

func TestAdmission_RequiresConsent(t *testing.T) {
	fx := newFixture(t)
	a, err := fx.key("a").Admit(fx.mesh(), fx.key("b").PublicKey(), "b", noon)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ParseRecord(a.Bytes()); err == nil || !strings.Contains(err.Error(), "no consent") {
		t.Errorf("parsed without consent: %v", err)
	}
	if _, err := fx.key("c").Consent(a); err == nil {
		t.Error("Consent accepted an admission for another appliance")
	}
	if _, err := a.With([64]byte{1}); !errors.Is(err, ErrSignature) {
		t.Errorf("forged consent: %v", err)
	}
	again, err := ParseAdmission(a.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	consent, err := fx.key("b").Consent(again)
	if err != nil {
		t.Fatal(err)
	}
	r, err := a.With(consent)
	if err != nil || r.Hash() != a.Hash() || a.Admit().Subject != fx.id("b") || a.Issuer() != fx.id("a") ||
		a.Mesh() != fx.mesh() {
		t.Errorf("%v of %s: %v", r, a.Admit().Subject.Short(), err)
	}
}

func TestParseAdmission_RejectsCompleteRecords(t *testing.T) {
	for _, r := range newFixture(t).samples() {
		if _, err := ParseAdmission(r.Bytes()); err == nil {
			t.Errorf("%v passed as admission", r)
		}
	}
}

func TestRevoke_SplitsLongKeepList(t *testing.T) {
	fx := newFixture(t)
	keeps := make([]RecordHash, 0, 60)
	for n := range byte(60) {
		keeps = append(keeps, sha256.Sum256([]byte{n % 55})) // includes duplicates
	}
	records, err := fx.key("a").Revoke(fx.mesh(), fx.id("b"), Compromised, keeps, time.UnixMilli(maxTime))
	if err != nil {
		t.Fatal(err)
	}
	got := map[RecordHash]bool{}
	for _, r := range records {
		b, _ := r.Revoke()
		for _, h := range b.Keeps {
			got[h] = true
		}
		if r.Size() > maxRecordSize || b.Subject != fx.id("b") || b.Reason != Compromised {
			t.Errorf("%v of %d bytes, %s", r, r.Size(), b.Reason)
		}
	}
	if len(records) != 3 || len(got) != 55 {
		t.Errorf("%d records keep %d", len(records), len(got))
	}
}

func TestIdentity_RefusesToSignInvalidRecords(t *testing.T) {
	fx := newFixture(t)
	bad := func(change func(*Description)) error {
		d := sampleDescription
		change(&d)
		_, err := fx.key("a").Describe(fx.mesh(), d, noon)
		return err
	}
	long := strings.Repeat("x", 200) + ".example:1"
	for what, err := range map[string]error{
		"name":       bad(func(d *Description) { d.Name = "NAS" }),
		"no port":    bad(func(d *Description) { d.Addresses = []string{"nas"} }),
		"port 0":     bad(func(d *Description) { d.Addresses = []string{"nas:0"} }),
		"port 65536": bad(func(d *Description) { d.Addresses = []string{"nas:65536"} }),
		"zone":       bad(func(d *Description) { d.Addresses = []string{"[fe80::1%eth0]:1"} }),
		"space":      bad(func(d *Description) { d.Addresses = []string{"a b:1"} }),
		"escape":     bad(func(d *Description) { d.Addresses = []string{"\x1b[2J:1"} }),
		"no host":    bad(func(d *Description) { d.Addresses = []string{":1"} }),
		"17":         bad(func(d *Description) { d.Addresses = strings.Fields(strings.Repeat("a:1 ", 17)) }),
		"256 bytes":  bad(func(d *Description) { d.Addresses = []string{strings.Repeat("x", 254) + ":1"} }),
		"1 KiB":      bad(func(d *Description) { d.Addresses = []string{long, long, long, long, long} }),
		"version":    bad(func(d *Description) { d.Version = "1\n2" }),
		"long":       bad(func(d *Description) { d.Version = strings.Repeat("1", 65) }),
		"protocols":  bad(func(d *Description) { d.ProtocolMin = 3 }),
		"zero mesh":  func() error { _, err := fx.key("a").Describe(MeshID{}, sampleDescription, noon); return err }(),
		"left":       func() error { _, err := fx.key("a").Revoke(fx.mesh(), fx.id("b"), Left, nil, noon); return err }(),
		"no reason":  func() error { _, err := fx.key("a").Revoke(fx.mesh(), fx.id("b"), 0, nil, noon); return err }(),
		"no subject": func() error { _, err := fx.key("a").Revoke(fx.mesh(), ID{}, Lost, nil, noon); return err }(),
		"founder":    func() error { _, err := fx.key("a").Genesis("", noon); return err }(),
		"itself": func() error {
			_, err := fx.key("a").Admit(fx.mesh(), fx.key("a").PublicKey(), "a", noon)
			return err
		}(),
		"short key": func() error {
			_, err := fx.key("a").Admit(fx.mesh(), make([]byte, 31), "b", noon)
			return err
		}(),
	} {
		if err == nil {
			t.Errorf("%s: signed an invalid record", what)
		}
	}
}

func TestDigest_TextRoundTrip(t *testing.T) {
	fx := newFixture(t)
	m, err := ParseMeshID(strings.ToLower(fx.mesh().String()))
	if err != nil || m != fx.mesh() {
		t.Error(m, err)
	}
	h, err := ParseRecordHash(fx.genesis.Hash().String())
	if err != nil || h != fx.genesis.Hash() {
		t.Error(h, err)
	}
	if _, err := ParseMeshID(strings.Repeat("Z", 52)); err == nil {
		t.Error("accepted a text of 260 bits")
	}
	if _, err := ParseRecordHash("7QK4D2M"); err == nil {
		t.Error("accepted a short text")
	}
}
