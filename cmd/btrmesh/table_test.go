package main

import (
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"
	"pgregory.net/rapid"
)

func tableOf(titles []string, rows ...row) *table {
	return newTable(titles, rows, func(r row) row { return r })
}

// sampleTable has a wide column, a number and multi-byte characters.
func sampleTable() *table {
	return tableOf([]string{"NAME", ">SIZE", "ID", "~NOTE"},
		row{true, []cell{
			textCell("größte"), textCell("10.0 TiB"), textCell("QH3T6YP"),
			textCell("a note that is longer than the rest of the line"),
		}},
		row{false, []cell{textCell("b"), textCell("1 B"), textCell("Z4MDK7Q"), textCell("")}})
}

// printed returns a table as a terminal of a width shows it.
func printed(tab *table, width int) string { return tab.text(screen{width: width}, true) }

func TestTable_AlignsAndTruncates(t *testing.T) {
	want := "" +
		"    NAME        SIZE  ID       NOTE\n" +
		"  * größte  10.0 TiB  QH3T6YP  a note that is longer than t…\n" +
		"    b            1 B  Z4MDK7Q  -\n"
	if got := printed(sampleTable(), 60); got != want {
		t.Errorf("table is\n%swant\n%s", got, want)
	}
	if got := printed(sampleTable(), 200); strings.Contains(got, "…") {
		t.Errorf("wide table is shortened:\n%s", got)
	}
}

func TestTable_AlignsWideCharactersAndNeverCutsNames(t *testing.T) {
	tab := tableOf([]string{"SHARE", ">SIZE"},
		row{cells: []cell{textCell("写真"), textCell("1 B")}},
		row{cells: []cell{textCell("Vide\u0301os"), textCell("2 B")}},
		row{cells: []cell{textCell("family-photos"), textCell("3 B")}})
	want := "" +
		"    SHARE          SIZE\n" +
		"    写真            1 B\n" +
		"    Vide\u0301os          2 B\n" +
		"    family-photos   3 B\n"
	if got := printed(tab, 16); got != want {
		t.Errorf("table is\n%swant\n%s", got, want)
	}
}

func TestTable_FitsScreen(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var rows []row
		for range rapid.IntRange(1, 5).Draw(rt, "rows") {
			text := rapid.StringMatching(`[a-zä写]{0,60}`)
			rows = append(rows, row{false, []cell{textCell(text.Draw(rt, "a")), textCell(rapid.StringMatching(`[0-9]{1,8}`).Draw(rt, "b")), textCell(text.Draw(rt, "c"))}})
		}
		tab := tableOf([]string{"~A", ">B", "~C"}, rows...)
		for line := range strings.Lines(printed(tab, 40)) {
			if n := runewidth.StringWidth(strings.TrimSuffix(line, "\n")); n > 40 {
				rt.Fatalf("line of %d: %q", n, line)
			}
		}
	})
}

func TestTable_StripsControlCharacters(t *testing.T) {
	tab := tableOf([]string{"NAME", "NOTE"}, row{false, []cell{textCell("a\tb"), textCell("c\nd\x1b[2J")}})
	if got, want := tab.tsv(true), "name\tnote\na b\tc d [2J\n"; got != want {
		t.Errorf("TSV is %q", got)
	}
	if got := printed(tab, 80); strings.ContainsAny(got, "\x1b\t") {
		t.Errorf("table is %q", got)
	}
}

func TestWantsColour_HonoursOverrides(t *testing.T) {
	for _, c := range []struct {
		name, noColor, force, term string
		terminal, plain, want      bool
	}{
		{"a terminal", "", "", "xterm", true, false, true},
		{"a pipe", "", "", "xterm", false, false, false},
		{"NO_COLOR", "1", "", "xterm", true, false, false},
		{"a dumb terminal", "", "", "dumb", true, false, false},
		{"--no-color", "", "1", "xterm", true, true, false},
		{"CLICOLOR_FORCE", "", "1", "dumb", false, false, true},
		{"CLICOLOR_FORCE=0", "", "0", "xterm", false, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("NO_COLOR", c.noColor)
			t.Setenv("CLICOLOR_FORCE", c.force)
			t.Setenv("TERM", c.term)
			if got := wantsColour(c.terminal, c.plain); got != c.want {
				t.Errorf("colour is %v", got)
			}
		})
	}
}

func TestTable_OmitsOptionalColumnsBeforeTruncating(t *testing.T) {
	history := table{
		titles: []string{"RUN", "?TOOK", "?RATE", "~RESULT"},
		rows:   []row{{cells: []cell{textCell("1"), textCell("2s"), textCell("5 MiB/s"), textCell("ok; delta saved 32.0 MiB")}}},
	}
	for width, want := range map[int]string{
		0:  "    1    2s    5 MiB/s  ok; delta saved 32.0 MiB\n",
		40: "    1    2s    ok; delta saved 32.0 MiB\n",
		20: "    1    ok; delta …\n",
	} {
		if got := history.text(screen{width: width}, false); got != want {
			t.Errorf("width %d: %q, want %q", width, got, want)
		}
	}
}
