package certs

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// foldCase describes records, local overrides and the expected members.
type foldCase struct {
	name      string
	history   string // "a+b": a admits b; "a-b": a revokes b; "a-b:c,d": also preserves b's admissions of c and d
	decisions string // "keep b", "hold a-b", "approve a-b", "vouch a-b"
	want      string
}

var foldCases = []foldCase{
	{name: "founder only", want: "a"},
	{name: "chain of admissions", history: "a+b b+c c+d", want: "a b c d"},
	{name: "admission by an unknown key", history: "a+b x+c", want: "a b"},
	{name: "unknown keys admit each other", history: "x+y y+x", want: "a"},
	{name: "revocation", history: "a+b a+c a-b", want: "a c"},
	{name: "revocation by an unknown key", history: "a+b x-b", want: "a b"},
	{name: "revoked key cannot be readmitted", history: "a+b a+c a-b c+b", want: "a c"},
	{name: "revocation removes dependants", history: "a+b b+c c+d a-b", want: "a"},
	{name: "preserved admission", history: "a+b b+c c+d a-b:c", want: "a c d"},
	{name: "second sponsor", history: "a+b b+c c+d a-b a+c", want: "a c d"},
	{name: "keep lists are combined", history: "a+b b+c b+d b+e a-b:c a-b:d", want: "a c d"},
	{name: "only listed admissions are preserved", history: "a+b b+c b+m a-b:c", want: "a c"},
	{name: "mutual revocation removes both", history: "a+b a+c a+d b-c c-b", want: "a d"},
	{name: "revocation by a revoked key", history: "a+b a+c a-b b-c", want: "a"},
	{name: "leaving preserves listed admissions", history: "a+b b+c b+d b-b:c", want: "a c"},
	{name: "founder leaves", history: "a+b a+c a-a:b,c", want: "b c"},
	{name: "revocation voids the leaver's keep list", history: "a+b b+c b-b:c a-b", want: "a"},
	{name: "member preserves a leaver's admission", history: "a+b b+c b-b a-b:c", want: "a c"},
	{name: "dependant cannot preserve itself", history: "a+b b+m a-b m-b:m", want: "a"},
	{name: "dependants cannot preserve each other", history: "a+b b+m b+n a-b m-b:n n-b:m", want: "a"},
	{name: "second revoker preserves an admission", history: "a+b b+c a+d a-b d-b:c", want: "a c d"},
	{name: "founder revoked by a dependant", history: "a+b a+c b-a:b,c", want: ""},
	{name: "founder revoked, vouched", history: "a+b a+c b-a:b,c", decisions: "vouch b-a", want: "b c"},
	{name: "founder revoked, approved", history: "a+b a+c b-a:b,c", decisions: "approve b-a", want: "b c"},
	{
		name: "stolen founder key cannot restore access", history: "a+b a+c a+m b-a:b,c m-a:m", decisions: "vouch b-a",
		want: "b c",
	},
	{name: "held revocation is ignored", history: "a+b a+c b-c", decisions: "hold b-c", want: "a b c"},
	{name: "held keep list is ignored", history: "a+b a+c b+d c-b a-b:d", decisions: "hold a-b", want: "a c"},
	{name: "approval replaces a hold", history: "a+b a+c b-c", decisions: "hold b-c approve b-c", want: "a b"},
	{name: "override keeps a revoked key", history: "a+b b+c a-b", decisions: "keep b", want: "a b c"},
	{name: "override keeps a dependant", history: "a+b b+c c+d a-b", decisions: "keep c", want: "a c d"},
	{name: "override cannot add an unknown key", history: "a+b", decisions: "keep x", want: "a b"},
}

func TestFold_Rules(t *testing.T) {
	for _, s := range foldCases {
		t.Run(s.name, func(t *testing.T) {
			fx := newFixture(t)
			d := fx.parseRulings(s.decisions, s.history)
			m := Fold(fx.set(fx.parseHistory(s.history)...), d)
			if got := fx.sortedNames(slices.Collect(maps.Keys(m.Members))); got != s.want {
				t.Errorf("members %q, want %q", got, s.want)
			}
		})
	}
}

// parseHistory returns the records for a history in the notation of foldCase.
func (fx *fixture) parseHistory(history string) []Record {
	fx.tb.Helper()
	var records []Record
	for word := range strings.FieldsSeq(history) {
		if issuer, subject, ok := strings.Cut(word, "+"); ok {
			records = append(records, fx.admit(issuer, subject))
			continue
		}
		issuer, rest, _ := strings.Cut(word, "-")
		subject, list, some := strings.Cut(rest, ":")
		var keeps []string
		if some {
			keeps = strings.Split(list, ",")
		}
		records = append(records, fx.revoke(issuer, subject, keeps...))
	}
	return records
}

// parseRulings parses local overrides for appliances and for the revocations in history.
func (fx *fixture) parseRulings(decisions, history string) Rulings {
	fx.tb.Helper()
	rulings := Rulings{}
	words := strings.Fields(decisions)
	for i := 0; i+1 < len(words); i += 2 {
		verb, object := words[i], words[i+1]
		if verb == "keep" {
			rulings[fx.id(object)] = Kept
			continue
		}
		byVerb := map[string]Ruling{"hold": Held, "approve": Approved, "vouch": Vouched}
		rulings[fx.revocation(object, history)] = byVerb[verb]
	}
	return rulings
}

// revocation returns the hash of a revocation in history, given as "a-b".
func (fx *fixture) revocation(which, history string) RecordHash {
	fx.tb.Helper()
	for word := range strings.FieldsSeq(history) {
		if bare, _, _ := strings.Cut(word, ":"); bare == which {
			return fx.parseHistory(word)[0].Hash()
		}
	}
	fx.tb.Fatalf("no %s in %q", which, history)
	return RecordHash{}
}

// sortedNames returns the names of ids, sorted and separated by spaces.
func (fx *fixture) sortedNames(ids []ID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = fx.names[id]
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestFold_UsesLatestDescription(t *testing.T) {
	fx := newFixture(t)
	s := fx.set(fx.admit("a", "b"), fx.describe("b", 2, "new"), fx.describe("b", 1, "old"),
		fx.describe("a", 9, "kept"), fx.revoke("b", "a", "b"))
	m := Fold(s, Rulings{fx.id("a"): Kept})
	if got := m.Members[fx.id("b")]; got.Name != "new" || !got.HasDescription || got.Description.Seq != 2 ||
		got.AdmittedBy != fx.id("a") {
		t.Errorf("b is %+v", got)
	}
	if got := m.Members[fx.id("a")]; got.Name != "kept" || !got.AdmittedBy.IsZero() || !got.Admitted.Equal(noon) {
		t.Errorf("a is %+v", got)
	}
	want := Removal{Name: "kept", By: []ID{fx.id("b")}, Reason: Removed, At: noon, Kept: true}
	if diff := cmp.Diff(want, m.Removed[fx.id("a")]); diff != "" {
		t.Error(diff)
	}
}

func TestFold_RemovalDetails(t *testing.T) {
	fx := newFixture(t)
	later, err := fx.key("c").Revoke(fx.mesh(), fx.id("b"), Lost, nil, noon.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	s := fx.set(append(later, fx.parseHistory("a+b a+c b+d a-b a+e")...)...)
	m := Fold(s, nil)
	want := map[ID]Removal{
		fx.id("b"): {Name: "b", By: []ID{fx.id("a"), fx.id("c")}, Reason: Removed, At: noon},
		fx.id("d"): {Name: "d", By: []ID{fx.id("b")}, Fallen: true},
	}
	if diff := cmp.Diff(want, m.Removed); diff != "" {
		t.Error(diff)
	}
	if len(m.Ever) != 5 || m.Founder != fx.id("a") || m.Mesh != fx.mesh() {
		t.Errorf("ever %d, founder %s, mesh %s", len(m.Ever), m.Founder.Short(), m.Mesh.Short())
	}
}

func TestAdmitted_FiltersByIssuer(t *testing.T) {
	fx := newFixture(t)
	s := fx.set(fx.parseHistory("a+b b+c b+d a-b")...)
	got := map[RecordHash]bool{}
	for _, r := range Admitted(s, fx.id("b")) {
		got[r.Hash()] = true
	}
	want := map[RecordHash]bool{fx.admit("b", "c").Hash(): true, fx.admit("b", "d").Hash(): true}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
