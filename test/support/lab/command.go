package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/test/support/ptytest"
)

// Run runs a client command and returns its output and exit code.
func (a *Appliance) Run(args ...string) (stdout, stderr string, code int) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, a.Binary, append([]string{"--socket", a.Socket()}, args...)...)
	var out, diag bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &diag
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return out.String(), diag.String(), 0
	case ctx.Err() != nil:
		err = ctx.Err() // a hung command must not pass for a refusal
	case errors.As(err, &exit):
		return out.String(), diag.String(), exit.ExitCode()
	}
	a.T.Fatalf("%s: %v", strings.Join(args, " "), err)
	return "", "", 0
}

// Must runs a client command and returns its stdout. It stops the test if the command fails.
func (a *Appliance) Must(args ...string) string {
	a.T.Helper()
	out, diag, code := a.Run(args...)
	if code != 0 {
		a.T.Fatalf("%s: btrmesh %s: exit %d\n%s%s", a.Name, strings.Join(args, " "), code, out, diag)
	}
	return out
}

// Refuses checks that a client command exits with code, prints text to stderr and leaves stdout empty.
func (a *Appliance) Refuses(code int, text string, args ...string) {
	a.T.Helper()
	out, diag, got := a.Run(args...)
	if got != code || !strings.Contains(diag, text) {
		a.T.Errorf("%s: btrmesh %s: exit %d, want %d with %q; got\n%s%s",
			a.Name, strings.Join(args, " "), got, code, text, out, diag)
	}
	if out != "" {
		a.T.Errorf("%s: btrmesh %s: failed, but wrote to stdout: %s", a.Name, strings.Join(args, " "), out)
	}
}

// FindsDamage checks that verify fails, marks a copy on stdout and prints text to stderr.
func (a *Appliance) FindsDamage(text string, args ...string) {
	a.T.Helper()
	out, diag, code := a.Run(append([]string{"verify"}, args...)...)
	if code != problem.ExitFailure || !strings.Contains(out, "✗") || !strings.Contains(diag, text) {
		a.T.Errorf("%s: btrmesh verify %s: exit %d, want a damaged copy with %q; got\n%s%s",
			a.Name, strings.Join(args, " "), code, text, out, diag)
	}
}

// Declines runs a client command on a terminal, and checks that it prints text, asks, and fails if the answer is no.
func (a *Appliance) Declines(text string, args ...string) {
	a.T.Helper()
	screen, exit := a.onTerminal(a.client(args))
	if exit == 0 || !strings.Contains(screen, text) || !strings.Contains(screen, "othing was changed") {
		a.T.Errorf("%s: btrmesh %s did not ask about %q:\n%s", a.Name, strings.Join(args, " "), text, screen)
	}
}

// Proceeds runs a client command on a terminal, and checks that it prints text and succeeds without a question.
func (a *Appliance) Proceeds(text string, args ...string) {
	a.T.Helper()
	if screen, exit := a.onTerminal(a.client(args)); exit != 0 || !strings.Contains(screen, text) {
		a.T.Errorf("%s: btrmesh %s: exit %d, want 0 with %q:\n%s", a.Name, strings.Join(args, " "), exit, text, screen)
	}
}

func (a *Appliance) client(args []string) *exec.Cmd {
	return exec.CommandContext(a.T.Context(), a.Binary, append([]string{"--socket", a.Socket()}, args...)...)
}

// onTerminal runs cmd on a terminal whose user answers no.
func (a *Appliance) onTerminal(cmd *exec.Cmd) (screen string, exit int) {
	a.T.Helper()
	terminal, err := ptytest.Open(500)
	if err != nil {
		a.T.Fatal(err)
	}
	if err := terminal.Type("no"); err != nil {
		a.T.Fatal(err)
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal.TTY, terminal.TTY, terminal.TTY
	exit = startShellJob(a.T, cmd).wait()
	screen, err = terminal.Finish()
	if err != nil {
		a.T.Fatal(err)
	}
	return screen, exit
}

// Items runs a list command with --json and returns the decoded items.
func Items[T any](a *Appliance, args ...string) []T {
	a.T.Helper()
	var answer struct{ Items []T }
	if err := json.Unmarshal([]byte(a.Must(append(args, "--json")...)), &answer); err != nil {
		a.T.Fatalf("%s: %v", strings.Join(args, " "), err)
	}
	return answer.Items
}

func JSONOf[T any](tb testing.TB, text string) T {
	tb.Helper()
	var answer struct{ Item T }
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		tb.Fatalf("%v in %s", err, text)
	}
	return answer.Item
}

func MustRun(tb testing.TB, name string, args ...string) {
	tb.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		tb.Errorf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}
