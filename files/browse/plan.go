package browse

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/internal/fail"
	"btrmesh/internal/ignore"
)

// Limits of one batch. An interruption loses the batch, but not the earlier ones.
const (
	maxBatchEntries = 10_000
	maxBatchBytes   = 1 << 30
)

// plan lists the entries that a restore or download adds to a tree, which may exist already. They come from any number of
// snapshots, and each snapshot is read as one stream. A directory precedes its contents, and brings none by itself.
type plan []addition

// addition is one entry of a plan.
type addition struct {
	*origin
	path string // in the history of its origin
	size int64
	link *hardLink // nil unless it is a further name of a file
}

// name returns the path of a in the outer share.
func (a addition) name() string { return path.Join(a.at, a.path) }

// origin is the stream in which additions are read.
type origin struct {
	history  *history
	at       string // the place of the history's share in the outer one
	root     string // a directory above all its entries, in which they can be staged
	snapshot *snapshot
	filter   ignore.Filter // of the copies that have the entries
}

// origins makes equal origins identical.
type origins map[origin]*origin

// additionOf returns the addition for a sighting of h.
func (all origins) additionOf(h *history, at, root string, seen sighting) addition {
	key := origin{history: h, at: at, root: root, snapshot: seen.snapshot, filter: seen.filter()}
	if all[key] == nil {
		all[key] = &key
	}
	return addition{origin: all[key], path: seen.Entry.Path, size: seen.Entry.Size}
}

// batches divides p.
func (p plan) batches() (batches []plan) {
	start := 0
	var bytes int64
	for i, a := range p {
		bytes += a.size
		if isFull(i+1-start, bytes) || i == len(p)-1 {
			batches = append(batches, p[start:i+1])
			start = i + 1
			bytes = 0
		}
	}
	return batches
}

func isFull(entries int, bytes int64) bool {
	return entries >= maxBatchEntries || bytes >= maxBatchBytes
}

// stream is the entries of a plan that have one origin, without the links.
type stream struct {
	*origin
	entries plan
}

// streams returns them for each subvolume, newest snapshot first. A directory thus has the attributes of its last state.
func (p plan) streams() []stream {
	var list []stream
	positions := map[*origin]int{}
	ranks := map[*history]int{}
	for _, a := range p {
		if a.link != nil {
			continue
		}
		if _, isKnown := positions[a.origin]; !isKnown {
			positions[a.origin] = len(list)
			list = append(list, stream{origin: a.origin})
		}
		if _, isKnown := ranks[a.history]; !isKnown {
			ranks[a.history] = len(ranks)
		}
		s := &list[positions[a.origin]]
		s.entries = append(s.entries, a)
	}
	slices.SortStableFunc(list, func(a, b stream) int {
		return cmp.Or(ranks[a.history]-ranks[b.history], newestFirst(a.snapshot, b.snapshot))
	})
	return list
}

// open selects the entries of s, with the directories that lead to them.
func (s stream) open(ctx context.Context) (selection, error) {
	h := s.history.at(s.root)
	found := h.stat(ctx, StatQuery{Path: s.root}, copiesOf(s.snapshot))
	i := slices.IndexFunc(found, func(root sighting) bool { return root.filter() == s.filter })
	if i < 0 {
		return selection{}, fail.NoReadableCopy(h.subject(), h.gaps())
	}
	isListed := map[string]bool{s.root: true}
	for _, a := range s.entries {
		for name := a.path; !isListed[name]; name = path.Dir(name) {
			isListed[name] = true
		}
	}
	content := h.selectFrom(found[i], found, s.at)
	content.each = slices.SortedFunc(maps.Keys(isListed), filetree.Compare)
	return content, nil
}

// at returns the history of another path in the same snapshots.
func (h *history) at(name string) *history {
	other := *h
	other.path = name
	return &other
}

// selectSeen is like selectIn, but asks no holder. Its result can be examined, but not fetched.
func (h *history) selectSeen(seen sighting, at string) selection {
	s := selection{history: h.at(seen.Entry.Path), at: at, root: seen}
	for _, in := range seen.snapshot.holders {
		other := sighting{Match: seen.Match, snapshot: seen.snapshot, holder: in}
		if in == seen.holder || (in.has(seen.snapshot) && other.filter() == seen.filter()) {
			s.sources = append(s.sources, other)
		}
	}
	return s
}
