package digest_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs/digest"
)

func TestCommon_TrimsToSharedRange(t *testing.T) {
	entries := func(names ...string) (all []digest.Entry) {
		for _, name := range names {
			all = append(all, digest.Entry{Name: name})
		}
		return all
	}
	for _, c := range []struct {
		here, there, ours, theirs []digest.Entry
		next                      string
	}{
		{entries("a", "b", "c"), entries("b", "c", "d"), entries("a", "b", "c"), entries("b", "c"), digest.After("c")},
		{entries("a"), entries("b", "c", "d"), entries("a"), entries("b", "c", "d"), digest.After("d")},
		{entries("x", "y", "z"), entries("a", "b", "c"), entries(), entries("a", "b", "c"), digest.After("c")},
		{entries("a"), entries("b", "c"), entries("a"), entries("b", "c"), ""},
		{nil, nil, nil, nil, ""},
	} {
		ours, theirs, next := digest.Common(c.here, c.there, 3)
		if diff := cmp.Diff([]any{len(c.ours), len(c.theirs), c.next}, []any{len(ours), len(theirs), next}); diff != "" {
			t.Errorf("%v and %v (-want +got):\n%s", c.here, c.there, diff)
		}
	}
}

func TestCompare_UnreadableDirectory(t *testing.T) {
	damaged, intact := []digest.Entry{{Name: ".", Damaged: true}}, []digest.Entry{{Name: "."}, {Name: "a"}}
	for _, c := range []struct {
		here, there []digest.Entry
		want        digest.What
	}{{damaged, intact, digest.DamagedHere}, {intact, damaged, digest.DamagedThere}} {
		want := []digest.Difference{{Path: "dir", What: c.want}}
		if diff := cmp.Diff(want, digest.Compare("dir", c.here, c.there)); diff != "" {
			t.Errorf("-want +got:\n%s", diff)
		}
	}
}
