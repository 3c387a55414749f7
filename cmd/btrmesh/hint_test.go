package main

import (
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

func TestWithWholeCommands(t *testing.T) {
	for _, c := range []struct{ line, hint, want string }{
		{"replica promote photos", "--as photos-2", "sudo btrmesh replica promote photos --as photos-2"},
		{"task restore t --as photos --yes", "--as photos-2", "sudo btrmesh task restore t --yes --as photos-2"},
		{"task restore t --as=photos", "--as 'my photos'", "sudo btrmesh task restore t --as 'my photos'"},
		{"restore -- -a", "--overwrite", "sudo btrmesh restore --overwrite -- -a"},
		{"task list", "btrmesh status", "btrmesh status"},
	} {
		e := withWholeCommands(problem.Usage("failed.").Hint(hint.Text(c.hint)), strings.Fields("btrmesh "+c.line))
		if e.Hints[0].String() != c.want {
			t.Errorf("hint %q for %q = %q, want %q", c.hint, c.line, e.Hints[0], c.want)
		}
	}
}
