package sharetree

import (
	"path"
	"slices"

	"btrmesh/internal/support/seq"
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
	hasNamesake := slices.ContainsFunc(s.tree.shares, func(other *Share) bool {
		return other.Name == s.Name && other.Appliance == s.Appliance && other.PoolName != s.PoolName && other.PoolName != ""
	})
	if hasNamesake {
		return s.Address()
	}
	return s.Name
}

// IsCalled reports whether given is NAME or POOL:NAME of s.
func (s *Share) IsCalled(given string) bool {
	name := path.Clean(given) // shell completion appends a slash
	return name == s.Name || name == s.Address()
}

// Select returns those of the shares that are called by one of the names.
func Select(among []*Share, names ...string) []*Share {
	return seq.Filter(among, func(s *Share) bool { return slices.ContainsFunc(names, s.IsCalled) })
}
