package model

import (
	"slices"
	"strings"

	"btrmesh/internal/spelling"
)

// AllowedShares is the list of shares in a grant. The zero value allows every share.
type AllowedShares struct {
	Names []string
	// ExactOnly means that Names do not include nested subvolumes; see state.ScopeExact.
	ExactOnly bool
}

// Allows reports whether a replica may have the given name. A listed share includes the subvolumes inside it.
func (a AllowedShares) Allows(replica string) bool {
	if len(a.Names) == 0 || spelling.Contains(a.Names, replica) {
		return true
	}
	return !a.ExactOnly && slices.ContainsFunc(a.Names, func(listed string) bool { return encloses(listed, replica) })
}

// RefusesPart reports whether a replica is refused although it lies inside a listed share.
func (a AllowedShares) RefusesPart(replica string) bool {
	return !a.Allows(replica) && AllowedShares{Names: a.Names}.Allows(replica)
}

// encloses reports whether inner is nested in outer. A relayed name ends with its sources, so photos@nas-a
// encloses photos/raw@nas-a.
func encloses(outer, inner string) bool {
	outer = spelling.Compose(outer)
	inner = spelling.Compose(inner)
	for i, c := range outer {
		if c == '@' && strings.HasPrefix(inner, outer[:i]+"/") && strings.HasSuffix(inner, outer[i:]) {
			return true
		}
	}
	return strings.HasPrefix(inner, outer+"/")
}
