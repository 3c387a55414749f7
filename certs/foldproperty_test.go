package certs

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var applianceNames = []string{"a", "b", "c", "d", "e", "f"}

// pool returns the records that random sets are drawn from: every possible admission,
// and four variants of every revocation with different Keeps lists.
func (fx *fixture) pool() []Record {
	fx.tb.Helper()
	pool := []Record{fx.genesis}
	for i, issuer := range applianceNames {
		pool = append(pool, fx.describe(issuer, 1, "one"), fx.describe(issuer, 2, "two"))
		for j, subject := range applianceNames {
			if i != j {
				pool = append(pool, fx.admit(issuer, subject))
			}
			for keeps := range 4 {
				pool = append(pool, fx.revoke(issuer, subject, keepSome(subject, keeps, i+j)...))
			}
		}
	}
	return pool
}

// keepSome returns none, all or some of the appliances that subject could have admitted.
func keepSome(subject string, which, salt int) []string {
	var some []string
	for k, kept := range applianceNames {
		if kept != subject && (which == 1 || which > 1 && (k+salt)%which == 0) {
			some = append(some, kept)
		}
	}
	return some
}

func drawRecords(t *rapid.T, fx *fixture, pool []Record) []Record {
	admits := rapid.SliceOfN(rapid.SampledFrom(pool), 0, 40).Draw(t, "records")
	return append(admits, fx.genesis)
}

// drawRulings draws local overrides for some appliances and revocations.
func drawRulings(t *rapid.T, fx *fixture, records []Record) Rulings {
	rulings := Rulings{}
	for _, p := range applianceNames {
		if rapid.IntRange(0, 11).Draw(t, p) == 0 {
			rulings[fx.id(p)] = Kept
		}
	}
	for _, r := range records {
		if n := Ruling(rapid.IntRange(0, 11).Draw(t, "about "+r.String())); n >= Held && n <= Vouched &&
			r.Kind() == Revoke {
			rulings[r.Hash()] = n
		}
	}
	return rulings
}

func (fx *fixture) union(t *rapid.T, records []Record) *RecordSet {
	s := NewRecordSet(fx.mesh())
	if _, err := s.Add(records...); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestFold_IgnoresOrderBatchingAndDuplicates(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t, fx, pool)
		d := drawRulings(t, fx, records)
		want := fx.union(t, records)
		got := NewRecordSet(fx.mesh())
		for rest := rapid.Permutation(append(records, records...)).Draw(t, "order"); len(rest) > 0; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "group")
			if _, err := got.Add(rest[:n]...); err != nil {
				t.Fatal(err)
			}
			rest = rest[n:]
		}
		if got.Digest() != want.Digest() || !slices.Equal(got.Hashes(), want.Hashes()) {
			t.Fatal("the sets differ")
		}
		if diff := cmp.Diff(Fold(want, d), Fold(got, d)); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestFold_MatchesReference(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t, fx, pool)
		d := drawRulings(t, fx, records)
		got := slices.Collect(maps.Keys(Fold(fx.union(t, records), d).Members))
		want := slices.Collect(maps.Keys(referenceFold(fx, records, d)))
		if fx.sortedNames(got) != fx.sortedNames(want) {
			t.Fatalf("members %q, want %q", fx.sortedNames(got), fx.sortedNames(want))
		}
	})
}

// referenceFold is a naive implementation of Fold. It applies each rule to all records
// repeatedly until the result is stable.
func referenceFold(fx *fixture, records []Record, d Rulings) map[ID]bool {
	ever, out, reached := map[ID]bool{fx.id("a"): true}, map[ID]bool{}, map[ID]bool{fx.id("a"): true}
	for range records {
		for _, r := range records {
			if b, ok := r.Admit(); ok && ever[r.Issuer()] {
				ever[b.Subject] = true
			}
		}
	}
	counts := func(r Record) (RevokeBody, bool) {
		b, ok := r.Revoke()
		return b, ok && ever[r.Issuer()] && d[r.Hash()] != Held
	}
	byOther := map[ID]bool{}
	for _, r := range records {
		if b, ok := counts(r); ok {
			out[b.Subject] = d[b.Subject] != Kept
			byOther[b.Subject] = byOther[b.Subject] || r.Issuer() != b.Subject
		}
	}
	for id := range ever {
		reached[id] = reached[id] || d[id] == Kept
	}
	kept := func(admission, issuer Record) bool {
		b, ok := counts(issuer)
		if !ok || b.Subject != admission.Issuer() || !slices.Contains(b.Keeps, admission.Hash()) {
			return false
		}
		if issuer.Issuer() == b.Subject {
			return reached[b.Subject] && !byOther[b.Subject]
		}
		return reached[issuer.Issuer()] || d[issuer.Hash()] == Approved || d[issuer.Hash()] == Vouched
	}
	for range records {
		for _, r := range records {
			b, ok := r.Admit()
			good := !out[r.Issuer()] || slices.ContainsFunc(records, func(k Record) bool { return kept(r, k) })
			if ok && reached[r.Issuer()] && good {
				reached[b.Subject] = true
			}
		}
	}
	maps.DeleteFunc(reached, func(id ID, in bool) bool { return !in || out[id] })
	return reached
}

func TestFold_RevocationIsPermanent(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t, fx, pool)
		d := drawRulings(t, fx, records)
		s := fx.union(t, records)
		before := revoked(Fold(s, d))
		if _, err := s.Add(drawRecords(t, fx, pool)...); err != nil {
			t.Fatal(err)
		}
		after := Fold(s, d)
		for id := range before {
			if _, still := after.Removed[id]; !still || after.Has(id) && !after.Removed[id].Kept {
				t.Fatalf("%s is no longer revoked", fx.sortedNames([]ID{id}))
			}
		}
	})
}

// revoked returns the keys that were revoked directly, not removed with their sponsor.
func revoked(m Membership) map[ID]Removal {
	out := maps.Clone(m.Removed)
	maps.DeleteFunc(out, func(_ ID, r Removal) bool { return r.Fallen })
	return out
}

func TestFold_MembersWereAdmitted(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t, fx, pool)
		s := fx.union(t, records)
		m := Fold(s, drawRulings(t, fx, records))
		for id := range m.Members {
			if !m.Ever[id] || !s.Knows(id) || m.Members[id].ID != id || IDOf(m.Members[id].Key) != id {
				t.Fatalf("%s is a member: %+v", fx.sortedNames([]ID{id}), m.Members[id])
			}
		}
		for id := range m.Ever {
			if _, removed := m.Removed[id]; !removed && !m.Has(id) {
				t.Fatalf("%s is neither member nor removed", fx.sortedNames([]ID{id}))
			}
		}
	})
}

func TestFold_KeyCannotPreserveItself(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t, fx, pool)
		with := Fold(fx.union(t, records), Rulings{})
		for _, r := range records {
			if r.Kind() != Revoke || with.Has(r.Issuer()) {
				continue
			}
			// A non-member cannot become a member through its own Keeps lists.
			own := slices.DeleteFunc(slices.Clone(pool), func(o Record) bool {
				return o.Kind() != Revoke || o.Issuer() != r.Issuer()
			})
			more := Fold(fx.union(t, append(slices.Clone(records), own...)), Rulings{})
			if more.Has(r.Issuer()) {
				t.Fatalf("%s made itself a member", fx.sortedNames([]ID{r.Issuer()}))
			}
		}
	})
}

func TestBrake_OnlyNewUnapprovedRevocations(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		records, batch := drawRecords(t, fx, pool), drawRecords(t, fx, pool)
		d := drawRulings(t, fx, append(slices.Clone(records), batch...))
		before := fx.union(t, records)
		digest := before.Digest()
		v := Brake(before, batch, d)
		for h := range v {
			r, ok := fx.union(t, append(slices.Clone(records), batch...)).Get(h)
			if !ok || r.Kind() != Revoke || before.Has(h) || d[h] == Approved {
				t.Fatalf("unexpected override for %v", r)
			}
		}
		if before.Digest() != digest {
			t.Fatal("the set changed")
		}
		if diff := cmp.Diff(v, Brake(before, rapid.Permutation(batch).Draw(t, "order"), d)); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestBrake_LimitHoldsAcrossBatches(t *testing.T) {
	fx := newFixture(t)
	pool := fx.pool()
	rapid.Check(t, func(t *rapid.T) {
		admits := slices.DeleteFunc(drawRecords(t, fx, pool), func(r Record) bool { return r.Kind() == Revoke })
		s, d := fx.union(t, admits), Rulings{}
		members := len(Fold(s, d).Members)
		issuer := fx.id(rapid.SampledFrom(applianceNames).Draw(t, "issuer"))
		own := slices.DeleteFunc(slices.Clone(pool),
			func(r Record) bool { return r.Kind() != Revoke || r.Issuer() != issuer })
		for range rapid.IntRange(1, 8).Draw(t, "batches") {
			batch := rapid.SliceOfN(rapid.SampledFrom(own), 1, 3).Draw(t, "batch")
			d = d.With(Brake(s, batch, d))
			if _, err := s.Add(batch...); err != nil {
				t.Fatal(err)
			}
		}
		left := Fold(s, d)
		leaves := left.Ever[issuer] && !left.Has(issuer)
		if !leaves && 2*len(left.Members) < members {
			t.Fatalf("%d of %d members are left", len(left.Members), members)
		}
	})
}
