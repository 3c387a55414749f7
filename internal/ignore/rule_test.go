package ignore

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestRule_Below(t *testing.T) {
	for pattern, want := range map[string]string{
		"/mnt/tank/*/docker":      "[/docker]",
		"!/mnt/*/photos/a/*.iso":  "[!/a/*.iso]",
		"/mnt/**/cache":           "[/**/cache]",
		"/mnt/**/photos/cache":    "[/**/photos/cache /cache]",
		"/mnt/tank/doc*/cache":    "[]",
		"/mnt/*":                  "[]", // it matches the whole share
		"/mnt/**":                 "[]",
		"/mnt/tank/*":             "[]",
		"/mnt/**/*":               "[]",
		"mnt/tank/photos/*/cache": "[]",
	} {
		if got := fmt.Sprint(RuleOf(pattern).Below("/mnt/tank/photos")); got != want {
			t.Errorf("%s gives %s, want %s", pattern, got, want)
		}
	}
}

func TestRule_StemUndoesLiteral(t *testing.T) {
	const dir = `/tank/a[1]*\b`
	if got := RuleOf("/c*/d").From(dir).Stem(); got != dir {
		t.Errorf("got %s, want %s", got, dir)
	}
}

func TestFilter_LongListIsReadableForEarlierReleases(t *testing.T) {
	var text strings.Builder
	for i := range 500 {
		fmt.Fprintf(&text, ".config/application-%d/Service Worker/Cache\n", i)
	}
	patterns, err := Parse(text.String())
	if err != nil {
		t.Fatal(err)
	}
	long := Filter{Patterns: patterns, Caches: true, Part: "raw"}
	stored, err := json.Marshal(long)
	if err != nil {
		t.Fatal(err)
	}
	lastPacked.Store(nil)
	var got Filter
	if err := json.Unmarshal(stored, &got); err != nil || got != long {
		t.Errorf("read back %.80v, %v", got, err)
	}
	var earlier filterFields
	if err := json.Unmarshal(stored, &earlier); err != nil {
		t.Fatal(err)
	}
	if _, err := Parse(string(earlier.Patterns)); err != nil || earlier.Patterns.IsLong() || Filter(earlier).PatternFor("any/file") == "" {
		t.Errorf("an earlier release reads %q, %v", earlier.Patterns, err)
	}
}

func TestFilter_ShortListKeepsItsFormat(t *testing.T) {
	stored, err := json.Marshal(Filter{Patterns: "a\nb", Part: "raw"})
	if want := `{"patterns":"a\nb","part":"raw"}`; err != nil || string(stored) != want {
		t.Errorf("stored %s, %v; want %s", stored, err, want)
	}
}

func TestUnpack_RefusesBadInput(t *testing.T) {
	huge, err := Patterns(strings.Repeat("a", 1<<20)).pack()
	if err != nil {
		t.Fatal(err)
	}
	lastPacked.Store(nil)
	for _, text := range []string{"", "2:", "1:!", "1:AAAA", huge} {
		if got, err := unpack(text); err == nil {
			t.Errorf("%.20q has the patterns %.20q, want an error", text, got)
		}
	}
}
