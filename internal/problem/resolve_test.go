package problem_test

import (
	"errors"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

func TestResolve_UniquePrefix(t *testing.T) {
	names := []string{"photos-nas-b", "photos-nas-c", "vm", "vm-nas-b"}
	names = append(names, "-docs@nas-a")
	for given, want := range map[string]string{
		"vm": "vm", "vm-": "vm-nas-b", "photos-nas-c": "photos-nas-c", shell.Operand("-docs@nas-a"): "-docs@nas-a",
	} {
		if got, err := problem.Resolve("task", given, names); err != nil || got != want {
			t.Errorf("%q is %q, %v, want %q", given, got, err, want)
		}
	}
}

func TestResolve_ListsCandidates(t *testing.T) {
	_, err := problem.Resolve("task", "photos", []string{"photos-nas-c", "vm", "photos-nas-b"})
	e := wantCode(t, err, problem.CodeAmbiguous)
	if e.Exit != 2 || len(e.Facts) != 1 || e.Facts[0].String() != "photos-nas-b, photos-nas-c" {
		t.Errorf("error is %+v", e)
	}
}

func TestResolve_NotFound(t *testing.T) {
	for _, c := range []struct{ kind, given, code, msg string }{
		{"task", "vn-nas-b", problem.CodeTaskNotFound, `there is no task "vn-nas-b". Did you mean vm-nas-b?`},
		{"task", "quite-else", problem.CodeTaskNotFound, `there is no task "quite-else".`},
		{"appliance", "nas-d", problem.CodeApplianceNotFound, "nas-d is not a known appliance."},
	} {
		_, err := problem.Resolve(c.kind, c.given, []string{"vm-nas-b"})
		if e := wantCode(t, err, c.code); e.Msg.String() != c.msg || e.Exit != 5 {
			t.Errorf("error is %+v, want %q", e, c.msg)
		}
	}
	_, err := problem.Resolve("task", "", []string{"vm"})
	wantCode(t, err, problem.CodeUsage)
}

func TestNearest_ToleratesTypos(t *testing.T) {
	names := []string{"task", "share", "pool", "every", "photos"}
	for given, want := range map[string]string{
		"tsak": "task", "evry": "every", "photo": "photos", "frob": "", "x": "", "": "",
	} {
		if got := problem.Nearest(given, names); got != want {
			t.Errorf("nearest to %q is %q, want %q", given, got, want)
		}
	}
}

func TestResolve_SuggestsReplicasOfTheGivenSource(t *testing.T) {
	names := []string{"docs@nas-a", "docs-2@nas-b", "@/home@nas-a", "@/home-2@nas-b", "music@nas-c"}
	for given, want := range map[string]string{
		"docs@nas-b":      "docs-2@nas-b?",
		"docs@nas-b:tank": "docs-2@nas-b?",
		"@/home@nas-b":    "@/home-2@nas-b?",
		"docs@nas-c":      "",
		"docs@nsa-a":      "docs@nas-a?",
	} {
		_, err := problem.Resolve("replica", given, names)
		if _, got, _ := strings.Cut(wantCode(t, err, problem.CodeReplicaNotFound).Msg.String(), "Did you mean "); got != want {
			t.Errorf("the suggestion for %s is %q, want %q", given, got, want)
		}
	}
}

func wantCode(t *testing.T, err error, code string) problem.Error {
	t.Helper()
	e, ok := errors.AsType[*problem.Error](err)
	if !ok || e.Code != code {
		t.Fatalf("error is %v, want code %s", err, code)
	}
	return *e
}
