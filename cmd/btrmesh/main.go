// Command btrmesh replicates btrfs shares between NAS appliances. It is both
// the daemon of an appliance and the command line that talks to it.
package main

import (
	"context"
	"errors"
	"io"
	"os"
	"runtime"
	"slices"
	_ "time/tzdata"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func init() { runtime.LockOSThread() } //nolint:gochecknoinits // only init is sure to run on the main thread

// main leaves the main thread idle. The kernel delivers signals to that thread even while it waits for a file system that
// hangs, and the program would then ignore SIGTERM and Ctrl-C.
func main() {
	code := make(chan int)
	go func() { code <- run(os.Args, os.Stdin, os.Stdout, os.Stderr) }()
	os.Exit(<-code)
}

// run is the whole program: it returns the exit code.
func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	err := execute(args, stdin, stdout, stderr)
	if err == nil {
		return problem.ExitOK
	}
	return report(err, args, stderr)
}

// report prints the error of a command line, and returns its exit code.
func report(err error, args []string, stderr io.Writer) int {
	if silent, ok := errors.AsType[exitError](err); ok {
		return int(silent)
	}
	e := withWholeCommands(withAlternatives(problem.AsError(err), args), args)
	if e.Code == problem.CodeReadOnlyUser || e.Code == problem.CodeSocketDenied { // the daemon does not know the line to suggest
		e.Hints = slices.Insert(e.Hints, 0, hint.Line(args[1:]))
	}
	text := e.Text()
	if wantsJSON(args) {
		text = string(control.EncodeError(e))
	}
	if _, err := io.WriteString(stderr, text); err != nil {
		return problem.ExitFailure // stderr is unusable
	}
	return e.Exit
}

// execute parses the line and runs its command.
func execute(args []string, stdin io.Reader, stdout, stderr io.Writer) error {
	ctx := context.WithValue(context.Background(), lineKey{}, args)
	if last := len(args) - 1; last > 0 && args[last] == completionFlag {
		return complete(ctx, stdout, args[:last])
	}
	app := newApp(rootTopic())
	app.Reader, app.Writer, app.ErrWriter = stdin, stdout, stderr
	ordered, err := reorder(app, args)
	if err != nil {
		return err
	}
	if path, ok := helpRequest(ordered); ok {
		return printHelp(stdout, path, slices.Contains(args, "--all"))
	}
	return app.RunContext(ctx, ordered)
}

// exitError sets the exit code without printing an error. The command has already reported the problem.
type exitError int

func (exitError) Error() string { return "" }

// wantsJSON reports whether errors should be printed as JSON. It works even if args cannot be parsed.
func wantsJSON(args []string) bool {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	return slices.Contains(args, "--json") || slices.Contains(args, "--json=true")
}
