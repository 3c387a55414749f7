package ignore

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestFilter_PatternFor(t *testing.T) {
	for _, c := range []struct{ patterns, part, name, want string }{
		{"*.iso", "", "a/b.iso", "*.iso"},
		{"*.iso", "", "a/b.ISO", ""},
		{"/cache", "", "cache/x", "/cache"},
		{"/cache", "", "a/cache/x", ""},
		{"/cache", "raw", "cache/x", ""},
		{"/raw/cache", "raw", "cache/x", "/raw/cache"},
		{"raw", "raw", "x", "raw"},
		{"/mnt/tank/photos/cache/", "", "cache", "/cache/"},
		{"/mnt/tank/photos2/cache", "", "cache", ""},
		{"a/**/b", "", "x/a/b", "a/**/b"},
		{"*.iso\n!keep.iso", "", "keep.iso", ""},
		{"!keep.iso\n*.iso", "", "keep.iso", "*.iso"},
		{"dir\n!dir/keep", "", "dir/keep", "dir"},
		{"dir/*\n!dir/keep", "", "dir/keep/x", ""},
		{"$RECYCLE.BIN", "", "$RECYCLE.BIN/x", "$RECYCLE.BIN"},
		{Line("#recycle"), "", "#recycle/x", `\#recycle`},
		{Line(Literal("/a[1]* ")), "", "a[1]* ", `/a\[1]\*[ ]`},
		{strings.Repeat("**/a*/", 600) + "b", "", strings.Repeat("a/", 1000) + "c", ""}, // backtracking would never end
	} {
		patterns, err := Parse(c.patterns)
		if err != nil {
			t.Fatal(err)
		}
		filter := Filter{Patterns: patterns, Part: c.part}.Within("/mnt/tank/photos", "")
		if got := filter.PatternFor(c.name); got != c.want {
			t.Errorf("%.40q in part %q: %.40q matches %q, want %q", c.patterns, c.part, c.name, got, c.want)
		}
	}
}

func TestFilter_RelocateExceptions(t *testing.T) {
	share := Whereabouts{
		Name:      "photos",
		HasFolder: func(dir string) bool { return slices.Contains([]string{"/raw", "/archive", "/archive/photos"}, dir) },
		Exists:    func(dir string) bool { return slices.Contains([]string{"/srv/tank", "/srv/tank/docs"}, dir) },
	}
	for pattern, want := range map[Patterns]Patterns{
		"!/mnt/tank/photos/*.iso":    "!/*.iso",
		"!/mnt/tank/old/raw/*.iso":   "!/raw/*.iso",
		"!/mnt/photos/photos/a":      "!/photos/a\n!/a",
		"!/srv/tank/docs/raw/*.iso":  "", // it is about another share
		"/mnt/tank/photos/raw/*.iso": "", // it would leave out more
		"!/mnt/tank/photos2/a":       "",
		"!/archive/photos/a":         "",
		"!/photos/a":                 "",
		"!/*/photos/a":               "",
		"!tank/photos/a":             "",
	} {
		got := Filter{Patterns: pattern}.RelocateExceptions(share)
		if want = cmp.Or(want, pattern); got.Patterns != want {
			t.Errorf("%s became %q, want %q", pattern, got.Patterns, want)
		}
	}
}

func TestReadFile_AsPeopleSaveIt(t *testing.T) {
	for _, content := range []string{
		"a\nb", "\ufeffa\r\nb\r\n", "a\rb\r", "# clutter\n\n  a \t\nb\u00a0\n", "# caf\xe9\na\nb", "\xff\xfea\x00\r\x00\n\x00b\x00",
	} {
		if got, err := ReadFile(strings.NewReader(content)); err != nil || got != "a\nb" {
			t.Errorf("%q has the patterns %q, %v", content, got, err)
		}
	}
}

func TestReadFile_RefusesBadInput(t *testing.T) {
	for _, content := range []string{
		"[a", `a\`, "/", "!", "../a", "caf\xe9", "a\x00b\x00", strings.Repeat("a\n", MaxBytes), strings.Repeat("#", MaxFileBytes+1),
	} {
		if got, err := ReadFile(strings.NewReader(content)); err == nil {
			t.Errorf("%.20q has the patterns %.20q, want an error", content, got)
		}
	}
}

func TestFilter_MatchesBothUnicodeForms(t *testing.T) {
	const composed, decomposed = "Vid\u00e9os", "Vide\u0301os"
	for _, pattern := range []Patterns{composed, decomposed, "Vid?os", "*d\u00e9*", "/" + composed} {
		for _, name := range []string{composed, decomposed} {
			if !(Filter{Patterns: pattern}).Top().At(name).IsIgnored() {
				t.Errorf("%+q does not match %+q", pattern, name)
			}
			if (Filter{Patterns: "*\n!" + pattern}).Top().At(name).IsIgnored() {
				t.Errorf("the exception %+q does not keep %+q", pattern, name)
			}
		}
	}
}

func TestFilter_OfAnEarlierSnapshotKeepsItsMeaning(t *testing.T) {
	today := Filter{Patterns: "*\n!caf\u00e9"}
	written, err := json.Marshal(today)
	if err != nil {
		t.Fatal(err)
	}
	for text, isIgnored := range map[string]bool{`{"patterns":"*\n!caf\u00e9"}`: true, string(written): false} {
		var read Filter
		if err := json.Unmarshal([]byte(text), &read); err != nil {
			t.Fatal(err)
		}
		if got := read.Top().At("cafe\u0301").IsIgnored(); got != isIgnored || (read == today) == isIgnored {
			t.Errorf("%s is read as %+v, for which IsIgnored is %t", text, read, got)
		}
	}
}
