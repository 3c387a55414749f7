package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/testkit/ptytest"
	"btrmesh/mesh/control"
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
	if code, ok := errors.AsType[exitError](err); !ok || code != control.ExitInterrupted {
		t.Errorf("the question ends with %v", err)
	}
	if err := errors.Join(person.Close(), silent.Close()); err != nil {
		t.Error(err)
	}
}

func TestRecoveryKey_IsShownWhileItIsTyped(t *testing.T) {
	const key = "8NGC-0YQR-S08W"
	terminal, err := ptytest.Open(80)
	if err != nil {
		t.Fatal(err)
	}
	if err := terminal.Echo(); err != nil {
		t.Fatal(err)
	}
	typed := make(chan error, 1)
	time.AfterFunc(100*time.Millisecond, func() { typed <- terminal.Type(key) }) // a hidden prompt has turned the echo off by then
	line := cli.NewContext(cli.NewApp(), flag.NewFlagSet("", flag.ContinueOnError), nil)
	s := &session{ctx: t.Context(), line: line, in: terminal.TTY, err: screen{w: io.Discard}}
	got, readErr := s.recoveryKey()
	shown, err := terminal.Finish()
	if err := errors.Join(readErr, <-typed, err); err != nil {
		t.Fatal(err)
	}
	if got != key || !strings.Contains(shown, key) {
		t.Errorf("read %q, and the terminal shows %q", got, shown)
	}
}
