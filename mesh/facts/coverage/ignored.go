package coverage

import (
	"path"
	"slices"

	"btrmesh/internal/ignore"
	"btrmesh/internal/machine/mounts"
)

// anyName stands for every entry of a directory, because only a wildcard matches it.
const anyName = "\x00"

// Filter selects the files that a task leaves out of a share.
type Filter struct {
	ignore.Filter
	Task, Policy string
}

// Omission is a pattern that leaves out a folder, with the task that has it. Policy is empty if the task has none.
type Omission struct {
	Pattern, Task, Policy string
}

// ignores reports whether every task of s leaves out the entries of one of its directories, and returns one of the reasons.
func (s Share) ignores(dir mounts.Location) (omission Omission, isIgnored bool) {
	folder, _ := s.At.Rel(dir)
	for _, f := range s.Filters {
		omission = Omission{Pattern: f.PatternFor(path.Join(folder, anyName)), Task: f.Task, Policy: f.Policy}
		if omission.Pattern == "" {
			return Omission{}, false
		}
	}
	return omission, len(s.Filters) > 0
}

// copiesFile reports whether a task of s copies one of its files. A share that is about to be copied has no filters yet.
func (s Share) copiesFile(file mounts.Location) bool {
	name, _ := s.At.Rel(file)
	takesIt := func(f Filter) bool { return f.PatternFor(name) == "" }
	return s.IsCopied && (len(s.Filters) == 0 || slices.ContainsFunc(s.Filters, takesIt))
}
