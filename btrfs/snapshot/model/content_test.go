package model

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

func TestContentOf(t *testing.T) {
	var (
		kept    = btrfs.UUID{1}
		ignored = btrfs.UUID{2}
		cyclic  = btrfs.UUID{3}
		around  = btrfs.UUID{4}
		missing = btrfs.UUID{5}
	)
	with := func(r ignore.Remainder, parts ...btrfs.UUID) CopiedSubvolume { return CopiedSubvolume{r, parts} }
	arrived := map[btrfs.UUID]CopiedSubvolume{
		kept: with(ignore.SomeFiles), ignored: with(ignore.AllIgnored), cyclic: with(ignore.NoFiles, cyclic), around: with(ignore.NoFiles, kept),
	}
	find := func(id btrfs.UUID) (CopiedSubvolume, bool) {
		part, found := arrived[id]
		return part, found
	}
	for name, c := range map[string]struct {
		top  CopiedSubvolume
		want Content
	}{
		"files at the top":      {with(ignore.SomeFiles, ignored, missing), HoldsFiles},
		"files in a deep part":  {with(ignore.AllIgnored, around), HoldsFiles},
		"only an ignored part":  {with(ignore.NoFiles, ignored), Emptied},
		"only a missing part":   {with(ignore.NoFiles, missing), AwaitsPart},
		"ignored and missing":   {with(ignore.AllIgnored, missing), Emptied},
		"no files, and a cycle": {with(ignore.NoFiles, cyclic), NothingToCopy},
	} {
		if got := ContentOf(c.top, find); got != c.want {
			t.Errorf("%s: content %d, want %d", name, got, c.want)
		}
	}
}
