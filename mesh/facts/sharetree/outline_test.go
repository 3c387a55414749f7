package sharetree

import (
	"slices"
	"strings"
	"testing"
)

func TestOutline_Nesting(t *testing.T) {
	listing := strings.Fields("tank:photos/2026/raw/x tank:photos-old tank:photos tank:photos/2026/raw ssd:photos/web tank:home/ann")
	o := Arrange(listing, func(address string) (string, string) {
		pool, name, _ := strings.Cut(address, ":")
		return pool, name
	})
	for _, c := range []struct{ pool, name, partOf, around, paths string }{
		{"tank", "photos", "", "", "2026/raw 2026/raw/x"},
		{"tank", "photos-old", "", "", ""},
		{"tank", "photos/2026", "photos", "tank:photos", "raw raw/x"},
		{"tank", "photos/2026/raw/x", "photos", "tank:photos tank:photos/2026/raw", ""},
		{"tank", "photos/not/listed", "photos", "tank:photos", ""},
		{"tank", "home", "", "", "ann"},
		{"tank", "", "", "", ""},
		{"ssd", "photos/web", "", "", ""},
		{"usb", "photos/2026", "", "", ""},
	} {
		n := o.At(c.pool, c.name)
		var paths []string
		for _, part := range n.Parts() {
			paths = append(paths, n.PathTo(part))
		}
		got := []string{n.PartOf(), strings.Join(n.Around(), " "), strings.Join(paths, " ")}
		if want := []string{c.partOf, c.around, c.paths}; !slices.Equal(got, want) {
			t.Errorf("%s:%s: got %q, want %q", c.pool, c.name, got, want)
		}
	}
	if got, want := o.RootNames(), []string{"photos-old", "photos", "photos/web", "home/ann"}; !slices.Equal(got, want) {
		t.Errorf("roots: got %q, want %q", got, want)
	}
}
