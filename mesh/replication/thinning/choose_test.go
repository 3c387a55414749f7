package thinning

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/catalog"
)

// idOf returns the UUID of a snapshot whose name is a letter for its replica and a digit for its day.
func idOf(name string) btrfs.UUID { return btrfs.UUID{name[0], name[1]} }

// historiesOf reads replicas that are separated by commas. "r1<p1<p2" is a part of p1 and p2.
func historiesOf(text string) [][]catalog.Dispensable {
	var histories [][]catalog.Dispensable
	for replica := range strings.SplitSeq(text, ",") {
		var history []catalog.Dispensable
		for word := range strings.FieldsSeq(replica) {
			names := strings.Split(word, "<")
			var snap catalog.Dispensable
			snap.Local = idOf(names[0])
			snap.Taken = time.Date(2026, 1, int(names[0][1]-'0'), 0, 0, 0, 0, time.UTC)
			for _, enclosing := range names[1:] {
				snap.PartOf = append(snap.PartOf, idOf(enclosing))
			}
			history = append(history, snap)
		}
		histories = append(histories, history)
	}
	return histories
}

func TestChoose(t *testing.T) {
	const refused = "refused"
	for _, c := range []struct {
		name, histories string
		extents         string // of one byte each; "a1+a2" is freed only with both snapshots
		need            int
		want            string
	}{
		{"it fits already", "a1 a2", "a1 a2", 0, ""},
		{"oldest first", "a1 a2 a3", "a1 a2 a3", 2, "a1 a2"},
		{"oldest of all shares", "a1 a4, b2 b3", "a1 a4 b2 b3", 3, "a1 b2 b3"},
		{"shared data needs both", "a1 a2 a3", "a1+a2 a3", 1, "a1 a2"},
		{"no gap in the history", "a1 a2 a3", "a3", 1, "a1 a2 a3"},
		{"a share that frees nothing keeps its history", "a1 a2 a3, b4 b5", "b4 b5", 1, "b4"},
		{"a large snapshot spares the small older ones", "a1, b2", "a1 b2 b2 b2", 3, "b2"},
		{"data of two shares", "a1, b2 b3", "a1+b2 b3", 1, "a1 b2"},
		{"commits give the order", "a5 a1 a2", "a5 a1 a2", 1, "a5"},
		{"too little", "a1 a2", "a1 a2+a3", 2, refused},
		{"nothing to delete", "", "", 1, refused},
		{"parts go with their share", "p1 p2, r1<p1 r2<p2, s1<r1 s2<r2", "s1 s2", 1, "p1 r1 s1"},
		{"a part of two snapshots", "p1 p2 p3, r1<p1<p2", "p1", 1, "p1"},
		{"a part of a snapshot that stays", "p2, r1<p1 r2<p2", "r1", 1, refused},
		{"a part that an interruption has left", "p2, r1 r2<p2", "r1 r2", 1, "r1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fits := func(deleted Selection) bool {
				freed := 0
				for extent := range strings.FieldsSeq(c.extents) {
					if !slices.ContainsFunc(strings.Split(extent, "+"), func(name string) bool { return !deleted[idOf(name)] }) {
						freed++
					}
				}
				return freed >= c.need
			}
			selected, isEnough := choose(historiesOf(c.histories), fits)
			var names []string
			for id := range selected {
				names = append(names, string(id[:2]))
			}
			if !isEnough {
				names = append(names, refused)
			}
			slices.Sort(names)
			if got := strings.Join(names, " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
