package formats

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "append new numbers to "+listPath)

const listPath = "testdata/numbers.txt"

// compare checks the declared numbers against the recorded ones. Each line has the form
// "SCOPE NUMBER: MEANING". It returns the lines to record and the incompatible changes.
func compare(recorded, declared []string) (added, problems []string) {
	owners := map[string]string{} // line by scope and number
	claim := func(line string) bool {
		number, _, _ := strings.Cut(strings.TrimPrefix(line, "retired "), ": ")
		if owner, taken := owners[number]; taken {
			problems = append(problems, fmt.Sprintf("%q reuses the number of %q", line, owner))
			return false
		}
		owners[number] = line
		return true
	}
	for _, line := range recorded {
		claim(line)
		if !strings.HasPrefix(line, "retired ") && !slices.Contains(declared, line) {
			problems = append(problems, fmt.Sprintf("%q was changed or removed", line))
		}
	}
	for _, line := range declared {
		if !slices.Contains(recorded, line) && claim(line) {
			added = append(added, line)
		}
	}
	return added, problems
}

func TestNumbers_OnlyGrow(t *testing.T) {
	text, err := os.ReadFile(listPath)
	if err != nil {
		t.Fatal(err)
	}
	recorded := strings.Split(strings.TrimSpace(string(text)), "\n")
	added, problems := compare(recorded, declaredNumbers(t))
	switch {
	case len(problems) > 0:
		t.Errorf("incompatible changes:\n%s", strings.Join(problems, "\n"))
	case *update:
		list := strings.Join(slices.Concat(recorded, added), "\n") + "\n"
		if err := os.WriteFile(listPath, []byte(list), 0o644); err != nil {
			t.Fatal(err)
		}
	case len(added) > 0:
		t.Errorf("not recorded; run go test ./test/formats -update:\n%s", strings.Join(added, "\n"))
	}
}

func TestCompare(t *testing.T) {
	recorded := []string{"Run 1: Size int64", "retired Run 2: Old string"}
	for _, tt := range []struct {
		name            string
		declared        []string
		added, problems int
	}{
		{"unchanged", []string{"Run 1: Size int64"}, 0, 0},
		{"added", []string{"Run 1: Size int64", "Run 3: New bool"}, 1, 0},
		{"removed", nil, 0, 1},
		{"type changed", []string{"Run 1: Size time.Time"}, 0, 2},
		{"retired number reused", []string{"Run 1: Size int64", "Run 2: Old string"}, 0, 1},
		{"declared twice", []string{"Run 1: Size int64", "Run 3: A bool", "Run 3: B bool"}, 1, 1},
	} {
		added, problems := compare(recorded, tt.declared)
		if len(added) != tt.added || len(problems) != tt.problems {
			t.Errorf("%s: added %q, problems %q", tt.name, added, problems)
		}
	}
}
