package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cpuguy83/go-md2man/v2/md2man"

	"btrmesh/internal/problem"
)

// exitCodes documents every exit code.
var exitCodes = []struct {
	code    int
	meaning string
}{
	{problem.ExitOK, "Success."},
	{problem.ExitFailure, "A failure that has no more specific code."},
	{problem.ExitUsage, "Invalid command line or configuration, or a confirmation was not given."},
	{problem.ExitNoDaemon, "The local daemon is unreachable."},
	{problem.ExitNotAllowed, "Permission denied, locally or by another appliance."},
	{problem.ExitNotFound, "The named object, such as a share or task, does not exist."},
	{problem.ExitConflict, "The current state does not allow the operation."},
	{problem.ExitUnreachable, "Another appliance is unreachable."},
	{problem.ExitTransfer, "A transfer failed, was cancelled or was paused."},
	{problem.ExitDegraded, "`status --check` found a degraded condition."},
	{problem.ExitCritical, "`status --check` found a critical condition."},
	{problem.ExitFaulty, "A `doctor` check failed."},
	{problem.ExitTimeout, "The daemon did not answer within `--timeout`."},
	{problem.ExitInterrupted, "The command was interrupted, for example by Ctrl-C."},
}

// runManual prints the manual page in roff format.
func runManual(s *session) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%% btrmesh 8 \"\" \"btrmesh %s\" \"System Administration\"\n\n", version)
	fmt.Fprintf(&b, "# NAME\n\nbtrmesh - %s\n\n", appSummary)
	b.WriteString("# SYNOPSIS\n\nbtrmesh COMMAND [ARGUMENTS] [FLAGS]\n\n")
	fmt.Fprintf(&b, "# DESCRIPTION\n\n%s\n\n", appDetails)
	fmt.Fprintf(&b, "# GLOBAL FLAGS\n%s\n", flagsMarkdown(describeFlags(globalFlags())))
	fmt.Fprintf(&b, "# ARGUMENTS\n%s\n", argumentsMarkdown())
	fmt.Fprintf(&b, "# COMMANDS\n%s\n# EXIT STATUS\n\n", commandsMarkdown())
	for _, e := range exitCodes {
		fmt.Fprintf(&b, "**%d**\n: %s\n\n", e.code, e.meaning)
	}
	return s.print(string(md2man.Render([]byte(b.String()))))
}

// argumentSyntax explains the arguments that many commands take. The help of each command repeats these sentences, and
// the manual page and the reference print them once.
var argumentSyntax = []string{taskSyntax, replicaSyntax, pathSyntax, timeSyntax}

func argumentsMarkdown() string { return "\n- " + strings.Join(argumentSyntax, "\n- ") + "\n" }

func withoutSyntax(description string) string {
	for _, syntax := range argumentSyntax {
		description = strings.ReplaceAll(" "+description, " "+syntax, "")
	}
	return strings.TrimSpace(description)
}

// commandsMarkdown describes every command, for the manual page and the reference.
func commandsMarkdown() string {
	var b strings.Builder
	for _, t := range rootTopic().descendants() {
		heading := "##" + strings.Repeat("#", strings.Count(t.path, " "))
		fmt.Fprintf(&b, "\n%s %s\n\n%s\n", heading, t.fullName(), strings.TrimSpace(t.Usage+". "+withoutSyntax(t.description())))
		if !t.isGroup() {
			fmt.Fprintf(&b, "\nUsage: `%s`\n%s", t.synopsis(), flagsMarkdown(slices.Concat(t.doc.choices, t.ownFlags())))
			fmt.Fprintf(&b, "\nExamples:\n\n```sh\n%s\n```\n", strings.Join(t.examples(), "\n"))
		}
	}
	return b.String()
}

func flagsMarkdown(flags []helpEntry) string {
	if len(flags) == 0 {
		return ""
	}
	return "\n" + strings.Join(each(flags, func(e helpEntry) string { return "- `" + e.term + "`: " + e.text + "\n" }), "")
}
