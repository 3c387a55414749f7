package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const maxInputLine = 4096 // bytes

// session holds the arguments, standard streams and daemon client of one command.
type session struct {
	ctx       context.Context //nolint:containedctx // it lives as long as the one command it belongs to
	line      *cli.Context
	arguments []string
	client    *control.Client
	in        io.Reader
	lines     *bufio.Reader // reads in; see typed
	out       screen
	err       screen
	json      bool
	dry       control.Dry
	say.Style

	now    time.Time      // time of the last response; ages are relative to it
	backup *browse.Backup // the place of --from, once it is open
	warned []string       // see warnOnce

	member      string         // whose public facts a command lists; empty for this appliance
	forwardedTo string         // the other appliance that answers the requests, if any
	sheet       []string       // see vaultSheet
	passphrase  string         // once it has been read
	ownership   *control.Owner // see owner
}

// newSession reads the global flags. The caller must call stop to release the signal handler.
func newSession(c *cli.Context, l leaf) (s *session, stop func(), err error) {
	timeout := defaultTimeout
	if l.slow {
		timeout = slowTimeout
	}
	if l.long {
		timeout = 0
	}
	if d := flagTimeout.value(c); d > 0 {
		timeout = d
	}
	// An empty path must not send a command to the default daemon, which may be the wrong one.
	if flagSocket.value(c) == "" && !l.local {
		return nil, nil, problem.Usage("--socket is empty.")
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	plain := flagNoColor.value(c)
	s = &session{
		ctx: ctx, line: c, arguments: c.Args().Slice(), client: control.NewClient(flagSocket.value(c), timeout),
		in: c.App.Reader, out: newScreen(c.App.Writer, plain), err: newScreen(c.App.ErrWriter, plain),
		json: flagJSON.value(c), dry: control.Dry{DryRun: flagDryRun.value(c)},
		Units: flagUnits.value(c), Zone: time.Local,
	}
	if flagUTC.value(c) {
		s.Zone = time.UTC
	}
	return s, stop, nil
}

// arg returns argument i, or "" if there are fewer.
func (s *session) arg(i int) string {
	if i >= len(s.arguments) {
		return ""
	}
	return s.arguments[i]
}

func (s *session) args() []string { return s.arguments }

// each maps items to strings.
func each[Item any](items []Item, text func(Item) string) []string {
	texts := make([]string, 0, len(items))
	for _, item := range items {
		texts = append(texts, text(item))
	}
	return texts
}

// enumerate joins words with commas and puts the conjunction last before the final word.
func enumerate(words []string, last string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	end := len(words) - 1
	return strings.Join(words[:end], ", ") + " " + last + " " + words[end]
}

func (s *session) print(text string) error {
	_, err := io.WriteString(s.out.w, text)
	return err
}

// raw prints a line of JSON unchanged.
func (s *session) raw(line []byte) error { return s.print(string(line) + "\n") }

// say prints a formatted line to stdout.
func (s *session) say(format string, args ...any) error { return s.block(fmt.Sprintf(format, args...)) }

// block prints lines to stdout.
func (s *session) block(lines ...string) error { return s.print(plain(each(lines, s.forwarded)...)) }

// note prints lines to stderr unless --quiet is set.
func (s *session) note(lines ...string) error {
	if s.has(flagQuiet) {
		return nil
	}
	_, err := io.WriteString(s.err.w, plain(each(lines, s.forwarded)...))
	return err
}

// plain returns lines without their control characters.
func plain(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(shell.Plain(line) + "\n")
	}
	return b.String()
}

// terminal returns stdin and reports whether it is a terminal.
func (s *session) terminal() (*os.File, bool) {
	f, ok := s.in.(*os.File)
	return f, ok && term.IsTerminal(int(f.Fd()))
}

// typed returns the next line of stdin. The read cannot be cancelled, so Ctrl-C abandons its goroutine; the
// process exits right afterwards.
func (s *session) typed() (string, error) {
	if s.lines == nil {
		s.lines = bufio.NewReader(io.LimitReader(s.in, maxInputLine))
	}
	var text string
	var err error
	read := make(chan struct{})
	go func() {
		defer close(read)
		text, err = s.lines.ReadString('\n')
	}()
	select {
	case <-s.ctx.Done():
		return "", exitError(problem.ExitInterrupted)
	case <-read:
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", problem.Errorf(problem.CodeUsage, "cannot read stdin: %v.", err)
	}
	if err != nil && len(text) == maxInputLine {
		return "", problem.Usage("the line on stdin must be shorter than %d bytes.", maxInputLine)
	}
	return strings.TrimRight(text, "\r\n"), nil
}

// interactive reports whether a user can see and answer a prompt.
func (s *session) interactive() bool {
	_, terminal := s.terminal()
	return terminal && s.err.terminal
}

// agree prints lines and asks whether to go on with a change that loses no data. It fails without a terminal.
func (s *session) agree(lines []string) error {
	if !s.interactive() {
		return fail.NeedsYes(s.line.Command.Name)
	}
	if _, err := fmt.Fprintf(s.err.w, "%sContinue? [y/N] ", plain(lines...)); err != nil {
		return err
	}
	typed, err := s.typed()
	if err != nil {
		return err
	}
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(typed))) {
		return problem.Errorf(problem.CodeNotConfirmed, "not confirmed. Nothing was changed.")
	}
	return nil
}

// confirm prints lines and requires the user to type name before a change that is hard to undo. noun is the kind of
// object, such as "appliance". It fails without a terminal.
func (s *session) confirm(noun, name string, lines ...string) error {
	if !s.interactive() {
		return fail.NeedsYes(s.line.Command.Name)
	}
	if _, err := fmt.Fprintf(s.err.w, "%sType the %s name (%s) to confirm: ", plain(lines...), noun, shell.Plain(name)); err != nil {
		return err
	}
	typed, err := s.typed()
	if err == nil && strings.TrimSpace(typed) != name {
		err = fail.NotConfirmed(name)
	}
	return err
}

// pause waits for d. It returns false if the command is interrupted.
func (s *session) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.ctx.Done():
		return false
	}
}

// interrupted prints a note about the work that continues and returns the exit code for Ctrl-C.
func (s *session) interrupted(left string) error {
	return errors.Join(s.note(left), exitError(problem.ExitInterrupted))
}
