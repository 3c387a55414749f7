package web

import (
	"strings"
	"testing"

	"btrmesh/internal/phrase"
)

// testRoots knows the web UI of this appliance and of nas-b.
func testRoots(appliance string) string {
	return map[string]string{"": "/", "nas-b": "https://b.example:8443/backup/"}[appliance]
}

func render(t *testing.T, name string, p page) string {
	t.Helper()
	var out strings.Builder
	if err := parseTemplates("", testRoots, phrase.Text.String)[name].ExecuteTemplate(&out, "frame", &p); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		_, rest, found := strings.Cut(text, part)
		if !found {
			t.Fatalf("%q is missing from %s", part, text)
		}
		text = rest
	}
}
