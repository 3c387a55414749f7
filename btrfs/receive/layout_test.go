package receive

import (
	"strings"
	"testing"
)

func TestEscape_SingleComponent(t *testing.T) {
	for text, want := range map[string]string{
		"photos":        "photos",
		"home/ann":      "home%2Fann",
		"home%2Fann":    "home%252Fann",
		".hidden":       "%2Ehidden",
		"..":            "%2E.",
		"a.b":           "a.b",
		"tab\tand\x7f":  "tab%09and%7F",
		"Fotos Müller!": "Fotos Müller!",
	} {
		if got := escape(text); got != want {
			t.Errorf("escape(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestComponent_InvalidLength(t *testing.T) {
	for _, text := range []string{"", strings.Repeat("x", 256), strings.Repeat("/", 86)} {
		if name, err := component(text); err == nil {
			t.Errorf("component(%.20q) = %q, want an error", text, name)
		}
	}
}
