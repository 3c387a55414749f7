package certs

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestRecordSet_AdoptsMeshFromGenesis(t *testing.T) {
	fx := newFixture(t)
	s := NewRecordSet(MeshID{})
	var other *MeshError
	if _, err := s.Add(fx.admit("a", "b")); !errors.As(err, &other) || !other.Want.IsZero() {
		t.Errorf("accepted a record without a mesh: %v", err)
	}
	added, err := s.Add(fx.admit("a", "b"), fx.genesis)
	if err != nil || len(added) != 2 || added[0].Kind() != Genesis || s.Mesh() != fx.mesh() || s.Founder() != fx.id("a") {
		t.Errorf("added %v: %v", added, err)
	}
}

func TestRecordSet_RejectsOtherMesh(t *testing.T) {
	fx, x := newFixture(t), newFixture(t)
	s := fx.set()
	added, err := s.Add(x.genesis, x.admit("a", "c"), fx.admit("a", "b"))
	var other *MeshError
	if !errors.As(err, &other) || other.Got != x.mesh() || other.Want != fx.mesh() {
		t.Errorf("error %v", err)
	}
	if len(added) != 1 || s.Len() != 2 {
		t.Errorf("added %v", added)
	}
}

func TestRecordSet_Deduplicates(t *testing.T) {
	fx := newFixture(t)
	s := fx.set(fx.admit("a", "b"))
	added, err := s.AddBytes(fx.admit("a", "b").Bytes(), fx.genesis.Bytes(), fx.describe("b", 1, "b").Bytes())
	if err != nil || len(added) != 1 || s.Len() != 3 {
		t.Errorf("added %v: %v", added, err)
	}
	size := 0
	for _, r := range s.All() {
		size += r.Size()
	}
	if s.Size() != size {
		t.Errorf("size %d, want %d", s.Size(), size)
	}
}

func TestRecordSet_AddBytesSkipsInvalid(t *testing.T) {
	fx := newFixture(t)
	s := fx.set()
	added, err := s.AddBytes([]byte("junk"), fx.admit("a", "b").Bytes())
	if err == nil || len(added) != 1 {
		t.Errorf("added %v: %v", added, err)
	}
}

func TestRecordSet_KeepsLatestDescription(t *testing.T) {
	fx := newFixture(t)
	one, two := fx.describe("a", 5, "one"), fx.describe("a", 5, "two")
	if one.Hash().Compare(two.Hash()) > 0 {
		one, two = two, one
	}
	three := fx.describe("a", 6, "three")
	for _, order := range [][]Record{{one, two, three}, {three, two, one}, {two, three, one}} {
		s := fx.set()
		for _, r := range order {
			if _, err := s.Add(r); err != nil {
				t.Fatal(err)
			}
		}
		if !s.Has(three.Hash()) || s.Len() != 2 || s.Size() != fx.genesis.Size()+three.Size() {
			t.Errorf("%d records of %d bytes", s.Len(), s.Size())
		}
	}
	s := fx.set(one)
	if added, _ := s.Add(two); len(added) != 1 || s.Has(one.Hash()) {
		t.Error("with equal Seq, the smaller hash was not replaced")
	}
	if added, _ := s.Add(one); len(added) != 0 {
		t.Error("with equal Seq, the smaller hash replaced the larger")
	}
}

func TestRecordSet_BuffersUnknownIssuer(t *testing.T) {
	fx := newFixture(t)
	s := fx.set()
	digest := s.Digest()
	if added, err := s.Add(fx.parseHistory("b+c c-d c+d")...); err != nil || len(added) != 0 {
		t.Fatalf("added %v: %v", added, err)
	}
	if s.Digest() != digest || s.Len() != 1 || s.Has(fx.admit("b", "c").Hash()) || s.Knows(fx.id("c")) {
		t.Error("records from an unknown issuer are visible")
	}
	added, err := s.Add(fx.admit("a", "b"))
	if err != nil || len(added) != 4 || !s.Knows(fx.id("d")) {
		t.Errorf("added %v: %v", added, err)
	}
	if len(s.waiting) != 0 {
		t.Errorf("%d records are still waiting", len(s.waiting))
	}
}

func TestRecordSet_BufferEvictsOldest(t *testing.T) {
	fx := newFixture(t)
	s := fx.set()
	for n := range 600 {
		if _, err := s.Add(fx.fake("x", Admit, n, 1000)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Add(fx.admit("b", "c")); err != nil {
		t.Fatal(err)
	}
	size := 0
	for _, r := range s.waiting {
		size += r.Size()
	}
	if size > maxWaitingBytes || size < maxWaitingBytes/2 {
		t.Errorf("%d bytes wait", size)
	}
	if added, _ := s.Add(fx.admit("a", "b")); len(added) != 2 {
		t.Errorf("added %v: the newest record was evicted", added)
	}
}

// fake returns an unsigned record that only takes up space.
func (fx *fixture) fake(issuer string, kind RecordKind, n, size int) Record {
	r := Record{
		raw:  make([]byte, size),
		hash: sha256.Sum256(binary.AppendUvarint([]byte(issuer), uint64(n))),
		head: header{Kind: kind, Mesh: fx.mesh()}, id: fx.id(issuer),
	}
	if kind == Revoke {
		r.body = RevokeBody{Subject: ID(r.hash), Reason: Lost}
	}
	return r
}

// flood adds fake records until one is rejected and returns the number accepted.
func (fx *fixture) flood(s *RecordSet, issuer string, kind RecordKind, size int) (int, *IntakeError) {
	fx.tb.Helper()
	for n := range 2 * maxIssuerRecords {
		var full *IntakeError
		if _, err := s.Add(fx.fake(issuer, kind, n, size)); errors.As(err, &full) {
			return n, full
		}
	}
	return 2 * maxIssuerRecords, nil
}

func TestRecordSet_IssuerLimits(t *testing.T) {
	fx := newFixture(t)
	for _, c := range []struct {
		size, want int
		limit      string
	}{{10, maxIssuerRecords - 1, "records"}, {1000, maxIssuerBytes / 1000, "bytes"}} {
		s := fx.set(fx.admit("a", "b"), fx.describe("b", 1, "b"))
		n, err := fx.flood(s, "b", 100, c.size)
		if err == nil || err.Issuer != fx.id("b") || !strings.HasPrefix(err.Limit, c.limit) || n > c.want || n < c.want-1 {
			t.Errorf("%d of %d bytes: %v", n, c.size, err)
		}
		if added, err := s.Add(fx.admit("a", "c"), fx.revoke("a", "b")); len(added) != 2 {
			t.Errorf("another issuer's records were refused: %v", err)
		}
		if added, err := s.Add(fx.describe("b", 2, "b")); c.limit == "records" && len(added) != 1 {
			t.Errorf("a newer description was refused: %v", err)
		}
	}
}

func TestRecordSet_RevocationReserve(t *testing.T) {
	fx := newFixture(t)
	s := fx.set(fx.parseHistory("a+b a+c a+d a+e")...)
	for _, issuer := range []string{"b", "c", "d"} {
		if n, err := fx.flood(s, issuer, 100, 1000); err == nil {
			t.Fatalf("%s added %d records without reaching a limit", issuer, n)
		}
	}
	_, full := fx.flood(s, "e", 100, 1000)
	if full == nil || full.Limit != "bytes in all" {
		t.Fatalf("not full: %v", full)
	}
	if added, err := s.Add(fx.revoke("a", "b")); len(added) != 1 {
		t.Errorf("a revocation was refused: %v", err)
	}
	if n, err := fx.flood(s, "e", Revoke, 1000); n != maxIssuerReserve/1000 || err == nil {
		t.Errorf("one issuer has %d in the reserve: %v", n, err)
	}
	if s.Size() > maxSetBytes {
		t.Errorf("%d bytes", s.Size())
	}
}

func TestRecordSet_MissingAndWithout(t *testing.T) {
	fx := newFixture(t)
	mine, theirs := fx.set(fx.parseHistory("a+b a+c")...), fx.set(fx.parseHistory("a+b a+d")...)
	if got := mine.Missing(theirs.Hashes()); !slices.Equal(got, []RecordHash{fx.admit("a", "d").Hash()}) {
		t.Errorf("missing %v", got)
	}
	if got := mine.Without(theirs.Hashes()); len(got) != 1 || !got[0].Equal(fx.admit("a", "c")) {
		t.Errorf("without %v", got)
	}
}

func TestRecordSet_AllInDependencyOrder(t *testing.T) {
	fx := newFixture(t)
	s := fx.set(append(fx.parseHistory("a+b b+c c+d d+e e-a b+a"), fx.describe("e", 1, "e"), fx.describe("a", 1, "a"))...)
	again := NewRecordSet(MeshID{})
	for _, r := range s.All() {
		if added, err := again.Add(r); err != nil || len(added) != 1 {
			t.Errorf("%v came too early: %v", r, err)
		}
	}
	if again.Digest() != s.Digest() || !slices.Equal(again.Hashes(), s.Hashes()) || len(s.All()) != s.Len() {
		t.Error("the rebuilt set differs from the original")
	}
}

func TestRecordSet_CloneIsIndependent(t *testing.T) {
	fx := newFixture(t)
	s := fx.set(fx.describe("a", 1, "one"))
	digest, size := s.Digest(), s.Size()
	c := s.Clone()
	if _, err := c.Add(fx.admit("a", "b"), fx.describe("a", 2, "two"), fx.admit("x", "y")); err != nil {
		t.Fatal(err)
	}
	if s.Digest() != digest || s.Size() != size || s.Knows(fx.id("b")) || len(s.waiting) != 0 {
		t.Error("the original changed")
	}
	if c.Digest() == digest {
		t.Error("different sets have the same digest")
	}
}
