package lab

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Script is a sequence of steps on real appliances. testdata/scripts/README.md describes its format.
type Script struct {
	Name  string
	Since string // the oldest release that has its commands; only for a script with an upgrade
	Steps []ScriptStep
}

func (s Script) String() string { return s.Name }

type ScriptStep struct {
	Line       int
	host       string
	Verb       string
	Text       string
	Exceptions []Exception
	status     []statusRule // that begin with this step
}

// Exception allows the current code to differ from some releases in one step.
type Exception struct {
	Releases []string
	Facts    []string // names of facts; a final * matches any suffix
	Reason   string
}

var (
	stepLine      = regexp.MustCompile(`^(nas-[a-z]+) ?(\$|[a-z]+) ?(.*)`)
	exceptionLine = regexp.MustCompile(`^  (?:corrected|released) since (\S+) \((.+?)\): (.+)`)
)

// ReadScripts returns the scripts that match a pattern below testdata/scripts.
func ReadScripts(t *testing.T, pattern string) []Script {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("../testdata/scripts", pattern+".txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no script matches %s: %v", pattern, err)
	}
	var scripts []Script
	for _, path := range paths {
		scripts = append(scripts, readScript(t, path))
	}
	return scripts
}

func readScript(t *testing.T, path string) Script {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s := Script{Name: strings.TrimSuffix(filepath.Base(path), ".txt")}
	for i, line := range strings.Split(string(text), "\n") {
		step := stepLine.FindStringSubmatch(line)
		excepted := exceptionLine.FindStringSubmatch(line)
		rules := parseStatusRules(line)
		switch {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "since "):
			s.Since = strings.TrimPrefix(line, "since ")
		case step != nil:
			s.Steps = append(s.Steps, ScriptStep{Line: i + 1, host: step[1], Verb: step[2], Text: step[3]})
		case rules != nil && len(s.Steps) > 0:
			last := &s.Steps[len(s.Steps)-1]
			last.status = append(last.status, rules...)
		case excepted != nil && len(s.Steps) > 0:
			last := &s.Steps[len(s.Steps)-1]
			last.Exceptions = append(last.Exceptions, Exception{strings.Split(excepted[1], ","), strings.Fields(excepted[2]), excepted[3]})
		default:
			t.Fatalf("%s:%d: cannot parse %q", path, i+1, line)
		}
	}
	return s
}
