package task

import (
	"encoding/json"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

// bindingsVersion is the format version of Bindings. Fields may be added without raising it.
const bindingsVersion = 1

// Bindings records what the full paths in a list of ignore patterns meant when it was set. The patterns keep their paths,
// which export uses.
//
// Runs go by the binding. Only a pattern without a living binding is read by guessing.
type Bindings struct {
	Version int `json:"version"`
	// Shares has the ID of the share or part at each path with which a pattern begins.
	Shares map[string]btrfs.UUID `json:"shares,omitempty"`
	// Stems has the ignore.Rule.Stem of each pattern whose wildcards select shares.
	Stems []string `json:"stems,omitempty"`
}

// ParseBindings reads Settings.IgnoreBindings. Text in another format binds nothing, so the patterns go by their paths.
func ParseBindings(text string) Bindings {
	var b Bindings
	if err := json.Unmarshal([]byte(text), &b); err != nil || b.Version != bindingsVersion {
		return Bindings{}
	}
	return b
}

// Encode reverses ParseBindings. Equal bindings give equal text, and none give "".
func (b Bindings) Encode() string {
	if len(b.Shares) == 0 && len(b.Stems) == 0 {
		return ""
	}
	b.Version = bindingsVersion
	b.Stems = slices.Compact(slices.Sorted(slices.Values(b.Stems)))
	text, _ := json.Marshal(b) // it has only strings and UUIDs
	return string(text)
}

// PathOf returns the key in Shares that applies to a rule, or "".
func (b Bindings) PathOf(r ignore.Rule) (longest string) {
	for dir := range b.Shares {
		if _, isInside := r.Cut(dir); isInside && len(dir) > len(longest) {
			longest = dir
		}
	}
	return longest
}

// SelectsShares reports whether the wildcards of a rule start at the root of the machine.
func (b Bindings) SelectsShares(r ignore.Rule) bool {
	_, globs := r.Split()
	return path.IsAbs(r.Glob) && len(globs) > 0 && slices.Contains(b.Stems, r.Stem())
}
