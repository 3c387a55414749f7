package model

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func TestLastBeforeGaps(t *testing.T) {
	lacking := func(inodes ...uint64) Snapshot {
		s := Snapshot{Condition: Intact}
		for _, inode := range inodes {
			s.Provenance.Gaps = append(s.Provenance.Gaps, btrfs.Gap{Inode: inode})
		}
		return s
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
	} {
		isNewest := func(i int) bool { return i == len(c.history)-1 }
		if got := LastBeforeGaps(c.history, isNewest); !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}

func TestProvenance_GapsIn(t *testing.T) {
	p := Provenance{Gaps: []btrfs.Gap{{Path: "dir/a"}, {Path: "dir2/b"}}}
	for dir, want := range map[string][]string{"": {"dir/a", "dir2/b"}, ".": {"dir/a", "dir2/b"}, "dir": {"a"}, "other": nil} {
		if got := p.GapsIn(dir); !slices.Equal(got, want) {
			t.Errorf("GapsIn(%q) = %q, want %q", dir, got, want)
		}
	}
}

func TestParseProvenance_RefusesGapOutsideShare(t *testing.T) {
	if _, err := ParseProvenance(`{"version":1,"gaps":[{"path":"../secret"}]}`); err == nil {
		t.Error("the path was accepted")
	}
}
