package carried

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/core/hook"
)

func TestPlanFile_NeverReplacesTheOwnersFile(t *testing.T) {
	const absent = "absent"
	for name, c := range map[string]struct {
		file          File
		local         string
		want, savedAs string
	}{
		"new hook":         {File{Hook: "h", Content: []byte("old")}, absent, "install", "h"},
		"same hook":        {File{Hook: "h", Content: []byte("old")}, "old", "", ""},
		"other hook":       {File{Hook: "h", Content: []byte("old")}, "# own", "differs", "h.recovered-1~"},
		"omitted hook":     {File{Hook: "h", Omitted: "too large"}, absent, "omitted", ""},
		"default settings": {File{Content: []byte("fits")}, "# port = 1\n\n", "install", "config.toml"},
		"own settings":     {File{Content: []byte("fits")}, "port = 1\n", "differs", "config.toml.recovered-1~"},
		"foreign settings": {File{Content: []byte("state")}, absent, "unfit", "config.toml.recovered-1~"},
		"escaping name":    {File{Hook: "../h"}, absent, "error", ""},
	} {
		dir := t.TempDir()
		h := Host{Hooks: hook.Set{Dir: dir}, Config: Config{
			Path: filepath.Join(dir, "config.toml"), Examine: func(content []byte) (string, bool) { return "", string(content) == "fits" },
		}}
		if c.local != absent {
			if err := os.WriteFile(h.path(c.file.Hook), []byte(c.local), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var got, savedAs string
		if p, isNeeded, err := h.planFile(c.file); err != nil {
			got = "error"
		} else if isNeeded {
			got = string(p.Effect)
			savedAs = strings.TrimPrefix(p.SavedAs, dir+"/")
		}
		if got != c.want || savedAs != c.savedAs {
			t.Errorf("%s: got %q as %q, want %q as %q", name, got, savedAs, c.want, c.savedAs)
		}
	}
}
