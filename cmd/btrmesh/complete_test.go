package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestComplete_NeverReachesAnAction(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("BTRMESH_SOCKET", filepath.Join(dir, "no.sock"))
	// An action prints more than single words, or fails for lack of a daemon or of arguments.
	endings := [][]string{nil, {"--"}, {"x", "--"}, {"--", "x"}, {"--yes", "--", "x", "--"}, {"--help", "--"}}
	for _, command := range rootTopic().descendants() {
		for _, ending := range endings {
			line := slices.Concat([]string{"btrmesh"}, strings.Fields(command.path), ending, []string{completionFlag})
			var out, errOut strings.Builder
			code := run(line, strings.NewReader(""), &out, &errOut)
			if code != 0 || errOut.Len() > 0 || strings.Contains(out.String(), " ") {
				t.Errorf("%q exited with %d and printed %q, %q", line, code, &out, &errOut)
			}
			if isFlagTyped := len(ending) == 1; isFlagTyped && !strings.Contains(out.String(), "--json\n") {
				t.Errorf("%q offers %q, want the flags", line, &out)
			}
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("completion left the files %v (%v)", files, err)
	}
}
