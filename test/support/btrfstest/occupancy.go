package btrfstest

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
)

// Occupancy mirrors [btrfs.Pool.Occupancy]. It is exact, and files with equal content share their data.
func (f *Fake) Occupancy(context.Context, time.Duration) (btrfs.Occupancy, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	owners := map[string][]uint64{}
	for _, v := range f.volumes {
		for _, content := range v.files {
			owners[content] = append(owners[content], v.id)
		}
	}
	var o btrfs.Occupancy
	for content, ids := range owners {
		slices.Sort(ids)
		o.Groups = append(o.Groups, btrfs.ExtentGroup{Subvolumes: slices.Compact(ids), Bytes: uint64(len(content))})
	}
	return o, nil
}
