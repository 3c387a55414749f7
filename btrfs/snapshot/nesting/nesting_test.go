package nesting

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// shelves is a Library with one history for each path.
type shelves map[string][]model.Snapshot

func (s shelves) History(model.Snapshot, model.Part) (all []model.Snapshot) {
	for _, history := range s {
		all = append(all, history...)
	}
	return all
}

func (s shelves) Members(outer model.Snapshot) (members []Member) {
	for path, history := range s {
		if outer.Share == (btrfs.UUID{}) {
			members = append(members, Member{Path: path, Current: path != "archived", History: func() []model.Snapshot { return history }})
		}
	}
	return members
}

func snapshot(share, number byte, condition model.Condition, parts ...model.Part) model.Snapshot {
	return model.Snapshot{
		Origin: btrfs.UUID{share, number}, Share: btrfs.UUID{share}, Name: fmt.Sprintf("%c%d", share, number),
		Taken: time.Unix(int64(number), 0), Condition: condition, Provenance: model.Provenance{ListsParts: true, Parts: parts},
	}
}

func part(path string, share, number byte) model.Part {
	return model.Part{Path: path, Share: btrfs.UUID{share}, Snapshot: btrfs.UUID{share, number}}
}

func describe(parts []Part) string {
	var words []string
	for _, p := range parts {
		word := p.Path + "=" + map[State]string{Missing: "missing", Excluded: "empty", Found: p.Snapshot.Name}[p.State]
		if p.Tentative {
			word += "?"
		}
		if p.Passed != "" {
			word += "<" + p.Passed
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestParts(t *testing.T) {
	const intact, damaged = model.Intact, model.Damaged
	library := shelves{
		"raw":      {snapshot('r', 1, intact, part("year", 'y', 1)), snapshot('r', 2, intact), snapshot('r', 3, damaged)},
		"raw/year": {snapshot('y', 1, intact)},
		"archived": {snapshot('o', 9, intact)},
		"loop":     {snapshot('l', 5, intact, part("again", 'l', 5))},
		"changed":  {snapshot('c', 6, model.Modified)},
	}
	listing := func(parts ...model.Part) model.Snapshot { return snapshot('p', 1, intact, parts...) }
	legacy := model.Snapshot{Origin: btrfs.UUID{1}, Taken: time.Unix(1, 0)}
	for name, c := range map[string]struct {
		root    model.Snapshot
		options Options
		want    string
	}{
		"named":          {listing(part("raw", 'r', 1)), Options{}, "raw=r1 raw/year=y1"},
		"named and gone": {listing(part("raw", 'r', 7)), Options{}, "raw=missing"},
		"named, damaged": {listing(part("raw", 'r', 3)), Options{}, "raw=r3"},
		"newest":         {listing(part("raw", 'r', 1)), Options{Newest: true}, "raw=r2<r3"},
		"newest at all":  {listing(part("raw", 'r', 1)), Options{Newest: true, AcceptDamage: true}, "raw=r3"},
		"namesake":       {listing(part("raw", 'n', 1)), Options{Newest: true}, "raw=missing"},
		"without a task": {listing(model.Part{Path: "raw", Share: btrfs.UUID{'r'}}), Options{}, "raw=missing"},
		"excluded":       {listing(model.Part{Path: "raw", Share: btrfs.UUID{'r'}, Excluded: true}), Options{Newest: true}, "raw=empty"},
		"modified":       {listing(part("changed", 'c', 6)), Options{Newest: true}, "changed=missing"},
		"cycle":          {listing(part("loop", 'l', 5)), Options{}, "loop=l5 loop/again=missing"},
		"unwanted":       {listing(part("raw", 'r', 1)), Options{Wanted: func(p string) bool { return p == "raw" }}, "raw=r1"},
		"older release":  {legacy, Options{}, "changed=missing? loop=missing? raw=r1 raw/year=y1"},
	} {
		if got := describe(Resolve(c.root, library, c.options).Parts); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestNewest_DoesNotFallBackToAStateThatWasRolledBack(t *testing.T) {
	good := snapshot('a', 1, model.Intact)
	good.Provenance.Sequence = 1
	encrypted := snapshot('a', 2, model.Intact)
	encrypted.Provenance.Sequence = 2
	restored := snapshot('b', 3, model.Damaged)
	restored.Provenance.Forks = model.ForksOfRestore(good, []model.Snapshot{good, encrypted})

	if chosen, passed, _ := Newest([]model.Snapshot{good, encrypted, restored}, false); chosen.Name != "a1" || passed != "b3" {
		t.Errorf("chose %s and passed %q, want a1 and b3", chosen.Name, passed)
	}
	if chosen, _, _ := Newest([]model.Snapshot{encrypted, restored}, false); chosen.Name != "b3" {
		t.Errorf("without the good snapshot, chose %s, want the damaged b3", chosen.Name)
	}
}

func TestParts_OlderReleaseUsesLastSnapshotUpToThatTime(t *testing.T) {
	library := shelves{"disk": {
		snapshot('d', 2, model.Intact), snapshot('d', 4, model.Intact), snapshot('d', 6, model.Modified), snapshot('d', 8, model.Intact),
	}}
	for taken, want := range map[int64]string{1: "disk=missing?", 3: "disk=d2?", 5: "disk=d4?", 7: "disk=d4?"} {
		parts := Resolve(model.Snapshot{Origin: btrfs.UUID{1}, Taken: time.Unix(taken, 0)}, library, Options{}).Parts
		if got := describe(parts); got != want || parts[0].Exact {
			t.Errorf("at %d: %s, exact %t; want %s", taken, got, parts[0].Exact, want)
		}
	}
}
