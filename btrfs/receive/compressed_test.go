package receive

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func extent(inode uint64, offset, length int64) btrfs.Extent {
	return btrfs.Extent{Inode: inode, Offset: offset, Len: length}
}

func TestTrimCovered_Ranges(t *testing.T) {
	all := []btrfs.Extent{extent(257, 0, 3000), extent(257, 4096, 4096), extent(257, 8192, 808), extent(258, 0, 10)}
	for _, c := range []struct {
		name string
		e    btrfs.Extent
		want []btrfs.Extent
	}{
		{"the first alone", extent(257, 0, 4096), all[1:]},
		{"two", extent(257, 0, 8192), all[2:]},
		{"all of a file", extent(257, 0, 1<<20), all[3:]},
		{"another file", extent(256, 0, 1<<20), all},
		{"nothing before it", extent(257, 4096, 1<<20), all},
		{"nothing", extent(257, 0, 0), all},
		{"a part", extent(257, 0, 1000), append([]btrfs.Extent{extent(257, 1000, 2000)}, all[1:]...)},
	} {
		t.Run(c.name, func(t *testing.T) {
			if left := trimCovered(slices.Clone(all), c.e); !slices.Equal(left, c.want) {
				t.Errorf("remaining: %v, want %v", left, c.want)
			}
		})
	}
}
