package main

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// hiddenInput reads a secret from the terminal without echo, or from the next line of stdin.
func (s *session) hiddenInput(prompt string) (string, error) { return s.withoutEcho(prompt, s.typed) }

// withoutEcho calls read. On a terminal, it first turns the echo off and prints prompt. Unlike term.ReadPassword, it
// lets read take several lines and end at Ctrl-C.
func (s *session) withoutEcho(prompt string, read func() (string, error)) (string, error) {
	f, isTerminal := s.terminal()
	if !isTerminal {
		return read()
	}
	fd := int(f.Fd())
	usual, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return "", fmt.Errorf("read the terminal's settings: %w", err)
	}
	hidden := *usual
	hidden.Lflag &^= unix.ECHO
	if err := unix.IoctlSetTermios(fd, unix.TCSETS, &hidden); err != nil {
		return "", fmt.Errorf("turn off the terminal's echo: %w", err)
	}
	defer unix.IoctlSetTermios(fd, unix.TCSETS, usual) //nolint:errcheck // fails only if the terminal is gone
	if _, err := fmt.Fprint(s.err.w, prompt+": "); err != nil {
		return "", err
	}
	defer fmt.Fprintln(s.err.w) //nolint:errcheck // the line break that was not echoed
	return read()
}
