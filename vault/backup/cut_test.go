package backup

import (
	"slices"
	"testing"

	"btrmesh/btrfs/snapshot/inodes"
)

func TestBlobSizes_GrowWithTheFile(t *testing.T) {
	for size, want := range map[int64]blobSizes{
		0:           {small: 64 << 10, minimum: 512 << 10},
		4 << 30:     {small: 64 << 10, minimum: 512 << 10},
		4<<30 + 1:   {small: 128 << 10, minimum: 512 << 10},
		64 << 30:    {small: 1 << 20, minimum: 1 << 20},
		maxFileSize: {small: 8 << 20, minimum: 4 << 20},
	} {
		if got := blobSizesFor(size); got != want {
			t.Errorf("%d bytes: got %+v, want %+v", size, got, want)
		}
	}
}

func TestRanges_Coverage(t *testing.T) {
	list := []inodes.Range{{Start: 10, End: 20}, {Start: 30, End: 40}}
	for r, rest := range map[inodes.Range][]inodes.Range{
		{Start: 0, End: 10}:  {{Start: 0, End: 10}},
		{Start: 12, End: 18}: nil,
		{Start: 20, End: 30}: {{Start: 20, End: 30}},
		{Start: 15, End: 35}: {{Start: 20, End: 30}},
		{Start: 5, End: 50}:  {{Start: 5, End: 10}, {Start: 20, End: 30}, {Start: 40, End: 50}},
	} {
		if got := uncovered(list, r); !slices.Equal(got, rest) {
			t.Errorf("uncovered(%v) = %v, want %v", r, got, rest)
		}
		if got := coveredBytes(list, r) + coveredBytes(rest, r); got != r.Len() {
			t.Errorf("both parts of %v have %d bytes", r, got)
		}
	}
}

func TestLargestHoles_DropsOnlyAboveTheLimit(t *testing.T) {
	large := inodes.Range{End: 1 << 20}
	holes := []inodes.Range{large}
	for i := range int64(maxHoles) {
		holes = append(holes, inodes.Range{Start: 2<<20 + i*8192, End: 2<<20 + i*8192 + 4096})
	}
	if got := largestHoles(holes[:maxHoles]); len(got) != maxHoles {
		t.Errorf("kept %d of %d holes", len(got), maxHoles)
	}
	if got := largestHoles(holes); !slices.Equal(got, []inodes.Range{large}) {
		t.Errorf("kept %d holes, want only the large one", len(got))
	}
}
