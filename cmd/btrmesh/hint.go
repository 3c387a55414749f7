package main

import (
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// withWholeCommands replaces each hint that is only a flag, such as "--as photos-2", with the command line that
// has this flag. The daemon cannot do so, because it does not know the line.
func withWholeCommands(e *problem.Error, line []string) *problem.Error {
	end := slices.Index(line, "--")
	if end < 0 {
		end = len(line)
	}
	for _, retry := range e.Retries {
		i := slices.IndexFunc(e.Hints, retry.Hint().Equal)
		if i < 0 {
			continue
		}
		words := append(withoutFlag(line[1:end], retry.Flag, retry.Value != ""), retry.Flag)
		if retry.Value != "" {
			words = append(words, retry.Value)
		}
		e.Hints[i] = retry.Hint()
		e.Hints[i].Commands = hint.Line(append(words, line[end:]...)).Commands
	}
	e.Retries = nil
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
