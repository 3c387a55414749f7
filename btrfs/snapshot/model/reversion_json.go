package model

import (
	"encoding/json"
	"slices"

	"btrmesh/internal/ignore"
)

// reversionFields is a Reversion without its JSON methods.
type reversionFields Reversion

// storedReversion is the JSON form of a Reversion. Its record has no room for a long list of patterns in every part.
type storedReversion struct {
	reversionFields
	// SamePatterns maps the index of a part to that of an earlier one that has its patterns.
	SamePatterns map[int]int `json:"same_patterns,omitempty"`
}

// MarshalJSON stores each long list of patterns once.
func (r Reversion) MarshalJSON() ([]byte, error) {
	stored := storedReversion{reversionFields: reversionFields(r), SamePatterns: map[int]int{}}
	stored.Parts = slices.Clone(r.Parts)
	for i, part := range r.Parts {
		if !part.Ignored.Patterns.IsLong() {
			continue
		}
		first := slices.IndexFunc(r.Parts, func(other RevertedPart) bool { return other.Ignored.Patterns == part.Ignored.Patterns })
		if first < i {
			stored.Parts[i].Ignored.Patterns = ignore.Unknown
			stored.SamePatterns[i] = first
		}
	}
	return json.Marshal(stored)
}

// UnmarshalJSON reverses MarshalJSON.
func (r *Reversion) UnmarshalJSON(text []byte) error {
	var stored storedReversion
	if err := json.Unmarshal(text, &stored); err != nil {
		return err
	}
	*r = Reversion(stored.reversionFields)
	for i := range r.Parts {
		if first, isSame := stored.SamePatterns[i]; isSame && first >= 0 && first < i {
			r.Parts[i].Ignored.Patterns = r.Parts[first].Ignored.Patterns
		}
	}
	return nil
}

// HasLongPatterns reports whether a part has a filter that is stored packed.
func (r Reversion) HasLongPatterns() bool {
	return slices.ContainsFunc(r.Parts, func(part RevertedPart) bool { return part.Ignored.Patterns.IsLong() })
}
