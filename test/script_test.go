package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// script is a sequence of steps on real appliances. testdata/scripts/README.md describes its format.
type script struct {
	name  string
	since string // the oldest release that has its commands
	steps []scriptStep
}

type scriptStep struct {
	line       int
	host       string
	verb       string
	text       string
	exceptions []exception
}

// exception allows the current code to differ from some releases in one step.
type exception struct {
	releases []string
	facts    []string // names of facts; a final * matches any suffix
	reason   string
}

var (
	stepLine      = regexp.MustCompile(`^(nas-[a-z]+) ?(\$|[a-z]+) ?(.*)`)
	exceptionLine = regexp.MustCompile(`^  (?:corrected|released) since (\S+) \((.+?)\): (.+)`)
)

// readScripts returns the scripts that match a pattern below testdata/scripts.
func readScripts(t *testing.T, pattern string) []script {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata/scripts", pattern+".txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no script matches %s: %v", pattern, err)
	}
	var scripts []script
	for _, path := range paths {
		scripts = append(scripts, readScript(t, path))
	}
	return scripts
}

func readScript(t *testing.T, path string) script {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s := script{name: strings.TrimSuffix(filepath.Base(path), ".txt")}
	for i, line := range strings.Split(string(text), "\n") {
		step := stepLine.FindStringSubmatch(line)
		excepted := exceptionLine.FindStringSubmatch(line)
		switch {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "since "):
			s.since = strings.TrimPrefix(line, "since ")
		case step != nil:
			s.steps = append(s.steps, scriptStep{line: i + 1, host: step[1], verb: step[2], text: step[3]})
		case excepted != nil && len(s.steps) > 0:
			last := &s.steps[len(s.steps)-1]
			last.exceptions = append(last.exceptions, exception{strings.Split(excepted[1], ","), strings.Fields(excepted[2]), excepted[3]})
		default:
			t.Fatalf("%s:%d: cannot parse %q", path, i+1, line)
		}
	}
	return s
}

// referenceCommands returns the commands that docs/reference describes, and the lines of its shell blocks.
func referenceCommands(t *testing.T) (commands, examples []string) {
	t.Helper()
	pages, err := filepath.Glob("../docs/reference/*.md")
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
	for _, s := range slices.Concat(readScripts(t, "reference/*"), readScripts(t, "demo")) {
		for _, step := range s.steps {
			played = append(played, separator.Split(step.text, -1)...)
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
