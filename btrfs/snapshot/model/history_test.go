package model

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
)

// history parses snapshots such as "a1 a2 b1!". The letter is the subvolume, and the digit its sequence
// number. "!" marks damage. All times are in reverse order, so that they cannot help.
func history(text string, forks map[byte]Forks) (list []Snapshot) {
	for word := range strings.FieldsSeq(text) {
		s := Snapshot{
			Origin: btrfs.UUID{word[0], word[1]}, Share: btrfs.UUID{word[0]}, Name: word[:2], Condition: Intact,
			Taken:      time.Unix(-int64(word[0])*100-int64(word[1]), 0),
			Provenance: Provenance{Sequence: uint64(word[1] - '0'), Forks: forks[word[0]]},
		}
		if strings.HasSuffix(word, "!") {
			s.Condition = Damaged
		}
		list = append(list, s)
	}
	return list
}

func names(list []Snapshot) string {
	var words []string
	for _, s := range list {
		words = append(words, s.Name+map[Condition]string{Damaged: "!"}[s.Condition])
	}
	return strings.Join(words, " ")
}

func fork(share byte, sequence uint64) Fork {
	return Fork{Share: btrfs.UUID{share}, Sequence: sequence}
}

func TestMerge(t *testing.T) {
	forks := map[byte]Forks{'c': {fork('a', 1)}}
	for _, c := range []struct{ first, second, want string }{
		{"", "", ""},
		{"a1 a2", "a2 a3", "a1 a2 a3"},
		{"a1 a3", "a2 a4", "a1 a2 a3 a4"},
		{"a1 b1", "a1 a2", "a1 a2 b1"},
		{"a1 b1", "b1 d1", "a1 b1 d1"},
		{"c1", "a1", "a1 c1"},
		{"a1 c1", "a1 a2", "a1 c1 a2"},
		{"a3 c1", "a2", "a2 a3 c1"},
		{"a1 a2!", "a2", "a1 a2"},
		{"a1! a2 a1", "", "a1 a2"},
	} {
		first, second := history(c.first, forks), history(c.second, forks)
		for _, got := range []string{names(Merge(first, second)), names(Merge(second, first))} {
			if got != c.want {
				t.Errorf("%q and %q give %q, want %q", c.first, c.second, got, c.want)
			}
		}
	}
}

func TestMergeFor_PlacesBranchesWhateverTheClock(t *testing.T) {
	forks := map[byte]Forks{'c': {fork('a', 1)}}
	for name, c := range map[string]struct {
		live                byte
		first, second, want string
	}{
		"fork is in use":      {'c', "c1", "a1 a2", "a1 a2 c1"},
		"idle fork is in use": {'c', "a1 c1", "a1 a2", "a1 a2 c1"},
		"original is in use":  {'a', "a1 c1 c2", "a1 a2", "a1 c1 c2 a2"},
		"fork is idle":        {0, "a1 c1", "a1 a2", "a1 c1 a2"},
		"fork is newer":       {'a', "c1", "a1", "a1 c1"},
	} {
		for _, skew := range []time.Duration{-time.Hour, time.Hour} {
			first, second := history(c.first, forks), history(c.second, forks)
			for i := range first {
				first[i].Taken = first[i].Taken.Add(skew)
			}
			if got := names(MergeFor(btrfs.UUID{c.live}, first, second)); got != c.want {
				t.Errorf("%s, skew %s: got %q, want %q", name, skew, got, c.want)
			}
		}
	}
}

func TestMerge_ContradictoryHistoriesLoseNothing(t *testing.T) {
	if merged := Merge(history("a1 b1 c1", nil), history("c1 b1 a1", nil)); len(merged) != 3 {
		t.Errorf("got %q", names(merged))
	}
}

func TestAbandonedTips(t *testing.T) {
	for name, c := range map[string]struct {
		history string
		forks   map[byte]Forks
		want    string
	}{
		"no restore":             {"a1 a2", nil, ""},
		"rolled back by hand":    {"a1 a2 b1", nil, ""},
		"newest was restored":    {"a1 a2 b1", map[byte]Forks{'b': {fork('a', 2)}}, ""},
		"older was restored":     {"a1 a2 a3 b1 b2", map[byte]Forks{'b': {fork('a', 1)}}, "a3"},
		"unknown sequence":       {"a0 b1", map[byte]Forks{'b': {fork('a', 1)}}, "a0"},
		"unknown subvolume":      {"a1 b1 c1", map[byte]Forks{'c': {fork('a', 1)}}, "b1"},
		"tip is damaged":         {"a1 a2 a3 a4! a5! b1", map[byte]Forks{'b': {fork('a', 1)}}, "a3 a5!"},
		"tip was restored later": {"a1 a2 b1 c1", map[byte]Forks{'b': {fork('a', 1)}, 'c': {fork('a', 2)}}, "b1"},
	} {
		all := history(c.history, c.forks)
		var tips []Snapshot
		for _, i := range AbandonedTips(all) {
			tips = append(tips, all[i])
		}
		if got := names(tips); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestForksOfRestore_ChoiceDoesNotSettleAnOpenAlarm(t *testing.T) {
	all := history("a1 a2 b1 b2", map[byte]Forks{'b': {fork('a', 1)}})
	got := ForksOfRestore(all[2], all)
	if want := (Forks{fork('a', 1), {Share: btrfs.UUID{'b'}, Sequence: 2, DeclinedFrom: 2}}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestForks_DeclinesOnlyWhatTheOwnerRolledBackPast(t *testing.T) {
	all := history("a1 a2 a3 a4 b1 b2", map[byte]Forks{'b': {fork('a', 4)}})
	for name, c := range map[string]struct {
		forks Forks
		want  string
	}{
		"within a subvolume": {ForksOfRestore(all[4], all), "b2"},
		"across a restore":   {ForksOfRestore(all[1], all), "a3 a4 b1 b2"},
		"to the newest":      {ForksOfRestore(all[5], all), ""},
		"without a choice":   {ForksOfRestore(all[1], nil), ""},
	} {
		declined := slices.DeleteFunc(slices.Clone(all), func(s Snapshot) bool { return !c.forks.Declines(s) })
		if got := names(declined); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
