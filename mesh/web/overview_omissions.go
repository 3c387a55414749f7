package web

import (
	"cmp"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// filteredPlace is a vault that leaves files out. The overview only names it, and its page has the patterns.
type filteredPlace struct {
	placeColumn
	URL        string // empty for the vault of another appliance
	IsUncopied bool   // some of the files have no known current copy
}

func filteredPlacesOf(st control.Status) (places []filteredPlace) {
	for _, p := range st.Protection {
		for _, c := range seq.Filter(p.Copies, func(c control.Copy) bool { return say.LeftOutOf(c) != "" }) {
			column := placeColumn{c.Appliance, c.Pool}
			i := slices.IndexFunc(places, func(known filteredPlace) bool { return known.placeColumn == column })
			if i < 0 {
				i = len(places)
				places = append(places, filteredPlace{placeColumn: column})
			}
			if vault, isVault := model.VaultOf(c.Pool); isVault && c.Appliance == st.Node.Appliance {
				places[i].URL = vaultURL(vault)
			}
			places[i].IsUncopied = places[i].IsUncopied || c.IgnoredUncopied
		}
	}
	slices.SortFunc(places, func(a, b filteredPlace) int {
		return cmp.Or(cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool))
	})
	return places
}

// omissionsIn has a sentence for each list of patterns that a vault of this appliance leaves out.
func (l locale) omissionsIn(pool string, subjects []subject) []string {
	var shares []control.Protection
	for _, of := range subjects {
		if of.Protection != nil && of.Replica == nil {
			p := *of.Protection
			p.Copies = seq.Filter(p.Copies, func(c control.Copy) bool { return c.Appliance == l.Self && c.Pool == pool })
			shares = append(shares, p)
		}
	}
	return say.Omissions(shares, func(string) string { return l.Place(l.Self, pool) })
}
