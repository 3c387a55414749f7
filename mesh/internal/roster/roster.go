// Package roster carries out the commands that invite, join, configure and remove appliances.
package roster

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/view"
)

// Service changes the membership of the mesh and the settings of its members.
type Service struct {
	*env.Env
	View *view.Service
}

// NamesOf returns the sorted names of the members in list.
func NamesOf(list []certs.Member) []string {
	var names []string
	for _, m := range list {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}
