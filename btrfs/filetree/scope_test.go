package filetree

import (
	"slices"
	"testing"
)

func TestScope_SelectsPaths(t *testing.T) {
	spots := []Spot{{"b/c/d", false}, {"a.txt", false}, {"b/c", false}, {"a", false}, {"a/x", true}, {"b/c", true}}
	if Scope(spots).IsValid() || (Scope{{"../a", false}}).IsValid() {
		t.Error("a malformed scope is valid")
	}
	scope := NewScope(spots)
	if want := (Scope{{"a", false}, {"a/x", true}, {"a.txt", false}, {"b/c", true}}); !slices.Equal(scope, want) || !scope.IsValid() {
		t.Fatalf("scope is %v, want %v", scope, want)
	}
	type answers struct{ touches, contains, covers bool }
	for name, want := range map[string]answers{
		".":     {touches: true},
		"a":     {touches: true, contains: true},
		"a/w":   {},
		"a/x/y": {true, true, true},
		"b":     {touches: true},
		"b/c":   {true, true, true},
		"b/cc":  {},
	} {
		if got := (answers{scope.Touches(name), scope.Contains(name), scope.Covers(name)}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
