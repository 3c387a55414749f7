package drills

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recoveryCommands change where a share is live, or which data it has.
var recoveryCommands = []string{"recover", "rollback", "failover", "handover", "failback", "pool adopt", "appliance replace"}

var (
	placeholder = regexp.MustCompile(`^[A-Z]{3,}$`)
	// laterIntro matches the introduction of a command that depends on an earlier step, or on a machine that btrmesh cannot name.
	laterIntro = regexp.MustCompile(`(?i)\b(then|afterwards|run there)\b[^.]*btrmesh `)
)

// is reports whether the hint runs a command, such as "pool adopt".
func (h hint) is(command string) bool {
	return strings.HasPrefix(strings.Join(h.args, " ")+" ", command+" ")
}

func (h hint) isRecovery() bool { return slices.ContainsFunc(recoveryCommands, h.is) }

func (h hint) hasPlaceholder() bool { return slices.ContainsFunc(h.args, placeholder.MatchString) }

// A rank is the position of a hint among those of one message.
type rank int

const (
	nextStep    rank = iota // it must be accepted
	alternative             // it may be refused, if that error has a hint of its own
	laterStep               // another step comes first, so it need not be possible yet
)

// An advice is a hint that the drills test without following it.
type advice struct {
	hint
	rank rank
}

// adviceIn returns the recovery commands in the lines that an appliance printed. For the hints of a warning or an
// error, withFirst adds the first command of any kind.
func adviceIn(appliance string, lines []string, withFirst bool) []advice {
	var found []advice
	needsOwner := false // as in "first plug in the disk"
	for _, line := range lines {
		hints := parseHints(appliance, []string{line})
		if len(hints) == 0 && strings.HasPrefix(strings.TrimPrefix(line, "btrmesh: hint: "), "first ") {
			needsOwner = true
		}
		isFirst := len(found) == 0
		r := nextStep
		switch {
		case needsOwner || laterIntro.MatchString(line):
			r = laterStep
		case strings.HasPrefix(strings.TrimSpace(line), "or, "), withFirst && !isFirst:
			r = alternative
		}
		for _, h := range hints {
			if (withFirst && isFirst) || h.isRecovery() {
				found = append(found, advice{h, r})
			}
		}
	}
	return found
}

func TestAdviceIn_SelectsFirstAndRecoveryCommands(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		withFirst  bool
		want       []rank
	}{
		{"warning", "btrmesh ping nas-b\nsudo btrmesh sync\nsudo btrmesh recover", true, []rank{nextStep, alternative}},
		{"result", "btrmesh status\nto undo it: sudo btrmesh rollback docs --undo", false, []rank{nextStep}},
		{"two steps", "on nas-b: btrmesh handover docs\nthen: btrmesh failback docs", true, []rank{nextStep, laterStep}},
		{"manual step", "first plug in red\nsudo btrmesh sync", true, []rank{laterStep}},
		{"chain", "sudo btrmesh task archive a && sudo btrmesh task archive b  # why", true, []rank{nextStep, nextStep}},
	} {
		var got []rank
		for _, a := range adviceIn("nas-a", strings.Split(tc.text, "\n"), tc.withFirst) {
			got = append(got, a.rank)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: got the ranks %v, want %v", tc.name, got, tc.want)
		}
	}
}
