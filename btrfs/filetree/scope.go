package filetree

import "slices"

// Spot is a path, alone or with everything below it.
type Spot struct {
	Path  string `cbor:"1,keyasint"`
	Below bool   `cbor:"2,keyasint,omitzero"`
}

func (s Spot) contains(name string) bool {
	rel, isInside := Rel(s.Path, name)
	return isInside && (s.Below || rel == ".")
}

// Scope is a set of paths. Its spots are in the order of [Compare], and none contains another.
type Scope []Spot

// NewScope returns the union of spots, and reorders them.
func NewScope(spots []Spot) Scope {
	slices.SortFunc(spots, func(a, b Spot) int { return Compare(a.Path, b.Path) })
	var scope Scope
	for _, spot := range spots {
		last := len(scope) - 1
		if last >= 0 && scope[last].contains(spot.Path) {
			scope[last].Below = scope[last].Below || spot.Below
		} else {
			scope = append(scope, spot)
		}
	}
	return scope
}

// IsValid checks a scope from an untrusted source.
func (s Scope) IsValid() bool {
	isMalformed := func(spot Spot) bool { return !ValidPath(spot.Path) }
	return !slices.ContainsFunc(s, isMalformed) && slices.Equal(s, NewScope(slices.Clone(s)))
}

// From returns s without the spots that a walk has left when it reaches a path.
func (s Scope) From(name string) Scope {
	i, _ := slices.BinarySearchFunc(s, name, func(spot Spot, name string) int { return Compare(spot.Path, name) })
	if i > 0 && s[i-1].contains(name) {
		i--
	}
	return s[i:]
}

// Contains reports whether a path is in s.
func (s Scope) Contains(name string) bool {
	rest := s.From(name)
	return len(rest) > 0 && rest[0].contains(name)
}

// Covers reports whether s contains a path and all below it.
func (s Scope) Covers(name string) bool {
	rest := s.From(name)
	return len(rest) > 0 && rest[0].Below && rest[0].contains(name)
}

// Touches reports whether s contains a path or one below it.
func (s Scope) Touches(name string) bool {
	rest := s.From(name)
	return len(rest) > 0 && (rest[0].contains(name) || Spot{Path: name, Below: true}.contains(rest[0].Path))
}
