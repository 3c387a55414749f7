package task

import (
	"slices"
	"strings"

	"btrmesh/btrfs"
)

// Exclusion is a part that a task leaves out, with the subvolumes inside it.
type Exclusion struct {
	Path      string     // relative to the share of the task
	Subvolume btrfs.UUID // that was last seen there, or zero; Path follows its renames
}

// Exclusions lists the parts that the owner has left out of a task, at any depth. It is a string, so that tasks stay comparable. Each
// entry is the UUID, a slash, the path and a NUL.
type Exclusions string

// Excluding returns the exclusions of some paths.
func Excluding(paths []string) (list Exclusions) {
	for _, path := range paths {
		list = list.With(Exclusion{Path: path})
	}
	return list
}

// All returns the entries.
func (list Exclusions) All() (all []Exclusion) {
	for entry := range strings.SplitSeq(string(list), "\x00") {
		if id, path, isEntry := strings.Cut(entry, "/"); isEntry {
			subvolume, _ := btrfs.ParseUUID(id) // without it, the path decides
			all = append(all, Exclusion{path, subvolume})
		}
	}
	return all
}

// Paths returns the sorted paths.
func (list Exclusions) Paths() (paths []string) {
	for _, e := range list.All() {
		paths = append(paths, e.Path)
	}
	slices.Sort(paths)
	return paths
}

// Covers reports whether a part is left out. subvolume may be zero.
func (list Exclusions) Covers(path string, subvolume btrfs.UUID) bool {
	return slices.ContainsFunc(list.All(), func(e Exclusion) bool {
		return e.isSameAs(Exclusion{path, subvolume}) || strings.HasPrefix(path, e.Path+"/")
	})
}

// Inside returns the exclusions for the task of the part at a path.
func (list Exclusions) Inside(path string) (inside Exclusions) {
	for _, e := range list.All() {
		if rel, isInside := strings.CutPrefix(e.Path, path+"/"); isInside {
			inside += Exclusion{rel, e.Subvolume}.encode()
		}
	}
	return inside
}

// With returns the list with a part in it.
func (list Exclusions) With(part Exclusion) Exclusions { return list.Without(part) + part.encode() }

// Without returns the list without a part.
func (list Exclusions) Without(part Exclusion) (rest Exclusions) {
	for _, e := range list.All() {
		if !e.isSameAs(part) {
			rest += e.encode()
		}
	}
	return rest
}

func (e Exclusion) encode() Exclusions {
	return Exclusions(e.Subvolume.String() + "/" + e.Path + "\x00")
}

func (e Exclusion) isSameAs(other Exclusion) bool {
	return e.Path == other.Path || (e.Subvolume == other.Subvolume && !e.Subvolume.IsZero())
}
