// Package ptytest gives tests a pseudo-terminal, so that a program prints what a person would see.
package ptytest

import (
	"io"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Terminal is a pseudo-terminal whose output is collected.
type Terminal struct {
	TTY    *os.File // for the program under test
	person *os.File // the other end
	output chan string
}

// Open opens a pseudo-terminal of the given width. Echo is off, because the kernel could interleave it with
// the program's output.
func Open(width int) (*Terminal, error) {
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, err
	}
	fd := int(control.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		return nil, err
	}
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: uint16(width)}); err != nil {
		return nil, err
	}
	tty, err := os.OpenFile("/dev/pts/"+strconv.Itoa(n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, err
	}
	settings, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}
	settings.Lflag &^= unix.ECHO
	if err := unix.IoctlSetTermios(fd, unix.TCSETS, settings); err != nil {
		return nil, err
	}
	p := &Terminal{TTY: tty, person: control, output: make(chan string, 1)}
	go func() {
		text, _ := io.ReadAll(control) // ends with EIO when the terminal is closed
		p.output <- strings.ReplaceAll(string(text), "\r\n", "\n")
		_ = control.Close()
	}()
	return p, nil
}

// Echo makes the terminal show what is typed, as a real one does unless the program turns that off.
func (p *Terminal) Echo() error {
	fd := int(p.TTY.Fd())
	settings, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return err
	}
	settings.Lflag |= unix.ECHO
	return unix.IoctlSetTermios(fd, unix.TCSETS, settings)
}

// Type queues a line of input for the program.
func (p *Terminal) Type(line string) error {
	_, err := io.WriteString(p.person, line+"\n")
	return err
}

// Finish closes the terminal and returns what was written to it.
func (p *Terminal) Finish() (string, error) {
	err := p.TTY.Close()
	return <-p.output, err
}
