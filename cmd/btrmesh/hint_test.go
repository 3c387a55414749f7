package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

// TestHints_NameExistingCommands checks the commands and flags that the error table suggests.
func TestHints_NameExistingCommands(t *testing.T) {
	table, err := os.ReadFile("../../mesh/control/table.go")
	if err != nil {
		t.Fatal(err)
	}
	hints := regexp.MustCompile(`hint: [^"\\]*?btrmesh ([a-z][^"\\#]*)`).FindAllStringSubmatch(string(table), -1)
	if len(hints) < 30 {
		t.Errorf("only %d hints were found", len(hints))
	}
	for _, hint := range hints {
		if needsRoot(hint[1]) && !strings.Contains(hint[0], "sudo btrmesh") {
			t.Errorf("%s lacks sudo", hint[0])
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

// needsRoot reports whether line starts with a command whose first example uses sudo.
func needsRoot(line string) bool {
	for path, doc := range commandDocs {
		if len(doc.examples) > 0 && strings.HasPrefix(line, path) {
			return strings.HasPrefix(doc.examples[0], "sudo ")
		}
	}
	return false
}
