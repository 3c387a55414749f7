package certs

import (
	"strconv"
	"testing"
)

// largeMesh builds a mesh of 1000 appliances admitted by ten sponsors. Each admitted
// appliance has a description, and one in twenty is revoked.
func largeMesh(b *testing.B) (*fixture, *RecordSet) {
	b.Helper()
	fx := newFixture(b)
	var records []Record
	for n := range 999 {
		name, sponsor := "m"+strconv.Itoa(n), "a"
		if n >= 10 {
			sponsor = "m" + strconv.Itoa(n%10)
		}
		records = append(records, fx.admit(sponsor, name), fx.describe(name, 1, name))
		if n%20 == 19 {
			records = append(records, fx.revoke("a", name))
		}
	}
	return fx, fx.set(records...)
}

func BenchmarkFold(b *testing.B) {
	_, s := largeMesh(b)
	for b.Loop() {
		Fold(s, nil)
	}
	b.ReportMetric(float64(s.Size()), "set-bytes")
}

func BenchmarkBrake(b *testing.B) {
	fx, s := largeMesh(b)
	batch := fx.parseHistory("a-m1 m2-m3")
	for b.Loop() {
		Brake(s, batch, nil)
	}
}

func BenchmarkDigest(b *testing.B) {
	_, s := largeMesh(b)
	for b.Loop() {
		s.Digest()
	}
}

func BenchmarkParseRecord(b *testing.B) {
	fx := newFixture(b)
	raw := fx.admit("a", "b").Bytes()
	for b.Loop() {
		if _, err := ParseRecord(raw); err != nil {
			b.Fatal(err)
		}
	}
}
