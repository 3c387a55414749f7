package sharetree

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/state"
)

// Address returns POOL:NAME, or only the name if the pool is unknown.
func (s *Share) Address() string {
	if s.PoolName == "" {
		return s.Name
	}
	return s.PoolName + ":" + s.Name
}

// Operand returns the shortest name that tells s from the other shares of its appliance.
func (s *Share) Operand() string {
	if s.hasNamesake {
		return s.Address()
	}
	return s.Name
}

func (tree *Tree) markNamesakes() {
	pools := make(map[location]int, len(tree.shares))
	for _, s := range tree.shares {
		if isFirstInPool := s == s.node.Items[0]; isFirstInPool && s.PoolName != "" {
			pools[location{appliance: s.Appliance, name: s.Name}]++
		}
	}
	for _, s := range tree.shares {
		s.hasNamesake = pools[location{appliance: s.Appliance, name: s.Name}] > 1
	}
}

// IsCalled reports whether given is NAME or POOL:NAME of s.
func (s *Share) IsCalled(given string) bool {
	name := path.Clean(given) // shell completion appends a slash
	return spelling.Equal(name, s.Name) || spelling.Equal(name, s.Address())
}

// Select returns those of the shares that are called by one of the names.
func Select(among []*Share, names ...string) []*Share {
	return seq.Filter(among, func(s *Share) bool { return slices.ContainsFunc(names, s.IsCalled) })
}

// CutPool reads a name that the owner typed as POOL/NAME.
func CutPool(given string) (pool, name string, found bool) { return strings.Cut(given, "/") }

// Qualify replaces each name that is the Operand of an existing share of an appliance by its Address. A subvolume that the
// tree lacks then cannot make it ambiguous.
func (tree *Tree) Qualify(appliance certs.ID, names []string) []string {
	addresses := map[string]string{}
	for _, s := range seq.Filter(tree.On(appliance), func(s *Share) bool { return !s.IsGone() }) {
		addresses[s.Operand()] = s.Address()
	}
	qualified := make([]string, len(names))
	for i, name := range names {
		qualified[i] = cmp.Or(addresses[name], name)
	}
	return qualified
}

// TasksCalled returns the stored tasks, in any phase, whose share IsCalled given.
func TasksCalled(all []state.Task, given string) []state.Task {
	return seq.Filter(all, func(t state.Task) bool {
		recorded := Share{PoolName: t.PoolName, Name: t.Share}
		return recorded.IsCalled(given)
	})
}

// PathOfPart returns the path of a part in s. It reports false for a path that a restore must not create, as a faulty peer may report.
func (s *Share) PathOfPart(part *Share) (string, bool) {
	rel, isInside := strings.CutPrefix(part.Name, s.Name+"/")
	return rel, isInside && filepath.IsLocal(rel) && path.Clean(rel) == rel
}
