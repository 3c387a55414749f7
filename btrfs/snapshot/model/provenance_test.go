package model

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
)

func TestProvenance_OmitsPartsThatDoNotFit(t *testing.T) {
	parts := func(n int, excluded bool) []Part {
		return slices.Repeat([]Part{{Path: "home/<someone>", Share: btrfs.UUID{1}, Snapshot: btrfs.UUID{2}, Excluded: excluded}}, n)
	}
	for name, c := range map[string]struct {
		parts  []Part
		want   int
		listed bool
	}{
		"all fit":         {append(parts(200, false), parts(10, true)...), 210, true},
		"many layers":     {append(parts(200, false), parts(5000, true)...), 200, true},
		"too many shares": {parts(5000, false), 0, false},
	} {
		text, err := Provenance{Version: ProvenanceVersion, ListsParts: true, Parts: c.parts}.Encode()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, err := ParseProvenance(text)
		if err != nil || len(got.Parts) != c.want || got.ListsParts != c.listed {
			t.Errorf("%s: %d parts, listed %v: %v", name, len(got.Parts), got.ListsParts, err)
		}
	}
}

func TestProvenance_KeepsAllConversionsThatFit(t *testing.T) {
	p := Provenance{Version: ProvenanceVersion, ListsParts: true}
	for range maxForks {
		p.Forks = append(p.Forks, Fork{Share: btrfs.UUID{1}})
	}
	const folder = "home/someone"
	for folders := []string{folder}; ConversionsFit(folders); folders = append(folders, folder) {
		p.Conversions = append(p.Conversions, Conversion{Folder: folder, Share: btrfs.UUID{1}})
		p.Converted = append(p.Converted, folder, strings.Repeat("x", 43))
		p.Parts = append(p.Parts, Part{Path: folder, Share: btrfs.UUID{1}})
	}
	text, err := p.Encode()
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseProvenance(text)
	if err != nil || len(p.Conversions) < 300 || !slices.Equal(got.Conversions, p.Conversions) {
		t.Errorf("%d of %d conversions remain: %v", len(got.Conversions), len(p.Conversions), err)
	}
}

func TestParseProvenance_RefusesBadInput(t *testing.T) {
	withPath := func(path string) string { return `{"version":1,"parts":[{"path":"` + path + `"}]}` }
	for _, text := range []string{
		"{", "{}", `{"version":2}`, withPath("../etc"), withPath("/etc"), withPath("."), withPath(""), withPath("a/../b"),
		withPath(strings.Repeat("x", MaxProvenanceBytes)),
	} {
		if _, err := ParseProvenance(text); err == nil {
			t.Errorf("%.60q was accepted", text)
		}
	}
}
