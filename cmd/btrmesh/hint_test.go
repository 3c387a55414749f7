package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

// TestEveryHintIsACommandThatExists reads the table of errors: what a person is told to
// type must not be refused.
func TestEveryHintIsACommandThatExists(t *testing.T) {
	table, err := os.ReadFile("../../mesh/control/table.go")
	if err != nil {
		t.Fatal(err)
	}
	notYet := []string{"task takeback"} // no error that names them can arise yet
	hints := regexp.MustCompile(`hint: [^"\\]*?btrmesh ([a-z][^"\\#]*)`).FindAllStringSubmatch(string(table), -1)
	if len(hints) < 30 {
		t.Errorf("only %d hints were found", len(hints))
	}
	for _, hint := range hints {
		if slices.ContainsFunc(notYet, func(s string) bool { return strings.HasPrefix(hint[1], s) }) {
			continue
		}
		if why := unknownWord(strings.Fields(hint[1])); why != "" {
			t.Errorf("btrmesh %s: there is no %s", hint[1], why)
		}
	}
}

// unknownWord returns the first command or flag of a line that does not exist.
func unknownWord(line []string) string {
	at := &cli.Command{Subcommands: newApp().Commands}
	for _, word := range line {
		flag, isFlag := strings.CutPrefix(word, "--")
		switch {
		case isFlag && !slices.ContainsFunc(at.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), flag) }):
			return word
		case isFlag, len(at.Subcommands) == 0:
			continue
		}
		i := slices.IndexFunc(at.Subcommands, func(c *cli.Command) bool { return c.HasName(word) })
		if i < 0 {
			return word
		}
		at = at.Subcommands[i]
	}
	return ""
}
