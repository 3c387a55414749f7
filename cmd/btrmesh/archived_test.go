package main

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
)

func TestAlternatives_NameEachArchivedTask(t *testing.T) {
	for _, tasks := range [][]string{{"docs-nas-b"}, {"docs-nas-b", "docs-usb"}} {
		e := problem.Fail(problem.CodeTaskNotFound, "task", "docs", "archived", tasks)
		hints := withAlternatives(e, strings.Fields("btrmesh task disable docs --release")).Hints
		for _, name := range tasks {
			if want := "sudo btrmesh task disable " + name + " --release"; !slices.Contains(hints.Strings(), want) {
				t.Errorf("the hints %q lack %q", hints, want)
			}
		}
	}
}
