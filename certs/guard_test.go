package certs

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// guardCase describes existing records and a batch for Brake to evaluate.
type guardCase struct {
	name      string
	before    string // in the notation of foldCase
	decisions string
	batch     string
	held      string // expected held revocations, such as "c-b"
	after     string // expected members after the batch
}

var guardCases = []guardCase{
	{
		name: "one of three", before: "a+b a+c", batch: "b-c", after: "a b",
	},
	{
		name: "one of two is not more than half", before: "a+b", batch: "b-a:b", after: "b",
	},
	{
		name: "two of three at once", before: "a+b a+c", batch: "b-a:b b-c",
		held: "b-a b-c", after: "a b c",
	},
	{
		name: "two of three in separate batches", before: "a+b a+c b-c", batch: "b-a:b",
		held: "b-a", after: "a b",
	},
	{
		name: "approved revocations do not count", before: "a+b a+c b-c", decisions: "approve b-c", batch: "b-a:b",
		after: "b",
	},
	{
		name: "approved batch is not held", before: "a+b a+c", decisions: "approve b-a approve b-c", batch: "b-a:b b-c",
		after: "b",
	},
	{
		name: "approved revocation is not held with the rest", before: "a+b a+c a+d", decisions: "approve b-c",
		batch: "b-c b-a:b b-d",
		held:  "b-a b-d", after: "a b d",
	},
	{
		name:   "admission cycle counts as its removed sponsor",
		before: "a+b a+c a+d a+m b-m", batch: "m+x x+y y+x y+z z+y x-b y-c z-d",
		held: "x-b y-c z-d", after: "a b c d",
	},
	{
		name: "held revocations still count", before: "a+b a+c a+d b-c b-d b-a:b",
		decisions: "hold b-c hold b-d hold b-a", batch: "b-e a+e",
		held: "b-e", after: "a b c d e",
	},
	{
		name: "kept member does not count", before: "a+b a+c a+d b-c", decisions: "keep c", batch: "b-d", after: "a b c",
	},
	{
		name: "removing the founder and preserving its admissions", before: "a+b a+c a+d", batch: "b-a:b,c,d",
		after: "b c d",
	},
	{
		name: "removing the founder drops its admissions", before: "a+b a+c a+d", batch: "b-a",
		held: "b-a", after: "a b c d",
	},
	{
		name: "indirectly removed members count", before: "a+b b+c b+d b+e", batch: "a-b",
		held: "a-b", after: "a b c d e",
	},
	{
		name: "preserved admissions do not count", before: "a+b b+c b+d b+e", batch: "a-b:c,d,e", after: "a c d e",
	},
	{
		name: "overlapping issuers are both held", before: "a+b a+c a+d a+e", batch: "b-c b-d b-e b-a:b c-b c-d c-e c-a:c",
		held: "b-a b-c b-d b-e c-a c-b c-d c-e", after: "a b c d e",
	},
	{
		name: "other issuer in the batch is unaffected", before: "a+b a+m a+c a+d", batch: "m-a m-c m-d b-m",
		held: "m-a m-c m-d", after: "a b c d",
	},
	{
		name:   "keys count as their removed sponsor",
		before: "a+b a+c a+d a+m b-m", batch: "m+x m+y m+z x-b y-c z-d",
		held: "x-b y-c z-d", after: "a b c d",
	},
	{
		name:   "keys count as the removed founder",
		before: "a+b a+c a+d b-a:b,c,d", decisions: "vouch b-a", batch: "a+x a+y a+z x-b y-c z-d",
		held: "x-b y-c z-d", after: "b c d",
	},
	{
		name:   "sponsor is removed in the same batch",
		before: "a+b a+c a+d a+m", batch: "m+x m+y m+z x-b y-c z-d b-m",
		held: "x-b y-c z-d", after: "a b c d",
	},
	{
		name:   "dependants do not inflate the total",
		before: "a+b a+c a+d a+m m+x m+y m+z", batch: "m-a:b,c,d,m m-b m-c",
		held: "m-a m-b m-c", after: "a b c d m x y z",
	},
	{
		name:   "dependants cannot revoke for their sponsor",
		before: "a+b a+c a+d a+m m+x m+y m+z", batch: "x-a:b,c,d,m y-b z-c",
		held: "x-a y-b z-c", after: "a b c d m x y z",
	},
	{
		name: "leaving is not held", before: "a+b", batch: "b-b", after: "a",
	},
	{
		name: "last member leaves", before: "", batch: "a-a", after: "",
	},
	{
		name: "leaving must not remove the majority", before: "a+b a+c", batch: "a-a",
		held: "a-a", after: "a b c",
	},
	{
		name: "independent issuers count separately", before: "a+b a+c a+d", batch: "a-b c-d", after: "a c",
	},
	{
		name: "later of two mutual revocations", before: "a+b a+c a-b", batch: "b-a:b,c",
		held: "b-a", after: "a c",
	},
	{
		name: "unknown issuers are ignored", before: "a+b a+c", batch: "x-a x-b x-c", after: "a b c",
	},
}

func TestBrake_HoldsMassRevocations(t *testing.T) {
	for _, tc := range guardCases {
		t.Run(tc.name, func(t *testing.T) {
			fx := newFixture(t)
			d := fx.parseRulings(tc.decisions, tc.before+" "+tc.batch)
			before, batch := fx.set(fx.parseHistory(tc.before)...), fx.parseHistory(tc.batch)
			overrides := Brake(before, batch, d)
			if got := fx.withRuling(overrides, Held, tc.batch); got != tc.held {
				t.Errorf("held %q, want %q", got, tc.held)
			}
			d = d.With(overrides)
			after := Fold(fx.set(fx.parseHistory(tc.before+" "+tc.batch)...), d)
			if got := fx.sortedNames(slices.Collect(maps.Keys(after.Members))); got != tc.after {
				t.Errorf("members %q, want %q", got, tc.after)
			}
		})
	}
}

// withRuling returns the sorted words of history whose records have the given override.
func (fx *fixture) withRuling(rulings Rulings, ruling Ruling, history string) string {
	fx.tb.Helper()
	var words []string
	for word := range strings.FieldsSeq(history) {
		if rulings[fx.parseHistory(word)[0].Hash()] == ruling {
			bare, _, _ := strings.Cut(word, ":")
			words = append(words, bare)
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestBrake_ApprovalReleasesHold(t *testing.T) {
	fx := newFixture(t)
	before, batch := fx.set(fx.parseHistory("a+b b+c b+d")...), fx.parseHistory("a-b")
	d := Rulings{}
	held := d.With(Brake(before, batch, d))
	after := fx.set(fx.parseHistory("a+b b+c b+d a-b")...)
	if n := len(Fold(after, held).Members); n != 4 {
		t.Errorf("%d members while held", n)
	}
	if n := len(Fold(after, held.With(Rulings{batch[0].Hash(): Approved})).Members); n != 1 {
		t.Errorf("%d members once approved", n)
	}
	if len(d) != 0 || held[batch[0].Hash()] != Held {
		t.Error("With modified its receiver")
	}
}

func TestBrake_EmptySet(t *testing.T) {
	fx := newFixture(t)
	if overrides := Brake(NewRecordSet(fx.mesh()), append(fx.parseHistory("a+b a+c b-a b-c"), fx.genesis),
		nil); len(overrides) != 0 {
		t.Errorf("unexpected overrides: %+v", overrides)
	}
}

func TestBrake_HeldRevocationPreservesNoMember(t *testing.T) {
	fx := newFixture(t)
	held, next := fx.revoke("b", "a", "c"), fx.revoke("b", "a", "b")
	before := fx.set(append(fx.parseHistory("a+b a+c"), held)...)
	if got := Brake(before, []Record{next}, Rulings{held.Hash(): Held}); got[next.Hash()] != Held {
		t.Error("a revocation that removes two of three members is not held")
	}
}
