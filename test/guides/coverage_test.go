package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

// referenceCommands returns the commands that the generated pages of docs/reference describe, and the lines of their shell blocks.
// The root tests follow the console blocks of the other pages.
func referenceCommands(t *testing.T) (commands, examples []string) {
	t.Helper()
	pages, err := filepath.Glob("../../docs/reference/*.md")
	if err != nil {
		t.Fatal(err)
	}
	usage := regexp.MustCompile("(?m)^Usage: `(btrmesh(?: [a-z]+)+)[ `]")
	block := regexp.MustCompile("(?s)```(?:sh|console)\n(.*?)\n```")
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(string(text), "<!-- Generated") {
			continue
		}
		for _, match := range usage.FindAllStringSubmatch(string(text), -1) {
			commands = append(commands, match[1])
		}
		for _, match := range block.FindAllStringSubmatch(string(text), -1) {
			examples = append(examples, strings.Split(match[1], "\n")...)
		}
	}
	if len(commands) == 0 || len(examples) == 0 {
		t.Fatalf("found %d commands and %d examples in the reference", len(commands), len(examples))
	}
	return commands, examples
}

func TestReference_ScriptsCoverEveryCommandAndExample(t *testing.T) {
	separator := regexp.MustCompile(` \| | && | [<>]|'`)
	var played []string
	for _, s := range slices.Concat(lab.ReadScripts(t, "reference/*"), lab.ReadScripts(t, "demo")) {
		for _, step := range s.Steps {
			played = append(played, separator.Split(step.Text, -1)...)
		}
	}
	commands, examples := referenceCommands(t)
	for _, example := range examples {
		if !slices.Contains(played, example) {
			t.Errorf("no script in testdata/scripts/reference runs the example %q", example)
		}
	}
	for _, command := range commands {
		isCall := func(line string) bool { return strings.HasPrefix(strings.TrimPrefix(line, "sudo ")+" ", command+" ") }
		if !slices.ContainsFunc(played, isCall) {
			t.Errorf("no script in testdata/scripts/reference runs the command %q", command)
		}
	}
}
