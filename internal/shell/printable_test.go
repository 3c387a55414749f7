package shell

import (
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestEscapePath_RoundTrips(t *testing.T) {
	parts := rapid.SampledFrom([]string{`\`, `\x`, "x", "5c", "2f", "e9", "\xe9", "é", "\n", "\u009b", "\ufffd"})
	rapid.Check(t, func(t *rapid.T) {
		raw := strings.Join(rapid.SliceOf(parts).Draw(t, "parts"), "")
		if text := EscapePath(raw); UnescapePath(text) != raw || !utf8.ValidString(text) || Plain(text) != text {
			t.Fatalf("%q is escaped as %q", raw, text)
		}
	})
	if name := `café a\b\x2d`; EscapePath(name) != name {
		t.Errorf("%s is escaped as %s", name, EscapePath(name))
	}
}
