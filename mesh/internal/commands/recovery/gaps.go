package recovery

import (
	"cmp"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/snapshot/model"
)

// allGaps returns the gaps of everything that has been listed.
func (f *finder) allGaps() []model.Gap {
	var gaps []model.Gap
	for _, listed := range f.gaps {
		gaps = append(gaps, listed...)
	}
	for _, s := range f.shelves {
		gaps = append(gaps, s.gaps...)
	}
	return sortGaps(gaps)
}

func sortGaps(gaps []model.Gap) []model.Gap {
	slices.SortFunc(gaps, func(a, b model.Gap) int {
		return cmp.Or(cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Reason, b.Reason))
	})
	return slices.Compact(gaps)
}

// gapsAt returns the gaps that may hide snapshots in one pool of an appliance.
func (f *finder) gapsAt(appliance certs.ID, pool string) []model.Gap {
	gaps := slices.DeleteFunc(slices.Clone(f.gaps[appliance]), func(g model.Gap) bool { return g.Pool != "" && g.Pool != pool })
	for _, s := range f.shelves {
		if s.Copy.ID.Holder == appliance && s.Copy.PoolName == pool {
			gaps = append(gaps, s.gaps...)
		}
	}
	return gaps
}
