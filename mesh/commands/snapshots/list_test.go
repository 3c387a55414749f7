package snapshots

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestMerge_CountsEachChangeOnce(t *testing.T) {
	const unknown = -1
	point := func(n byte, added int64) Snapshot {
		return Snapshot{Origin: btrfs.UUID{n}, Taken: time.Unix(int64(n), 0), Changes: &btrfs.Changes{Added: added}}
	}
	frequent := []Snapshot{point(3, 1), point(2, 10), point(1, 30)}
	for name, test := range map[string]struct {
		other []Snapshot
		want  []int64
	}{
		"new place":          {[]Snapshot{point(3, 41)}, []int64{1, 10, 30}},
		"slower place":       {[]Snapshot{point(3, 11), point(1, 30)}, []int64{1, 10, 30}},
		"new place is ahead": {[]Snapshot{point(4, 42)}, []int64{unknown, 1, 10, 30}},
	} {
		var got []int64
		for _, s := range merge([][]Snapshot{frequent, test.other}) {
			got = append(got, cmp.Or(s.Changes, &btrfs.Changes{Added: unknown}).Added)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestMerge_PrefersTheCountOfAWholeCopy(t *testing.T) {
	counted := func(added int64) []Snapshot {
		return []Snapshot{{Origin: btrfs.UUID{1}, Changes: &btrfs.Changes{Added: added}}}
	}
	filtered, whole := counted(0), counted(1)
	for _, lists := range [][][]Snapshot{{filtered, whole}, {whole, filtered}} {
		if got := merge(lists)[0].Changes.Added; got != 1 {
			t.Errorf("%d files were added, want 1", got)
		}
	}
}
