package plan

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestNext runs testdata/next.txt. Each case is a title followed by "situation => decision".
// Snapshots are letters in the order taken. The suffix ! means modified, w writable, and ~ taken of
// a subvolume that the share replaced. changed=b means that the share changed after snapshot b.
func TestNext(t *testing.T) {
	text, err := os.ReadFile("testdata/next.txt")
	if err != nil {
		t.Fatal(err)
	}
	name := ""
	for line := range strings.Lines(string(text)) {
		given, want, isCase := strings.Cut(strings.TrimSpace(line), " => ")
		if !isCase {
			name = strings.TrimPrefix(strings.TrimSpace(line), "# ")
			continue
		}
		t.Run(name, func(t *testing.T) {
			d := Next(situation(given))
			got := strings.TrimSpace(string(d.Action) + " " + letter(d.Snapshot) + " " + letter(d.Parent))
			if got = strings.Join(strings.Fields(got), " "); got != want {
				t.Errorf("%s\n got %s (%s)\nwant %s", given, got, d.Reason, want)
			}
		})
	}
}

func letter(u [16]byte) string { return strings.Trim(string(u[:1]), "\x00") }

func situation(given string) Situation {
	var s Situation
	for word := range strings.FieldsSeq(given) {
		key, value, _ := strings.Cut(word, "=")
		switch key {
		case "here":
			s.Here = letters(value)
		case "there":
			s.There = letters(value)
			slices.Reverse(s.There)
		case "partial": // b: full; b<a: with parent a; b2: with a different transaction ID
			snapshot, parent, _ := strings.Cut(value, "<")
			p := Partial{Snapshot: uuidOf(snapshot[:1]), Parent: uuidOf(parent), CTransID: transid(snapshot), At: "x"}
			if len(snapshot) > 1 {
				p.CTransID++
			}
			s.Partial = append(s.Partial, p)
		case "own":
			for _, snap := range letters(value) {
				s.Own = append(s.Own, snap.UUID)
			}
		case "changed":
			s.Generation = transid(value) + 5
		case "made-from":
			s.MadeFrom = uuidOf(value)
		case "--full":
			s.Full = true
		case "stalled":
			s.Stalled = MaxStalledResumes
		}
	}
	return s
}

func transid(name string) uint64 { return 10 * uint64(name[0]-'a'+1) }

func letters(list string) (all []Snapshot) {
	for name := range strings.SplitSeq(list, ",") {
		if name == "" {
			continue
		}
		id := transid(name)
		all = append(all, Snapshot{
			UUID: uuidOf(name[:1]), Name: name, OTransID: id, CTransID: id, Taken: noon.Add(time.Duration(id) * time.Minute),
			Modified: strings.HasSuffix(name, "!"), ReadOnly: !strings.HasSuffix(name, "w"), Former: strings.HasSuffix(name, "~"),
		})
	}
	return all
}

// For arbitrary snapshots on both sides, Next must choose only usable ones.
func TestNext_ChoosesUsableSnapshots(t *testing.T) {
	list := rapid.SliceOfDistinct(rapid.StringMatching("[a-f](!|w|~)?"), func(s string) string { return s[:1] })
	rapid.Check(t, func(rt *rapid.T) {
		s := Situation{
			Here: letters(strings.Join(list.Draw(rt, "here"), ",")), There: letters(strings.Join(list.Draw(rt, "there"), ",")),
			Generation: rapid.Uint64Range(0, 80).Draw(rt, "generation"), Full: rapid.Bool().Draw(rt, "full"),
			MadeFrom: uuidOf(rapid.StringMatching("[a-f]?").Draw(rt, "made from")),
		}
		for _, own := range letters(strings.Join(list.Draw(rt, "own"), ",")) {
			s.Own = append(s.Own, own.UUID)
		}
		if x := rapid.StringMatching("([a-f](<[a-f])?)?").Draw(rt, "partial"); x != "" {
			s.Partial = situation("partial=" + x).Partial
		}
		d := Next(s)
		hasUsable := func(all []Snapshot, id [16]byte) bool {
			return slices.ContainsFunc(all, func(o Snapshot) bool { return o.UUID == id && o.usable() })
		}
		if !d.Parent.IsZero() && (!hasUsable(s.Here, d.Parent) || !hasUsable(s.There, d.Parent) && !slices.Contains(s.Own, d.Parent)) {
			rt.Errorf("%s: the parent %s is not on both sides", d.Action, letter(d.Parent))
		}
		if !d.Snapshot.IsZero() && !hasUsable(s.Here, d.Snapshot) {
			rt.Errorf("%s: the snapshot %s is not here", d.Action, letter(d.Snapshot))
		}
		if d.Action == Refuse && len(s.There) == 0 || d.Reason == "" {
			rt.Errorf("%s because %q", d.Action, d.Reason)
		}
	})
}
