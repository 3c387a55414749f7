package main

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestFormatVersion(t *testing.T) {
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}
	clean := []debug.BuildSetting{revision, {Key: "vcs.modified", Value: "false"}}
	dirty := []debug.BuildSetting{revision, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		release  string
		settings []debug.BuildSetting
		want     string
	}{
		{"1.2.3", nil, "1.2.3"},
		{"1.2.3", clean, "1.2.3+0123456789ab"},
		{"0.1.0-dev", dirty, "0.1.0-dev+0123456789ab.dirty"},
		{"1.2.3+deb1", clean, "1.2.3+deb1.0123456789ab"},
		{strings.Repeat("1", 70), dirty, strings.Repeat("1", 45) + "+0123456789ab.dirty"},
	} {
		if got := formatVersion(c.release, c.settings); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
