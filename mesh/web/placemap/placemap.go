// Package placemap lays out the map of who copies to whom: this appliance on the left, and one row for
// each other place, grouped by site.
package placemap

import (
	"cmp"
	"fmt"
	"slices"
)

const (
	// MaxRows is the number of other places, or else of sites, that a map can show.
	MaxRows = 8
	// MaxArcs is the number of links between other places that the wide map can show.
	MaxArcs = 6
)

// Place is a node of the map.
type Place struct {
	ID, Name, Note, Icon, Site string
	Absent                     bool // offline or unplugged
	Out, In                    int  // shares that this appliance sends to it, and receives from it

	Writer string // of a vault of another appliance
}

// Link says that one of the other places copies to another, by their IDs.
type Link struct{ From, To string }

// Map is a layout, in the units of a viewBox.
type Map struct {
	Width, Height int
	Sites         []Site
	Lines         []Line
	Nodes         []Node // this appliance is the first
}

// Box is a rectangle.
type Box struct{ X, Y, Width, Height int }

func (b Box) middle() int { return b.Y + b.Height/2 }

func (b Box) right() int { return b.X + b.Width }

// Site is the background of the places at one site.
type Site struct {
	Box
	Name string
}

// Node is a Place with its position, and with texts that fit.
type Node struct {
	Box
	Place
}

// Line is a path with a label that is centred on X and Y.
type Line struct {
	Path           string
	ToStart, ToEnd bool // where it has arrowheads
	Dotted         bool // nothing is copied over it now
	Label          string
	X, Y           int
}

// Shape holds the measures of a map.
type Shape struct {
	width, rowX, nodeWidth int
	trunkX                 int  // where the lines branch
	isTree                 bool // this appliance is above the rows, not beside them
}

// The shapes for wide and for narrow screens.
var (
	Wide = Shape{width: 960, rowX: 600, nodeWidth: 220, trunkX: 290}
	Tree = Shape{width: 324, rowX: 124, nodeWidth: 190, trunkX: 24, isTree: true}
)

const (
	nodeHeight    = 50
	padding       = 10
	captionHeight = 22
	arcGap        = 18
	textIndent    = 52 // the icon and the margins of a node
)

// Lay returns the map, and false if there is nothing to draw or there are too many sites. It merges the
// places of each site if there are more than MaxRows.
func Lay(shape Shape, self Place, others []Place, links []Link) (Map, bool) {
	groups := bySite(self.Site, others)
	if len(others) == 0 || len(groups) > MaxRows {
		return Map{}, false
	}
	if len(others) > MaxRows {
		links = nil
		for i, g := range groups {
			if len(g) > 1 {
				groups[i] = []Place{merge(g)}
			}
		}
	}
	m := Map{Width: shape.width}
	m.addHome(shape, self, groups[0])
	for _, g := range groups[1:] {
		m.addSite(shape, g)
	}
	for _, row := range m.Nodes[1:] {
		m.connect(shape, row)
	}
	if !shape.isTree && len(links) <= MaxArcs {
		m.addArcs(links)
	}
	return m, true
}

// bySite groups places. The first group is that of home, and may be empty.
func bySite(home string, places []Place) [][]Place {
	groups := [][]Place{nil}
	index := map[string]int{home: 0}
	for _, p := range places {
		if _, isKnown := index[p.Site]; !isKnown {
			index[p.Site] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[p.Site]] = append(groups[index[p.Site]], p)
	}
	return groups
}

func merge(places []Place) Place {
	all := Place{Name: fmt.Sprint(len(places), " places"), Note: "All connected", Icon: places[0].Icon, Site: places[0].Site}
	absent := 0
	for _, p := range places {
		all.Out += p.Out
		all.In += p.In
		if p.Absent {
			absent++
			all.Note = fmt.Sprint(absent, " not connected")
		}
	}
	all.Absent = absent == len(places)
	return all
}

// addHome adds this appliance and the other places at its site.
func (m *Map) addHome(shape Shape, self Place, places []Place) {
	y := padding
	if self.Site != "" {
		y += captionHeight
	}
	m.addNode(shape, self, padding, y)
	if shape.isTree {
		y += nodeHeight + padding
	}
	bottom := m.addRows(shape, places, y)
	site := Site{Box{Width: shape.width, Height: max(bottom, m.Nodes[0].Y+nodeHeight+padding)}, self.Site}
	m.Height = site.Height
	switch {
	case shape.isTree:
	case len(places) == 0: // the other sites start beside it
		site.Width = m.Nodes[0].right() + padding
		m.Height = -padding
	default:
		m.Nodes[0].Y = (y + bottom - padding - nodeHeight) / 2
	}
	site.Name = clip(site.Name, site.Width/8)
	m.Sites = append(m.Sites, site)
}

func (m *Map) addSite(shape Shape, places []Place) {
	box := Box{X: shape.rowX - padding, Y: m.Height + padding}
	box.Width = shape.width - box.X
	m.Height = m.addRows(shape, places, box.Y+padding+captionHeight)
	box.Height = m.Height - box.Y
	m.Sites = append(m.Sites, Site{box, clip(cmp.Or(places[0].Site, "Site unknown"), box.Width/8)})
}

// addRows adds places from y downwards, and returns where the next one would start.
func (m *Map) addRows(shape Shape, places []Place, y int) int {
	for _, p := range places {
		m.addNode(shape, p, shape.rowX, y)
		y += nodeHeight + padding
	}
	return y
}

func (m *Map) addNode(shape Shape, p Place, x, y int) {
	p.Name = clip(p.Name, (shape.nodeWidth-textIndent)/8)
	p.Note = clip(p.Note, (shape.nodeWidth-textIndent)/6)
	m.Nodes = append(m.Nodes, Node{Box{x, y, shape.nodeWidth, nodeHeight}, p})
}

func clip(text string, letters int) string {
	if runes := []rune(text); len(runes) > letters {
		return string(runes[:letters-1]) + "…"
	}
	return text
}

// connect joins this appliance to a row. The rows share a trunk, so only the branch has arrowheads.
func (m *Map) connect(shape Shape, row Node) {
	self, y := m.Nodes[0], row.middle()
	isDotted := row.Absent || row.Out+row.In == 0
	start := shape.trunkX + padding
	var trunk string
	switch rise := y - self.middle(); {
	case shape.isTree:
		trunk = fmt.Sprintf("M%d %dV%dq0 10 10 10", shape.trunkX, self.Y+nodeHeight, y-padding)
	case len(m.Nodes) == 2 && rise == 0:
		start = self.right() + 3
	case rise == 0:
		trunk = fmt.Sprintf("M%d %dH%d", self.right(), y, start)
	default:
		bend := max(-padding, min(padding, rise/2))
		trunk = fmt.Sprintf("M%d %dH%dq10 0 10 %dV%dq0 %d 10 %d",
			self.right(), self.middle(), shape.trunkX-padding, bend, y-bend, bend, bend)
	}
	if trunk != "" {
		m.Lines = append(m.Lines, Line{Path: trunk, Dotted: isDotted})
	}
	m.Lines = append(m.Lines, Line{
		Path: fmt.Sprintf("M%d %dH%d", start, y, row.X-3), ToStart: row.In > 0, ToEnd: row.Out > 0, Dotted: isDotted,
		Label: label(shape, row.Place), X: (start + row.X - padding) / 2, Y: y - 8,
	})
}

func label(shape Shape, p Place) string {
	shares := func(n int) string {
		if n == 1 {
			return "1 share"
		}
		return fmt.Sprint(n, " shares")
	}
	switch {
	case p.Out > 0 && p.In > 0 && shape.isTree:
		return fmt.Sprintf("%d out, %d in", p.Out, p.In)
	case p.Out > 0 && p.In > 0:
		return fmt.Sprintf("%s out, %s in", shares(p.Out), shares(p.In))
	case p.Out+p.In > 0:
		return shares(p.Out + p.In)
	case p.Writer != "" && shape.isTree:
		return "not from here"
	case p.Writer != "":
		return "only from " + clip(p.Writer, 24)
	}
	return "no copies"
}

// addArcs draws the links to the right of the rows, each pair of places in its own lane.
func (m *Map) addArcs(links []Link) {
	lane := 0
	for i, l := range links {
		back := slices.Index(links, Link{l.To, l.From})
		from := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.ID == l.From })
		to := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.ID == l.To })
		if from < 1 || to < 1 || (back >= 0 && back <= i) {
			continue
		}
		a, b := m.Nodes[from], m.Nodes[to]
		offset := 7*lane - 17 // keeps the arcs of one node apart
		bend := padding * cmp.Compare(b.Y, a.Y)
		lane++
		path := fmt.Sprintf("M%d %dh%dq10 0 10 %dV%dq0 %d -10 %dH%d",
			a.right()+3, a.middle()+offset, lane*arcGap, bend, b.middle()+offset-bend, bend, bend, b.right()+3)
		m.Lines = append(m.Lines, Line{Path: path, ToStart: back >= 0, ToEnd: true, Dotted: a.Absent || b.Absent})
	}
}
