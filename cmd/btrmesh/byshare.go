package main

import (
	"slices"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// forEachTask makes a command act on all tasks of a share. It stays ambiguous with any of the flags unless.
func forEachTask(run func(*session) error, unless ...boolFlag) func(*session) error {
	return func(s *session) error {
		err := run(s)
		tasks := fail.TasksOfShare(err)
		if len(tasks) == 0 || slices.ContainsFunc(unless, s.has) {
			return err
		}
		var failures, idle []error
		for _, task := range tasks {
			s.arguments = []string{task}
			switch err := run(s); {
			case s.ctx.Err() != nil:
				return err
			case err != nil && problem.AsError(err).Code == problem.CodeNotRunning:
				idle = append(idle, err)
			case err != nil:
				failures = append(failures, problem.AsError(err).Fact("in task %s", task))
			}
		}
		if len(idle) == len(tasks) {
			return idle[0]
		}
		return firstOf(failures)
	}
}

// firstOf returns the first error, which then mentions the others, or nil.
func firstOf(failures []error) error {
	if len(failures) == 0 {
		return nil
	}
	first := problem.AsError(failures[0])
	for _, other := range failures[1:] {
		first = first.Fact("also: %s", problem.AsError(other).Msg)
	}
	return first
}

// withAlternatives adds a hint for each task or replica that an ambiguous argument may mean: the command
// line with that name in its place.
func withAlternatives(e *problem.Error, line []string) *problem.Error {
	given := e.Args["name"]
	choices := e.Args["found"]
	isList := slices.Contains([]string{"task", "replica"}, e.Args["kind"]) && strings.Contains(choices, "\n")
	hasChoices := e.Code == problem.CodeAmbiguous && isList
	if archived := e.Args["archived"]; e.Code == problem.CodeTaskNotFound && archived != "" {
		given = e.Args["task"]
		choices = archived
		hasChoices = true
	}
	at := slices.Index(line[1:], given) + 1
	isRepeated := slices.Contains(line[at+1:], given) // then the argument cannot be told from a flag's value
	if !hasChoices || at == 0 || isRepeated {
		return e
	}
	for choice := range strings.SplitSeq(choices, "\n") {
		words := slices.Clone(line)
		words[at] = shell.WithoutDash(choice)
		e = e.Hint(hint.Line(words[1:]))
	}
	return e
}
