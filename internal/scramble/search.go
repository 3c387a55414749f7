package scramble

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"
	"strings"
)

// The budget covers about 200 files, and an attack may hide among tens of thousands of honest changes. But its files are alike
// in the kind of change, in time or in place. The search therefore sorts the candidates in these three ways, probes each order
// at even distances, and follows a hit to its neighbours.

// maxKindProbes is the part of the budget for trying each kind of change.
const maxKindProbes = 48

// order is one way to sort the candidates.
type order struct {
	sorted       []*candidate
	leads        []*candidate // neighbours of scrambled files
	probes, hits int          // among the leads
}

// promise estimates the chance that the next lead is a hit.
func (o *order) promise() float64 { return float64(o.hits+1) / float64(o.probes+2) }

// search chooses the candidates to examine. The caller gives each one a verdict before it asks for the next.
type search struct {
	byKind, byTime, byPlace order
}

func newSearch(candidates []*candidate) *search {
	kinds := func(a, b *candidate) int { return cmp.Compare(a.group.number, b.group.number) }
	times := func(a, b *candidate) int { return a.now.Modified.Compare(b.now.Modified) }
	places := func(a, b *candidate) int { return strings.Compare(a.old.Folder, b.old.Folder) }
	byTime := slices.SortedStableFunc(slices.Values(candidates), times)
	byKind := slices.SortedStableFunc(slices.Values(byTime), kinds)
	byPlace := slices.SortedStableFunc(slices.Values(byKind), places)
	return &search{byKind: order{sorted: byKind}, byTime: order{sorted: byTime}, byPlace: order{sorted: byPlace}}
}

func (s *search) orders() []*order { return []*order{&s.byKind, &s.byTime, &s.byPlace} }

// forEvidence yields every candidate once, those first that are most likely to be scrambled.
func (s *search) forEvidence() iter.Seq[*candidate] {
	return func(yield func(*candidate) bool) {
		for _, probe := range s.probes() {
			if probe.verdict != unexamined {
				continue
			}
			if !yield(probe) {
				return
			}
			s.addLeads(probe)
			for o := s.bestOrder(); o != nil; o = s.bestOrder() {
				lead := o.leads[0]
				if !yield(lead) {
					return
				}
				o.probes++
				if lead.verdict == scrambled {
					o.hits++
				}
				s.addLeads(lead)
			}
		}
	}
}

// forExtent lists the candidates in the order in which to look for further damaged folders. Some appear several times.
func (s *search) forExtent() []*candidate {
	isDamaged := map[*group]bool{}
	for _, c := range s.byKind.sorted {
		if c.verdict == scrambled {
			isDamaged[c.group] = true
		}
	}
	alike := slices.DeleteFunc(slices.Clone(s.byPlace.sorted), func(c *candidate) bool { return !isDamaged[c.group] })
	return interleave(spread(alike), s.probes())
}

// probes lists the candidates so that any start of the list covers the kinds, times and places evenly. Some appear several times.
func (s *search) probes() []*candidate {
	var kinds [][]*candidate
	for rest := s.byKind.sorted; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].group == rest[0].group {
			n++
		}
		kinds = append(kinds, spread(rest[:n]))
		rest = rest[n:]
	}
	slices.SortStableFunc(kinds, func(a, b []*candidate) int { return cmp.Compare(len(b), len(a)) })
	ofEachKind := interleave(kinds...)
	ofEachKind = ofEachKind[:min(len(ofEachKind), 3*len(kinds), maxKindProbes)]
	return slices.Concat(ofEachKind, interleave(spread(s.byTime.sorted), spread(s.byPlace.sorted)))
}

// addLeads notes the neighbours of a candidate if it is scrambled. It looks past files that are too odd for a verdict.
func (s *search) addLeads(c *candidate) {
	if c.verdict != scrambled {
		return
	}
	const reach = 2
	for _, o := range s.orders() {
		i := slices.Index(o.sorted, c)
		o.leads = append(o.leads, o.sorted[max(i-reach, 0):min(i+reach+1, len(o.sorted))]...)
	}
}

// bestOrder returns the most promising order whose first lead is unexamined, or nil if no leads remain.
func (s *search) bestOrder() (best *order) {
	for _, o := range s.orders() {
		o.leads = slices.DeleteFunc(o.leads, func(c *candidate) bool { return c.verdict != unexamined })
		if len(o.leads) > 0 && (best == nil || o.promise() > best.promise()) {
			best = o
		}
	}
	return best
}

// spread reorders a list by repeated halving: the middle, the quarters, the eighths and so on.
func spread(list []*candidate) []*candidate {
	result := make([]*candidate, 0, len(list))
	isTaken := make([]bool, len(list))
	for step := uint64(1); len(result) < len(list); step++ {
		i, _ := bits.Mul64(bits.Reverse64(step), uint64(len(list))) // the reversed bits are a fraction of the length
		if !isTaken[i] {
			isTaken[i] = true
			result = append(result, list[i])
		}
	}
	return result
}

// interleave takes one element from each list in turn.
func interleave(lists ...[]*candidate) (result []*candidate) {
	for i, more := 0, true; more; i++ {
		more = false
		for _, list := range lists {
			if i < len(list) {
				result = append(result, list[i])
				more = true
			}
		}
	}
	return result
}
