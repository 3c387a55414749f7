package btrfstest

import (
	"slices"
	"testing"
)

func TestFake_RenameShareMovesNestedShares(t *testing.T) {
	f := NewFake("tank")
	for _, name := range []string{"photos", "photos/raw", "photos2"} {
		if err := f.CreateShare(name); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.RenameShare("photos", "old"); err != nil {
		t.Fatal(err)
	}
	shares, err := f.Shares(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, s := range shares {
		names = append(names, s.Name)
	}
	if want := []string{"old", "old/raw", "photos2"}; !slices.Equal(names, want) {
		t.Errorf("shares are %q, want %q", names, want)
	}
}
