package main

import (
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// withWholeCommands replaces each hint that is only a flag, such as "--as photos-2", with the command line that
// has this flag. The daemon cannot do so, because it does not know the line.
func withWholeCommands(e *problem.Error, line []string) *problem.Error {
	for i, hint := range e.Hints {
		if !strings.HasPrefix(hint, "--") {
			continue
		}
		flag, _, hasValue := strings.Cut(hint, " ")
		end := slices.Index(line, "--")
		if end < 0 {
			end = len(line)
		}
		words := []string{withSudo(withoutFlag(line[:end], flag, hasValue)), hint}
		e.Hints[i] = strings.Join(append(words, each(line[end:], shell.Quote)...), " ")
	}
	return e
}

// withoutFlag returns line without a flag and its value.
func withoutFlag(line []string, flag string, hasValue bool) []string {
	var kept []string
	for i := 0; i < len(line); i++ {
		switch {
		case line[i] == flag && hasValue:
			i++
		case line[i] != flag && !strings.HasPrefix(line[i], flag+"="):
			kept = append(kept, line[i])
		}
	}
	return kept
}
