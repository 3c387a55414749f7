package scramble

import (
	"cmp"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"
)

// Limits of a sample's memory.
const (
	maxCandidates = 1 << 15
	maxKinds      = 256 // further kinds are not divided by their endings
)

// File describes a regular file in one snapshot.
type File struct {
	ID           uint64 // for the [Reader]
	Folder, Name string // Folder is empty for the top
	Size         int64
	Modified     time.Time
	Owner        uint32
}

// Path returns the path of f in its snapshot.
func (f File) Path() string { return path.Join(f.Folder, f.Name) }

// relation says how a new file took the place of an old one.
type relation int

const (
	rewritten       relation = iota // the same file, with new data throughout
	partlyRewritten                 // the same file, with some of its old data
	sameName                        // another file
	furtherEnding                   // another file, whose name extends the old one
	similarSize                     // another file, with an unrelated name
)

// growth classifies a change of size.
type growth int

const (
	shrank growth = iota
	keptSize
	grewByHeader
	grewMore
)

// maxOverhead is the most that encryption adds to a file, for a header, a footer and padding.
const maxOverhead = 4096

func growthOf(old, now File) growth {
	switch added := now.Size - old.Size; {
	case added < 0:
		return shrank
	case added == 0:
		return keptSize
	case added <= maxOverhead:
		return grewByHeader
	}
	return grewMore
}

// kind describes a change by its metadata. One program makes changes of few kinds.
type kind struct {
	relation  relation
	growth    growth
	ending    string
	keepsTime bool
}

// candidate is a lost file with its successor.
type candidate struct {
	old, now File
	group    *group
	verdict  verdict
}

// group holds a uniform sample of the candidates of one kind.
type group struct {
	number     int // in the order of appearance
	candidates []*candidate
	halvings   int // of the sample
}

// Sample collects the changes between two snapshots in bounded memory. The same calls in the same order give the same finding.
// It is not safe for concurrent use.
type Sample struct {
	byKind map[kind]*group
	groups []*group
	size   int // candidates in all groups
	random *rand.Rand

	lost         commonFolder
	unverifiable commonFolder // of the lost files that were deleted, or left out of the sample
}

// NewSample returns an empty sample.
func NewSample() *Sample {
	return &Sample{byKind: map[kind]*group{}, random: rand.New(rand.NewPCG(1, 1))}
}

// Rewritten records a file that has new data, and perhaps a new name. written is the amount of that data.
func (s *Sample) Rewritten(old, now File, written int64) {
	s.lost.add(old.Folder)
	if written < now.Size {
		s.add(old, now, partlyRewritten)
	} else {
		s.add(old, now, rewritten)
	}
}

// Unlinked records the files that were deleted from one folder, and looks for their successors among the new files of that folder.
func (s *Sample) Unlinked(deleted, added []File) {
	for _, old := range deleted {
		s.lost.add(old.Folder)
	}
	pairs, unpaired := pairUp(deleted, added)
	for _, old := range unpaired {
		s.unverifiable.add(old.Folder)
	}
	for _, p := range pairs {
		if p.relation != sameName {
			s.unverifiable.add(p.old.Folder)
		}
		s.add(p.old, p.now, p.relation)
	}
}

func (s *Sample) add(old, now File, how relation) {
	k := kind{relation: how, growth: growthOf(old, now), ending: endingOf(now.Name), keepsTime: old.Modified.Equal(now.Modified)}
	// Some compressors write no signature, above all Brotli. Unlike encryption, they make most files smaller.
	if wasCompressed := old.Name != now.Name && (k.growth == shrank || k.ending == ".br"); wasCompressed {
		s.unverifiable.add(old.Folder)
		return
	}
	g := s.groupOf(k)
	if s.random.Uint64N(1<<g.halvings) != 0 {
		s.unverifiable.add(old.Folder)
		return
	}
	g.candidates = append(g.candidates, &candidate{old: old, now: now, group: g})
	s.size++
	if s.size > maxCandidates {
		s.halveLargestGroup()
	}
}

func (s *Sample) groupOf(k kind) *group {
	if s.byKind[k] == nil && len(s.groups) >= maxKinds {
		k.ending = ""
	}
	if s.byKind[k] == nil {
		s.byKind[k] = &group{number: len(s.groups)}
		s.groups = append(s.groups, s.byKind[k])
	}
	return s.byKind[k]
}

// halveLargestGroup makes room without losing the rare kinds.
func (s *Sample) halveLargestGroup() {
	g := slices.MaxFunc(s.groups, func(a, b *group) int { return cmp.Compare(len(a.candidates), len(b.candidates)) })
	var kept []*candidate
	for _, c := range g.candidates {
		if s.random.IntN(2) == 0 {
			kept = append(kept, c)
		} else {
			s.unverifiable.add(c.old.Folder)
			s.size--
		}
	}
	g.candidates = kept
	g.halvings++
}

// commonFolder is the innermost folder that contains some others. The zero value contains none.
type commonFolder struct {
	path  string
	isSet bool
}

func (c *commonFolder) add(folder string) {
	if !c.isSet {
		*c = commonFolder{path: folder, isSet: true}
	}
	for !c.contains(folder) {
		c.path = c.path[:max(strings.LastIndexByte(c.path, '/'), 0)]
	}
}

func (c *commonFolder) contains(folder string) bool {
	rest, hasPrefix := strings.CutPrefix(folder, c.path)
	return c.isSet && hasPrefix && (c.path == "" || rest == "" || rest[0] == '/')
}
