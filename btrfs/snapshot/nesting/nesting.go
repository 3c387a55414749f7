// Package nesting derives a [RestorePoint]: a snapshot with the snapshots of the subvolumes that were nested in it, and the
// gaps that remain. Retention, restores, listings and file commands all use [Resolve], so they agree on what is present.
package nesting

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
)

// Library finds snapshots. Its histories are ordered oldest first, as by [model.Merge].
type Library interface {
	// History returns the known snapshots of a part of outer. It may include those of other subvolumes.
	History(outer model.Snapshot, part model.Part) []model.Snapshot
	// Members returns the histories whose names lie inside outer, which does not list its parts.
	Members(outer model.Snapshot) []Member
}

// Member is a history that may have been nested in a snapshot that does not list its parts.
type Member struct {
	Path    string // relative to the snapshot's share
	Current bool   // it may fill a placeholder even without a snapshot of the same time
	History func() []model.Snapshot
}

// Options select the snapshots of the parts. The zero value selects those that were taken with the root.
type Options struct {
	Newest       bool                   // use the newest intact snapshot of each part instead
	Until        time.Time              // without Newest, use the last snapshot of each part up to this time, if that is a later one
	AcceptDamage bool                   // with Newest, do not pass over damaged snapshots
	Wanted       func(path string) bool // nil: all parts; the parts of an unwanted part are omitted too
	Unlisted     []model.Part           // further parts of the root, unless it lists others at their paths
}

// State says what a restore puts in the place of a part.
type State uint8

// The states of a part.
const (
	Missing  State = iota // no usable snapshot is known
	Found                 // Part.Snapshot
	Excluded              // an empty subvolume
)

// Part is a subvolume that was nested in the root at any depth.
type Part struct {
	Path     string // relative to the root
	Share    btrfs.UUID
	State    State
	Snapshot model.Snapshot
	// Outer is the path of the subvolume around it, and Record its entry in the snapshot of that one. Both are zero if that
	// snapshot does not list its parts.
	Outer  string
	Record model.Part
	around []btrfs.UUID // the subvolumes that contain it
	// Exact means that Snapshot has the state of the same time as the snapshot around it.
	Exact bool
	// Passed names a newer snapshot that was not chosen because it is damaged.
	Passed string
	// Tentative means that it was a part only if the snapshot around it has a placeholder at Path.
	Tentative bool
	// Uncopied means that it is Missing, and that nothing shows it to have been replicated at the time.
	Uncopied bool
	// Elsewhere means that it is excluded only from some places.
	Elsewhere bool
}

// NeverHadCopy reports whether p is Uncopied, and the reports of the mesh do not contradict that. isReplicated tells
// whether they have a task or copy of a subvolume. The copies of a tentative part are known, and all are later.
func (p Part) NeverHadCopy(isReplicated func(share btrfs.UUID) bool) bool {
	return p.Uncopied && (p.Tentative || !isReplicated(p.Share))
}

// HasExactPath reports whether Path can be created. The record of a name that is not UTF-8 is only a label.
func (p Part) HasExactPath() bool { return !strings.Contains(p.Path, "\uFFFD") }

// Resolve finds the parts of root in a library.
func Resolve(root model.Snapshot, library Library, options Options) RestorePoint {
	r := resolver{library: library, Options: options, used: map[btrfs.UUID]bool{root.Origin: true}, listed: map[string]bool{}}
	outer := Part{Path: ".", Snapshot: root}
	outer.Snapshot.Provenance.Parts = slices.Concat(root.Provenance.Parts, options.Unlisted)
	r.descend(outer)
	slices.SortStableFunc(r.parts, func(a, b Part) int { return cmp.Compare(a.Path, b.Path) })
	return RestorePoint{Root: root, Parts: r.parts}
}

// Newest returns the newest intact snapshot of a history, or else the newest unmodified one. passed names
// the newest damaged snapshot that follows it. With acceptDamage, none is passed over. It never falls back
// to a snapshot that the owner rolled back past, which may hold the result of an attack, or to a half-restored one.
func Newest(history []model.Snapshot, acceptDamage bool) (chosen model.Snapshot, passed string, found bool) {
	return newest(slices.DeleteFunc(slices.Clone(history), isUnfinished), acceptDamage)
}

func isUnfinished(s model.Snapshot) bool { return s.Provenance.Unfinished }

func newest(history []model.Snapshot, acceptDamage bool) (chosen model.Snapshot, passed string, found bool) {
	for _, s := range slices.Backward(history) {
		switch {
		case !s.IsUnmodified():
		case found && chosen.Declines(s):
		case s.IsIntact() || acceptDamage:
			return s, chosen.Name, true
		case !found:
			chosen = s
			found = true
		}
	}
	return chosen, "", found
}

// Contains reports whether the path name is dir or lies below it.
func Contains(dir, name string) bool {
	return dir == "." || dir == name || strings.HasPrefix(name, dir+"/")
}

type resolver struct {
	Options
	library Library
	used    map[btrfs.UUID]bool // origins; the records of a faulty peer could form a cycle
	listed  map[string]bool     // paths
	parts   []Part
}

func (r *resolver) wants(path string) bool {
	return !r.listed[path] && (r.Wanted == nil || r.Wanted(path))
}

func (r *resolver) descend(outer Part) {
	if !outer.Snapshot.Provenance.ListsParts {
		r.descendByTime(outer)
		return
	}
	around := append(slices.Clip(outer.around), outer.Snapshot.Share)
	for _, recorded := range outer.Snapshot.Provenance.Parts {
		part := Part{
			Path: path.Join(outer.Path, recorded.Path), Share: recorded.Share, Tentative: outer.Tentative,
			Outer: outer.Path, Record: recorded, around: around,
		}
		if !r.wants(part.Path) {
			continue
		}
		wasNotTaken := len(recorded.ExcludedAt) > 0 && recorded.Snapshot.IsZero() // the snapshot was for one of those places
		part.Elsewhere = recorded.Elsewhere || wasNotTaken
		if recorded.Excluded || part.Elsewhere {
			part.State = Excluded // unless choose finds a snapshot
		}
		if recorded.Excluded && !recorded.Paused && !recorded.Elsewhere {
			r.add(part)
			continue
		}
		history := r.library.History(outer.Snapshot, recorded)
		part = r.choose(part, history, exactOrigin(recorded, history))
		part.Uncopied = part.State == Missing && recorded.Snapshot.IsZero() && len(history) == 0
		r.add(part)
	}
}

// exactOrigin returns the snapshot with the state that a part was in, or zero. Several may have that of a paused part.
func exactOrigin(recorded model.Part, history []model.Snapshot) btrfs.UUID {
	if !recorded.Snapshot.IsZero() {
		return recorded.Snapshot
	}
	same, _, _ := newest(seq.Filter(history, recorded.IsKeptIn), false)
	return same.Origin
}

// descendByTime finds the parts of a snapshot that does not list them: the members with a snapshot of the
// same time, and the current ones for which it may have a placeholder.
func (r *resolver) descendByTime(outer Part) {
	members := r.library.Members(outer.Snapshot)
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(a.Path, b.Path) })
	var exact []string // the parts inside these are found through them
	var others []Member
	for _, m := range members {
		part := Part{Path: path.Join(outer.Path, m.Path), Tentative: outer.Tentative}
		isInner := slices.ContainsFunc(exact, func(dir string) bool { return Contains(dir, m.Path) })
		if isInner || !r.wants(part.Path) {
			continue
		}
		history := m.History()
		i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Taken.Equal(outer.Snapshot.Taken) })
		if i < 0 {
			others = append(others, m)
			continue
		}
		exact = append(exact, m.Path)
		part.Share = history[i].Share
		r.add(r.choose(part, history, history[i].Origin))
	}
	for _, m := range others {
		part := Part{Path: path.Join(outer.Path, m.Path), Tentative: true}
		if !m.Current || !r.wants(part.Path) {
			continue
		}
		r.add(r.chooseByTime(part, m.History(), outer.Snapshot.Taken))
	}
}

// chooseByTime completes a part that had its own schedule. Without r.Newest, it gets its last snapshot up to a time.
func (r *resolver) chooseByTime(part Part, history []model.Snapshot, until time.Time) Part {
	if len(history) == 0 {
		return part
	}
	part.Share = history[len(history)-1].Share
	if r.Newest {
		return r.choose(part, history, btrfs.UUID{})
	}
	earlier := slices.DeleteFunc(slices.Clone(history), func(s model.Snapshot) bool { return s.Taken.After(until) })
	last, _, found := Newest(earlier, true)
	if !found {
		part.Uncopied = len(earlier) == 0
		return part
	}
	part.Share = last.Share
	part = r.choose(part, history, last.Origin)
	part.Exact = false
	return part
}

// choose completes a part, of which exact is the snapshot that was taken with the one around it.
func (r *resolver) choose(part Part, history []model.Snapshot, exact btrfs.UUID) Part {
	var candidates []model.Snapshot
	for i := range history {
		isExact := !exact.IsZero() && history[i].Origin == exact
		if isExact || (r.Newest && history[i].Share == part.Share && !isUnfinished(history[i])) {
			candidates = append(candidates, history[i])
		}
	}
	if !r.Newest && len(candidates) == 1 {
		candidates = append(candidates, r.successors(candidates[0], history)...)
	}
	chosen, passed, found := newest(candidates, r.AcceptDamage)
	if !found || r.used[chosen.Origin] {
		return part
	}
	r.used[chosen.Origin] = true
	part.State = Found
	part.Snapshot = chosen
	part.Passed = passed
	part.Exact = chosen.Origin == exact
	return part
}

// successors returns the snapshots of the same subvolume that follow first in a history, up to r.Until. A part
// with its own task can have many snapshots between two of the subvolume around it.
func (r *resolver) successors(first model.Snapshot, history []model.Snapshot) (later []model.Snapshot) {
	start := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == first.Origin })
	previous := first
	for _, s := range history[start+1:] {
		if s.Share != first.Share || isUnfinished(s) {
			continue
		}
		if clockWentBack := s.Taken.Before(previous.Taken); clockWentBack || s.Taken.After(r.Until) {
			break
		}
		later = append(later, s)
		previous = s
	}
	return later
}

func (r *resolver) add(part Part) {
	r.listed[part.Path] = true
	r.parts = append(r.parts, part)
	if part.State == Found {
		r.descend(part)
	}
}
