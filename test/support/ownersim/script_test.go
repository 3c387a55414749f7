package ownersim

import (
	"go/ast"
	"slices"
	"strconv"
	"testing"
)

const exampleScript = `seed 7
 1 episode on nas-b with "Ann's $files"
 2   corrupt a replica
 5   verify
 6   task run --full
14 tidy up
`

func TestParseScript_RoundTrips(t *testing.T) {
	script, err := ParseScript("# a comment\n\n" + exampleScript)
	if err != nil || script.String() != exampleScript {
		t.Errorf("got %v:\n%s", err, script)
	}
}

func TestParseScript_RejectsMistakes(t *testing.T) {
	for _, text := range []string{
		"", "1 write", "seed 1\nwrite", "seed 1\n0 write", "seed 1\n1 dance", "seed 1\n1 write\n1 write", "seed 1\n1 episode on nas-a",
	} {
		if _, err := ParseScript(text); err == nil {
			t.Errorf("accepted %q", text)
		}
	}
}

func TestParseScript_KnowsEveryOperation(t *testing.T) {
	seen := map[string]bool{}
	inspect(t, ".", func(n ast.Node) {
		name, ok := declaredOperation(n)
		if !ok {
			return
		}
		if seen[name] {
			t.Errorf("two operations are named %q", name)
		}
		seen[name] = true
		if _, err := parseLine("1 " + name); err != nil {
			t.Errorf("%s: %v; add its episodes to namedActions", name, err)
		}
	})
	if len(seen) == 0 {
		t.Error("found no operations")
	}
}

// declaredOperation returns the name in a literal of the type operation.
func declaredOperation(n ast.Node) (string, bool) {
	literal, ok := n.(*ast.CompositeLit)
	if !ok {
		return "", false
	}
	if typ, ok := literal.Type.(*ast.Ident); !ok || typ.Name != "operation" {
		return "", false
	}
	quoted, ok := literal.Elts[0].(*ast.BasicLit)
	if !ok {
		return "", false
	}
	name, err := strconv.Unquote(quoted.Value)
	return name, err == nil
}

func TestLine_IsIndependentOfEarlierLines(t *testing.T) {
	choices := func(lines ...uint64) (number uint64, name string) {
		s := &sim{Script: &Script{Seed: 7}}
		for _, l := range lines {
			s.beginLine(l)
			number = s.random.Uint64()
			name = s.newName()
		}
		return number, name
	}
	wantNumber, wantName := choices(1, 2, 3)
	if number, name := choices(3); number != wantNumber || name != wantName {
		t.Errorf("alone, the line chose %d and %q instead of %d and %q", number, name, wantNumber, wantName)
	}
	if number, name := choices(2); number == wantNumber || name == wantName {
		t.Errorf("another line also chose %d or %q", number, name)
	}
}

func TestShrink_KeepsOnlyNecessaryLines(t *testing.T) {
	script, err := ParseScript(exampleScript)
	if err != nil {
		t.Fatal(err)
	}
	short := shrink(script, func(s Script) bool {
		return len(filter(s.lines, func(l line) bool { return slices.Contains([]uint64{2, 14}, l.number) })) == 2
	})
	if short.String() != "seed 7\n 2   corrupt a replica\n14 tidy up\n" {
		t.Errorf("got:\n%s", short)
	}
}

func TestSymptomOf(t *testing.T) {
	for output, want := range map[string]string{
		"PASS\n": "",
		"    sim.go:9: seed 7: deleted after 3m2s: photos (abcd, good true)\n  steps:": "deleted after photos",
		"--- FAIL\npanic: index out of range [3]\n":                                    "index out of range",
	} {
		if got := symptomOf(output); got != want {
			t.Errorf("symptomOf(%q) = %q, want %q", output, got, want)
		}
	}
}
