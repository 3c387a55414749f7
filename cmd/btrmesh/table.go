package main

import (
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"btrmesh/internal/shell"
)

// cell is one value of a table.
type cell struct {
	text string // for a terminal, with units
	raw  string // for TSV, without units
	tone string // see tones
}

// row is a line of a table. mark flags a row about this appliance.
type row struct {
	mark  bool
	cells []cell
}

// table is the output of a list command. A title prefix of ">" right-aligns its column. A narrow terminal omits the columns
// with "?", and shortens those with "~", which must have prose. It never cuts other columns, because owners type their names.
type table struct {
	titles []string
	rows   []row
}

const titlePrefixes = ">?~"

func isFlexible(title string) bool { return title[0] == '~' }

// newTable makes a table with a row for each item. Cells beyond the titles are not shown.
func newTable[Item any](titles []string, items []Item, line func(Item) row) *table {
	t := &table{titles: titles}
	for _, item := range items {
		r := line(item)
		r.cells = r.cells[:len(titles)]
		t.rows = append(t.rows, r)
	}
	return t
}

// withHead returns the rows preceded by a header row.
func (t *table) withHead() []row {
	var head row
	for _, title := range t.titles {
		title = strings.TrimLeft(title, titlePrefixes)
		head.cells = append(head.cells, cell{text: title, raw: strings.ReplaceAll(strings.ToLower(title), " ", "_")})
	}
	return append([]row{head}, t.rows...)
}

// text formats the table in columns two spaces apart, and fits it to the screen as far as its titles allow.
func (t *table) text(s screen, header bool) string {
	widths := t.widths()
	if s.width > 0 {
		t.omitOptional(widths, s.width)
		t.shrink(widths, s.width)
	}
	return t.lines(s, widths, header)
}

// widths returns the width of the longest text in each column.
func (t *table) widths() []int {
	widths := make([]int, len(t.titles))
	for _, r := range t.withHead() {
		for i, c := range r.cells {
			widths[i] = max(widths[i], runewidth.StringWidth(shell.Plain(c.text)))
		}
	}
	return widths
}

func (t *table) lines(s screen, widths []int, header bool) string {
	rows := t.rows
	if header {
		rows = t.withHead()
	}
	var b strings.Builder
	for _, r := range rows {
		b.WriteString(t.line(s, r, widths) + "\n")
	}
	return b.String()
}

// lineWidth returns the width of a line. A column of width 0 is omitted.
func lineWidth(widths []int) int {
	const indent, gap = 4, 2
	total := indent - gap
	for _, w := range widths {
		if w > 0 {
			total += w + gap
		}
	}
	return total
}

// omitOptional sets the widths of optional columns to 0, from the right, until the flexible ones are readable.
func (t *table) omitOptional(widths []int, screen int) {
	const readable = 30
	needed := slices.Clone(widths)
	for i, title := range t.titles {
		if isFlexible(title) {
			needed[i] = min(needed[i], readable)
		}
	}
	for i, title := range slices.Backward(t.titles) {
		if title[0] == '?' && lineWidth(needed) > screen {
			widths[i], needed[i] = 0, 0
		}
	}
}

// shrink repeatedly narrows the widest flexible column until the table fits. It changes nothing if the lines would still wrap.
func (t *table) shrink(widths []int, screen int) {
	const least = 6
	whole := slices.Clone(widths)
	for lineWidth(widths) > screen {
		widest := -1
		for i, title := range t.titles {
			if isFlexible(title) && widths[i] > least && (widest < 0 || widths[i] > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			copy(widths, whole)
			return
		}
		widths[widest]--
	}
}

// line returns one line without trailing spaces.
func (t *table) line(s screen, r row, widths []int) string {
	line := "    "
	if r.mark {
		line = "  * "
	}
	for i, c := range r.cells {
		if widths[i] == 0 {
			continue
		}
		text := shorten(shell.Plain(c.text), widths[i])
		pad := strings.Repeat(" ", widths[i]-runewidth.StringWidth(text))
		if t.titles[i][0] == '>' {
			line += pad + s.paint(c.tone, text) + "  "
		} else {
			line += s.paint(c.tone, text) + pad + "  "
		}
	}
	return strings.TrimRight(line, " ")
}

// shorten truncates text to width columns, ending with an ellipsis.
func shorten(text string, width int) string { return runewidth.Truncate(text, width, "…") }

// tsv formats the table as untruncated tab-separated values with a lower-case header.
func (t *table) tsv(header bool) string {
	rows := t.rows
	if header {
		rows = t.withHead()
	}
	var b strings.Builder
	for _, r := range rows {
		for i, c := range r.cells {
			if i > 0 {
				b.WriteString("\t")
			}
			b.WriteString(shell.Plain(c.raw))
		}
		b.WriteString("\n")
	}
	return b.String()
}
