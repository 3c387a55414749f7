package ownersim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Script is the history of a simulation after its set-up. Its text looks like this:
//
//	seed 7
//	1 episode on nas-a with "photos"
//	2   corrupt a replica
//	3   verify
//	4 tidy up
//
// The seed determines the set-up. Together with the number of a line, it also determines the random choices and the new
// names of that line, so any line can be deleted. A replay skips the operations that have become impossible.
// Lines that start with # are comments.
type Script struct {
	Seed  uint64
	lines []line
}

type line struct {
	number uint64 // positive and unique
	action action
}

// action is an episodeStart, an operation, an edit or tidying. String returns its text in a script.
type action interface {
	fmt.Stringer
	perform(*sim)
}

const (
	seedFormat    = "seed %d"
	episodeFormat = "episode on %s with %q"
)

// String returns the text that [ParseScript] reads.
func (s Script) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, seedFormat+"\n", s.Seed)
	for _, l := range s.lines {
		indent := ""
		if _, inEpisode := l.action.(operation); inEpisode {
			indent = "  "
		}
		fmt.Fprintf(&b, "%2d %s%s\n", l.number, indent, l.action)
	}
	return b.String()
}

// ParseScript reads the text of a Script.
func ParseScript(text string) (Script, error) {
	var rows []string
	for row := range strings.Lines(text) {
		row = strings.TrimSpace(row)
		if row != "" && !strings.HasPrefix(row, "#") {
			rows = append(rows, row)
		}
	}
	if len(rows) == 0 {
		return Script{}, errors.New("the script is empty")
	}
	var script Script
	if _, err := fmt.Sscanf(rows[0], seedFormat, &script.Seed); err != nil {
		return Script{}, fmt.Errorf("read the seed from %q: %w", rows[0], err)
	}
	for _, row := range rows[1:] {
		l, err := parseLine(row)
		if err != nil {
			return Script{}, fmt.Errorf("line %q: %w", row, err)
		}
		if slices.ContainsFunc(script.lines, func(other line) bool { return other.number == l.number }) {
			return Script{}, fmt.Errorf("line %q: another line has the same number", row)
		}
		script.lines = append(script.lines, l)
	}
	return script, nil
}

func parseLine(row string) (line, error) {
	first, text, _ := strings.Cut(row, " ")
	number, err := strconv.ParseUint(first, 10, 32)
	if err != nil || number == 0 {
		return line{}, errors.New("it does not start with a positive number")
	}
	text = strings.TrimSpace(text)
	var start episodeStart
	if _, err := fmt.Sscanf(text, episodeFormat, &start.appliance, &start.share); err == nil {
		return line{number, start}, nil
	}
	for _, a := range namedActions() {
		if a.String() == text {
			return line{number, a}, nil
		}
	}
	return line{}, errors.New("unknown operation")
}

// namedActions lists the actions without arguments, with repetitions.
func namedActions() []action {
	actions := []action{tidying{}, cloneShare}
	episodes := slices.Concat(routines, mishaps, inPlaceRoutines, inPlaceMishaps, vaultStarts, vaultRoutines, vaultMishaps, outsiderRoutines)
	episodes = append(episodes, ignoreEpisode, previewOperations())
	for _, op := range slices.Concat(episodes...) {
		actions = append(actions, op)
	}
	for _, e := range edits {
		actions = append(actions, e)
	}
	return actions
}
