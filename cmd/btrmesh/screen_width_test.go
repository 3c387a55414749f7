package main

import (
	"io"
	"testing"

	"btrmesh/test/support/ptytest"
)

func TestScreen_DetectsWidth(t *testing.T) {
	p, err := ptytest.Open(77)
	if err != nil {
		t.Fatal(err)
	}
	s := newScreen(p.TTY, true)
	if !s.terminal || s.width != 77 || s.colour {
		t.Errorf("screen is %+v", s)
	}
	if _, err := io.WriteString(p.TTY, "hello\n"); err != nil {
		t.Error(err)
	}
	if got, err := p.Finish(); got != "hello\n" || err != nil {
		t.Errorf("terminal got %q, %v", got, err)
	}
}
