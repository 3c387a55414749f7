package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"btrmesh/internal/problem"
	"btrmesh/test/support/ptytest"
)

func TestInterrupt_StopsPrompt(t *testing.T) {
	silent, person, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &session{ctx: ctx, in: silent}
	_, err = s.typed()
	if code, ok := errors.AsType[exitError](err); !ok || code != problem.ExitInterrupted {
		t.Errorf("the question ends with %v", err)
	}
	if err := errors.Join(person.Close(), silent.Close()); err != nil {
		t.Error(err)
	}
}

// typist answers the first prompt that is written to it.
type typist struct{ answer func() error }

func (t typist) Write(prompt []byte) (int, error) { return len(prompt), t.answer() }

func TestRecoveryKey_IsHiddenWhileItIsTyped(t *testing.T) {
	const key = "8NGC-0YQR-S08W-4BK4-0JYD-G4XZ-QE0V-7WMN"
	for _, input := range []string{key, "RECOVERY SHEET for vault usb of nas-a\n\n  Recovery key  " + key} {
		terminal, err := ptytest.Open(80)
		if err != nil {
			t.Fatal(err)
		}
		if err := terminal.Echo(); err != nil {
			t.Fatal(err)
		}
		owner := typist{sync.OnceValue(func() error { return terminal.Type(input) })}
		line := cli.NewContext(cli.NewApp(), flag.NewFlagSet("", flag.ContinueOnError), nil)
		s := &session{ctx: t.Context(), line: line, in: terminal.TTY, err: screen{w: owner}}
		got, readErr := s.recoveryKey()
		after, settingsErr := unix.IoctlGetTermios(int(terminal.TTY.Fd()), unix.TCGETS)
		shown, err := terminal.Finish()
		if err := errors.Join(readErr, settingsErr, err); err != nil {
			t.Fatal(err)
		}
		if got != input || strings.Contains(shown, key) {
			t.Errorf("read %q, and the terminal shows %q", got, shown)
		}
		if after.Lflag&unix.ECHO == 0 {
			t.Error("the echo stays off")
		}
	}
}
