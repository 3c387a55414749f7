package task

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/spelling"
)

// IgnoreEdit adds patterns to the list that a copy has, and removes others from it. Each text has one pattern per line.
type IgnoreEdit struct {
	Add      string `json:"add,omitempty"`
	Remove   string `json:"remove,omitempty"`
	Bindings string `json:"bindings,omitempty"` // of Add; the daemon sets them
}

// apply returns s with the edited list. A pattern that it has already keeps its position and its binding.
func (e IgnoreEdit) apply(s Settings) Settings {
	removed := ignore.Patterns(e.Remove).List()
	list := slices.DeleteFunc(s.Filter().Patterns.List(), func(pattern string) bool { return spelling.Contains(removed, pattern) })
	var bindings Bindings
	bindings.take(ParseBindings(s.IgnoreBindings), list)
	kept := len(list)
	for _, pattern := range ignore.Patterns(e.Add).List() {
		if !spelling.Contains(list, pattern) {
			list = append(list, pattern)
		}
	}
	bindings.take(ParseBindings(e.Bindings), list[kept:])
	if edited := strings.Join(list, "\n"); edited != s.Ignore {
		s.Ignore = edited
		s.IgnoreBindings = bindings.Encode()
	}
	return s
}

// take adds the bindings that some patterns have in from.
func (b *Bindings) take(from Bindings, patterns []string) {
	if b.Shares == nil {
		b.Shares = map[string]btrfs.UUID{}
	}
	for _, pattern := range patterns {
		rule := ignore.RuleOf(pattern)
		if dir := from.PathOf(rule); dir != "" {
			b.Shares[dir] = cmp.Or(b.Shares[dir], from.Shares[dir])
		}
		if from.SelectsShares(rule) {
			b.Stems = append(b.Stems, rule.Stem())
		}
	}
}
