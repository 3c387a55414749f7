// Package wire defines the frames, messages, refusals and errors that appliances exchange. It does
// not manage connections, and its only I/O is reading frames.
package wire

import "errors"

var (
	// ErrBadStream means that the received data violates the protocol.
	ErrBadStream = errors.New("bad stream")
	// ErrMisuse means that the caller used a session out of order.
	ErrMisuse = errors.New("session used out of order")
)
