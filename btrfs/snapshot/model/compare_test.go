package model

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
)

var reverseOf = map[Order]Order{Same: Same, Older: Newer, Newer: Older, Diverged: Diverged, Unordered: Unordered}

func at(share byte, sequence uint64, forks ...Fork) Position {
	return Position{Subvolume: btrfs.UUID{share}, Sequence: sequence, Exact: true, Forks: forks}
}

func unnumbered(share, origin byte) Position {
	return Position{Subvolume: btrfs.UUID{share}, Origin: btrfs.UUID{origin}}
}

func TestCompare(t *testing.T) {
	inexact := func(sequence, transaction uint64) Position {
		return Position{Subvolume: btrfs.UUID{'a'}, Sequence: sequence, Transaction: transaction}
	}
	leaving := func(share byte) Fork { return Forks{}.Leaving(btrfs.UUID{share})[0] }
	restored := at('b', 1, ForksOfRestore(Snapshot{Share: btrfs.UUID{'a'}, Origin: btrfs.UUID{1}}, nil)...)
	for name, c := range map[string]struct {
		a, b Position
		want Order
	}{
		"nothing known":           {Position{}, Position{}, Unordered},
		"one snapshot":            {unnumbered('a', 1), unnumbered('a', 1), Same},
		"no sequence":             {at('a', 1), unnumbered('a', 1), Unordered},
		"equal sequences":         {at('a', 1), at('a', 1), Same},
		"later sequence":          {at('a', 2), at('a', 1), Newer},
		"inexact and equal":       {inexact(1, 0), at('a', 1), Unordered},
		"inexact and later":       {inexact(2, 0), at('a', 1), Newer},
		"inexact and taken later": {inexact(1, 5), inexact(1, 4), Newer},
		"unrelated":               {at('b', 2), at('a', 1), Unordered},
		"restored":                {at('b', 1, fork('a', 2)), at('a', 2), Newer},
		"work after a drill":      {at('b', 9, fork('a', 2)), at('a', 3), Diverged},
		"restored twice":          {at('b', 1, fork('a', 2)), at('c', 1, fork('a', 2)), Diverged},
		"fork and no sequence":    {at('b', 1, fork('a', 2)), unnumbered('a', 1), Unordered},
		"restored by origin":      {restored, unnumbered('a', 1), Newer},
		"another origin":          {restored, unnumbered('a', 2), Unordered},
		"rolled back by hand":     {at('b', 1, leaving('a')), unnumbered('a', 1), Newer},
		"swapped back":            {at('b', 1, leaving('a')), at('a', 1, leaving('b')), Unordered},
		"failed back":             {at('a', 3, fork('a', 2), fork('b', 5)), at('b', 5, fork('a', 2)), Newer},
		"work after a failback":   {at('a', 3, fork('a', 2), fork('b', 5)), at('b', 6, fork('a', 2)), Diverged},
	} {
		if got, reverse := Compare(c.a, c.b), Compare(c.b, c.a); got != c.want || reverse != reverseOf[c.want] {
			t.Errorf("%s: got %d and %d in reverse, want %d", name, got, reverse, c.want)
		}
	}
}

func TestCommits_OrderOnlyWhereRecordsCannot(t *testing.T) {
	first, second, third := unnumbered('a', 1), unnumbered('a', 2), unnumbered('a', 3)
	drill := at('e', 1, fork('d', 1))
	commits := Commits{{first, second, at('b', 1)}, {first, third}, {drill, at('d', 2)}}
	for name, c := range map[string]struct {
		a, b Position
		want Order
	}{
		"in one place":          {second, first, Newer},
		"in two places":         {second, third, Unordered},
		"through a third state": {at('b', 2), second, Newer},
		"left behind":           {at('b', 2), third, Unordered},
		"diverged in one place": {at('d', 2), drill, Diverged},
	} {
		if got, reverse := commits.Compare(c.a, c.b), commits.Compare(c.b, c.a); got != c.want || reverse != reverseOf[c.want] {
			t.Errorf("%s: got %d and %d in reverse, want %d", name, got, reverse, c.want)
		}
	}
}

// randomHistory returns the snapshots of random writes, restores and failbacks, and the steps that led to each.
func randomHistory(random *rand.Rand) (all []Snapshot, work []map[int]bool) {
	all = []Snapshot{{Origin: btrfs.UUID{1}, Share: btrfs.UUID{1}, Provenance: Provenance{Version: 1, Sequence: 1}}}
	work = []map[int]bool{{0: true}}
	heads := []int{0}
	for step := 1; step < 25; step++ {
		head, from := random.IntN(len(heads)), random.IntN(step)
		s, has := all[heads[head]], maps.Clone(work[heads[head]])
		switch random.IntN(5) {
		case 0:
			s.Share = btrfs.UUID{byte(step + 1)}
			s.Provenance = Provenance{Version: 1, Sequence: random.Uint64N(9), Forks: ForksOfRestore(all[from], nil)}
			has = maps.Clone(work[from])
			head = len(heads)
			heads = append(heads, 0)
		case 1:
			s.Provenance.Forks = s.Provenance.Forks.Joining(all[from])
			maps.Copy(has, work[from])
		}
		s.Origin = btrfs.UUID{byte(step + 1)}
		s.Provenance.Sequence++
		s.Taken = time.Unix(random.Int64N(1000), 0)
		has[step] = true
		heads[head] = step
		all = append(all, s)
		work = append(work, has)
	}
	return all, work
}

func TestCompare_AgreesWithTheWorkInRandomHistories(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		all, work := randomHistory(random)
		forget := func(p Position) Position { // as an older release does
			p.Sequence *= random.Uint64N(2)
			p.Forks = p.Forks[random.IntN(len(p.Forks)+1):]
			return p
		}
		for i, a := range Positions(all) {
			for j, b := range Positions(all) {
				got := Compare(a, b)
				if got == Unordered || got.Covers() != work[i][j] || Compare(b, a) != reverseOf[got] {
					t.Fatalf("seed %d: %+v to %+v is %d; has its work: %t", seed, a, b, got, work[i][j])
				}
				if Compare(forget(a), forget(b)).Covers() && !work[i][j] {
					t.Fatalf("seed %d: with fewer records, %+v covers %+v", seed, a, b)
				}
			}
		}
	}
}

func TestMerge_NeverContradictsCompare(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		all, _ := randomHistory(random)
		places := make([][]Snapshot, 4)
		for i := range places {
			places[i] = slices.DeleteFunc(slices.Clone(all), func(Snapshot) bool { return random.IntN(3) > 0 })
		}
		merged := Positions(MergeFor(all[random.IntN(len(all))].Share, places...))
		for i, earlier := range merged {
			if slices.ContainsFunc(merged[i+1:], func(later Position) bool { return Compare(earlier, later).Covers() }) {
				t.Fatalf("seed %d: %+v precedes a state that it covers", seed, earlier)
			}
		}
	}
}
