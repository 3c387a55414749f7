package btrfs

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestDescribeGaps_FitsAndCoversEveryFile(t *testing.T) {
	for name, pathOf := range map[string]func(i int) string{
		"top":          func(i int) string { return fmt.Sprint(i) },
		"few folders":  func(i int) string { return fmt.Sprintf("d%d/%d", i/1000, i) },
		"many folders": func(i int) string { return fmt.Sprintf("d%d/e%d/%d", i%7, i%900, i) },
		"long names":   func(i int) string { return fmt.Sprintf("%d%s/%d", i%50, strings.Repeat("&", 250), i) },
	} {
		var all []Gap
		for i := range 3000 {
			all = append(all, Gap{Path: pathOf(i), Inode: uint64(257 + i), Offset: 4096})
		}
		gaps := DescribeGaps(all).List().Gaps()
		if gaps.Count() != len(all) || len(gaps.Named) == 0 || recordedBytes(gaps) > 17<<10 {
			t.Errorf("%s: %d files, %d names, %d bytes", name, gaps.Count(), len(gaps.Named), recordedBytes(gaps))
		}
		for _, gap := range all {
			inside := gaps.In(path.Dir(gap.Path))
			isCounted := slices.ContainsFunc(inside.Unnamed, func(folder GapFolder) bool { return folder.Path == "." })
			if !isCounted && !slices.Contains(inside.Files(), path.Base(gap.Path)) {
				t.Fatalf("%s: the directory of %s seems complete", name, gap.Path)
			}
		}
		if DescribeGaps(all[:len(all)-1]).Digest == gaps.Digest {
			t.Errorf("%s: the digest ignores an unnamed file", name)
		}
	}
}

func TestGaps_In(t *testing.T) {
	gaps := Gaps{
		Named:   []Gap{{Path: "dir/a"}, {Path: "dir2/b"}},
		Unnamed: []GapFolder{{Path: "dir2", Files: 5}, {Path: "deep", Files: 7, Nested: true}},
	}
	for dir, want := range map[string]string{
		"": "14 files, such as dir/a, dir2/b", ".": "14 files, such as dir/a, dir2/b", "dir": "a", "other": "",
		"dir2": "6 files, such as b", "dir2/sub": "", "deep": "7 files", "deep/sub": "an unknown number of files",
	} {
		if got := gaps.In(dir).Some(); got != want {
			t.Errorf("in %q: got %q, want %q", dir, got, want)
		}
	}
}
