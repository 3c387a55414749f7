package drills

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A hint is a btrmesh command that the program suggested.
type hint struct {
	appliance string
	args      []string
}

func (h hint) String() string { return h.appliance + "$ btrmesh " + strings.Join(h.args, " ") }

var (
	hintCommand   = regexp.MustCompile(`(?:^|: |  )(?:sudo )?btrmesh ([^#]+)`)
	hintAppliance = regexp.MustCompile(`\bon (nas-\w+): `)
	shellWord     = regexp.MustCompile(`'[^']*'|\S+`)
)

// parseHints returns the commands in the lines that an appliance printed.
func parseHints(appliance string, lines []string) []hint {
	var hints []hint
	unjoined := strings.ReplaceAll(strings.Join(lines, "\n"), "; ", "\n") // piped output joins its warnings
	for line := range strings.SplitSeq(unjoined, "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "usage: ") {
			continue
		}
		on := appliance
		if other := hintAppliance.FindStringSubmatch(line); other != nil {
			on = other[1]
		}
		for part := range strings.SplitSeq(line, " && ") {
			command := hintCommand.FindStringSubmatch(part)
			if command == nil {
				continue
			}
			h := hint{appliance: on}
			for _, word := range shellWord.FindAllString(command[1], -1) {
				h.args = append(h.args, strings.Trim(word, "'"))
			}
			hints = append(hints, h)
		}
	}
	return hints
}

func TestParseHints_FindsCommandAndAppliance(t *testing.T) {
	got := parseHints("nas-a", []string{
		"btrmesh: error: not everything was copied.",
		"btrmesh: hint: btrmesh ping nas-b",
		"to fail back, first on nas-b: sudo btrmesh handover photos --to nas-a",
		"  hint      sudo btrmesh rollback photos --to '2026-12-20 14:00'  # returns the whole share",
	})
	want := []hint{
		{"nas-a", []string{"ping", "nas-b"}},
		{"nas-b", []string{"handover", "photos", "--to", "nas-a"}},
		{"nas-a", []string{"rollback", "photos", "--to", "2026-12-20 14:00"}},
	}
	equal := func(a, b hint) bool { return a.appliance == b.appliance && slices.Equal(a.args, b.args) }
	if !slices.EqualFunc(got, want, equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}
