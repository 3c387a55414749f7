package placemap

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// spread returns n places, spread over the given number of sites, of which the first is home.
func spread(n, sites int) (places []Place) {
	for i := range n {
		name := fmt.Sprint("nas-", i)
		places = append(places, Place{ID: name, Name: name, Site: fmt.Sprint("site ", i%sites), Out: 1})
	}
	return places
}

func overlaps(a, b Box) bool {
	return a.X < b.right() && b.X < a.right() && a.Y < b.Y+b.Height && b.Y < a.Y+a.Height
}

func contains(outer, inner Box) bool {
	return outer.X <= inner.X && outer.Y <= inner.Y && inner.right() <= outer.right() && inner.Y+inner.Height <= outer.Y+outer.Height
}

func TestLay_PutsEachNodeInItsSite(t *testing.T) {
	for _, c := range []struct {
		home                 string
		places, sites, nodes int
	}{
		{"site 0", 1, 1, 2},
		{"home", 1, 1, 2},
		{"", 3, 2, 4},
		{"site 0", 8, 3, 9},
		{"site 0", 30, 3, 4},
		{"site 0", 30, 8, 9},
		{"site 0", 30, 9, 0},
		{"site 0", 0, 1, 0},
	} {
		for _, shape := range []Shape{Wide, Tree} {
			m, isDrawn := Lay(shape, Place{Site: c.home}, spread(c.places, c.sites), nil)
			if len(m.Nodes) != c.nodes || isDrawn != (c.nodes > 0) {
				t.Errorf("%+v: %d nodes", c, len(m.Nodes))
			}
			for i, n := range m.Nodes {
				isOwn := func(s Site) bool {
					return s.Name == n.Site && contains(s.Box, n.Box) && contains(Box{0, 0, m.Width, m.Height}, s.Box)
				}
				if !slices.ContainsFunc(m.Sites, isOwn) || slices.ContainsFunc(m.Nodes[:i], func(o Node) bool { return overlaps(o.Box, n.Box) }) {
					t.Errorf("%+v: misplaced %+v in %+v", c, n, m)
				}
			}
		}
	}
}

func TestLay_Arrows(t *testing.T) {
	others := []Place{{ID: "b", Name: strings.Repeat("b", 40), Out: 2, In: 1}, {ID: "c", In: 1, Absent: true}, {ID: "d"}}
	m, _ := Lay(Wide, Place{}, others, []Link{{"b", "c"}, {"c", "b"}, {"d", "b"}, {"b", "gone"}})
	var got []string
	for _, l := range m.Lines {
		if l.Label != "" || l.ToEnd {
			got = append(got, fmt.Sprint(l.Label, "|", l.ToStart, l.ToEnd, l.Dotted))
		}
	}
	want := []string{
		"2 shares out, 1 share in|true true false", "1 share|true false true", "no copies|false false true",
		"|true true true", "|false true false",
	}
	if !slices.Equal(got, want) || !strings.HasSuffix(m.Nodes[1].Name, "…") {
		t.Errorf("got %q and the name %q, want %q", got, m.Nodes[1].Name, want)
	}
}
