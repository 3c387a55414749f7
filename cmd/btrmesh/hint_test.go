package main

import (
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

func TestWithWholeCommands(t *testing.T) {
	for _, c := range []struct {
		line string
		hint hint.Hint
		want string
	}{
		{"failover photos", hint.Again("--as", "photos-2"), "sudo btrmesh failover photos --as photos-2"},
		{"restore t --as photos --yes", hint.Again("--as", "photos-2"), "sudo btrmesh restore t --yes --as photos-2"},
		{"restore t --as=photos", hint.Again("--as", "my photos"), "sudo btrmesh restore t --as 'my photos'"},
		{"restore -- -a", hint.Again("--overwrite", ""), "sudo btrmesh restore --overwrite -- -a"},
		{"task list", hint.Status, "btrmesh status"},
	} {
		e := withWholeCommands(problem.Usage("failed.").Hint(c.hint), strings.Fields("btrmesh "+c.line))
		if e.Hints[0].String() != c.want {
			t.Errorf("hint %q for %q = %q, want %q", c.hint, c.line, e.Hints[0], c.want)
		}
	}
}
