//go:build root

package inplace_test

import (
	"testing"

	"btrmesh/btrfs"
)

func TestRevert_KeepsFilesThatMayBeUnnamedGaps(t *testing.T) {
	for folder, want := range map[btrfs.GapFolder]string{
		{Path: ".", Files: 1}:               "./gap",
		{Path: "a", Files: 1}:               "./a/gap",
		{Path: "a", Files: 1, Nested: true}: "./a/b/gap ./a/gap",
		{Path: ".", Files: 1, Nested: true}: "./a/b/gap ./a/gap ./gap",
	} {
		c := newRevertCase(t, "mkdir -p a/b; echo old >a/f", "mkdir a/new; echo new | tee a/f {.,a,a/b,a/new}/gap")
		c.request.Gaps.Unnamed = []btrfs.GapFolder{folder}
		c.revert()
		c.wantOutput("cat a/f; find . -name gap | LC_ALL=C sort", "old "+want)
	}
}
