package task

import (
	"testing"

	"btrmesh/btrfs"
)

func TestPatch_EditsTheListOfPatterns(t *testing.T) {
	for _, c := range []struct {
		before string
		edit   IgnoreEdit
		want   string
	}{
		{"", IgnoreEdit{Add: "a"}, "a"},
		{"a\n!b", IgnoreEdit{Add: "c\na"}, "a\n!b\nc"},
		{"a\nb", IgnoreEdit{Remove: "a\nother"}, "b"},
		{"a\nb", IgnoreEdit{Remove: "a", Add: "a"}, "b\na"},
		{"caf\u00e9", IgnoreEdit{Remove: "cafe\u0301"}, ""},
	} {
		patch := Patch{EditIgnore: &c.edit}
		got := patch.Apply(Settings{Ignore: c.before})
		if got.Ignore != c.want || patch.Changing(got) != (Patch{}) {
			t.Errorf("%+v on %q: got %q, want %q and no further change", c.edit, c.before, got.Ignore, c.want)
		}
	}
}

func TestPatch_KeepsTheBindingsOfOtherPatterns(t *testing.T) {
	bound := func(shares map[string]btrfs.UUID) string { return Bindings{Shares: shares}.Encode() }
	before := Settings{Ignore: "/tank/a/tmp\n/tank/b/tmp", IgnoreBindings: bound(map[string]btrfs.UUID{"/tank/a": {1}, "/tank/b": {2}})}
	edit := IgnoreEdit{Add: "/tank/c/tmp", Bindings: bound(map[string]btrfs.UUID{"/tank/c": {3}}), Remove: "/tank/a/tmp"}
	want := Settings{Ignore: "/tank/b/tmp\n/tank/c/tmp", IgnoreBindings: bound(map[string]btrfs.UUID{"/tank/b": {2}, "/tank/c": {3}})}
	if got := (Patch{EditIgnore: &edit}).Apply(before); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
