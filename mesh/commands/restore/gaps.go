package restore

import (
	"cmp"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// AllGaps returns the gaps of everything that has been listed.
func (f *Finder) AllGaps() []model.Gap {
	var gaps []model.Gap
	for _, listed := range f.Gaps {
		gaps = append(gaps, listed...)
	}
	for _, s := range f.Shelves {
		gaps = append(gaps, s.gaps...)
	}
	return SortGaps(gaps)
}

// SortGaps sorts gaps in place, and returns them without duplicates.
func SortGaps(gaps []model.Gap) []model.Gap {
	slices.SortFunc(gaps, func(a, b model.Gap) int {
		return cmp.Or(cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Reason, b.Reason))
	})
	return slices.Compact(gaps)
}

// GapsAt returns the gaps that may hide snapshots in one pool of an appliance.
func (f *Finder) GapsAt(appliance certs.ID, pool string) []model.Gap {
	gaps := slices.DeleteFunc(slices.Clone(f.Gaps[appliance]), func(g model.Gap) bool { return g.Pool != "" && g.Pool != pool })
	for _, s := range f.Shelves {
		if s.Copy.ID.Holder == appliance && s.Copy.PoolName == pool {
			gaps = append(gaps, s.gaps...)
		}
	}
	return gaps
}
