package restore

import "testing"

func TestPathsIn(t *testing.T) {
	for name, c := range map[string]struct {
		outer, name, want string
	}{
		"part":             {"photos", "photos/2026/raw", "2026/raw"},
		"itself":           {"photos", "photos", ""},
		"similar name":     {"photos", "photos-old/raw", ""},
		"leaves the share": {"photos", "photos/../etc", ""},
		"not clean":        {"photos", "photos//raw", ""},
		"unknown share":    {"", "/raw", ""},
	} {
		if got := pathsIn(c.outer, c.name)[c.name]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
