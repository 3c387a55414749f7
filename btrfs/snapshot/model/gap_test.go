package model

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
)

func TestLastBeforeGaps(t *testing.T) {
	lacking := func(inodes ...uint64) Snapshot {
		var gaps []btrfs.Gap
		for _, inode := range inodes {
			gaps = append(gaps, btrfs.Gap{Path: fmt.Sprint(inode), Inode: inode})
		}
		return Snapshot{Condition: Intact, Provenance: Provenance{Gaps: btrfs.DescribeGaps(gaps)}}
	}
	// many lacks more files than a record can name.
	many := func(first, last uint64) Snapshot {
		var inodes []uint64
		for inode := first; inode <= last; inode++ {
			inodes = append(inodes, inode)
		}
		return lacking(inodes...)
	}
	for name, c := range map[string]struct {
		history []Snapshot
		want    []int
	}{
		"no gap":           {[]Snapshot{lacking(), lacking()}, nil},
		"lasting gap":      {[]Snapshot{lacking(), lacking(), lacking(1), lacking(1)}, []int{1}},
		"ended gap":        {[]Snapshot{lacking(), lacking(1), lacking()}, nil},
		"two gaps":         {[]Snapshot{lacking(), lacking(1), lacking(1), lacking(1, 2)}, []int{0, 2}},
		"never readable":   {[]Snapshot{lacking(1), lacking(1)}, nil},
		"damaged fallback": {[]Snapshot{lacking(), {Condition: Damaged}, {Condition: Damaged}, lacking(1)}, []int{0, 2}},
		"modified":         {[]Snapshot{lacking(), {Condition: Modified}, lacking(1)}, []int{0}},
		"many":             {[]Snapshot{lacking(), lacking(), many(1, 900), many(1, 900)}, []int{1}},
		"more unnamed":     {[]Snapshot{lacking(), many(1, 900), many(1, 900), many(1, 901), many(1, 901)}, []int{0, 2}},
		"other unnamed":    {[]Snapshot{lacking(), many(1, 900), many(2, 901)}, []int{0, 1}},
		"once named":       {[]Snapshot{lacking(), lacking(900), lacking(900), many(1, 900)}, []int{0, 2}},
		"once unnamed":     {[]Snapshot{lacking(), lacking(), many(1, 900), lacking(900)}, []int{1, 2}},
	} {
		isNewest := func(i int) bool { return i == len(c.history)-1 }
		if got := LastBeforeGaps(c.history, isNewest); !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}

func TestParseProvenance_RefusesGapOutsideShare(t *testing.T) {
	for _, gaps := range []string{`{"named":[{"path":"../secret"}]}`, `{"unnamed":[{"path":"../secret","files":1}]}`} {
		if _, err := ParseProvenance(`{"version":1,"gaps":` + gaps + `}`); err == nil || !strings.Contains(err.Error(), "not inside") {
			t.Errorf("%s: got %v", gaps, err)
		}
	}
}
