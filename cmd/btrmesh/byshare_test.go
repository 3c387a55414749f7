package main

import (
	"context"
	"slices"
	"testing"

	"btrmesh/internal/problem"
)

func TestForEachTask_RunsAllAndKeepsFailures(t *testing.T) {
	var ran []string
	err := forEachTask(func(s *session) error {
		switch ran = append(ran, s.arg(0)); s.arg(0) {
		case "photos":
			return problem.Fail(problem.CodeAmbiguous, "name", "photos", "kind", "task", "tasks", []string{"b", "c", "d"})
		case "b":
			return problem.Errorf(problem.CodeRunFailed, "b failed.")
		}
		return nil
	})(&session{ctx: context.Background(), arguments: []string{"photos"}})
	if !slices.Equal(ran, []string{"photos", "b", "c", "d"}) || err == nil || err.Error() != "b failed." {
		t.Errorf("ran %v; error: %v", ran, err)
	}
}

func TestWithAlternatives_RepeatsTheCommand(t *testing.T) {
	e := problem.Fail(problem.CodeAmbiguous, "name", "my photos", "kind", "replica", "found", []string{"my photos@a", "my photos@b"})
	got := withAlternatives(e, []string{"/bin/btrmesh", "restore", "my photos", "--as", "$x"}).Hints
	want := []string{"sudo btrmesh restore 'my photos@a' --as '$x'", "sudo btrmesh restore 'my photos@b' --as '$x'"}
	if !slices.Equal(got.Strings(), want) {
		t.Errorf("hints: %q", got)
	}
}
