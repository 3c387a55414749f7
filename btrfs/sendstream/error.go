package sendstream

import (
	"errors"
	"fmt"
)

// ErrInvalid matches every error caused by a malformed or truncated stream. It does not
// match I/O errors from the underlying reader or writer.
var ErrInvalid = errors.New("invalid send stream")

// ErrTooMuch is matched when a stream takes more space than Limits.MaxSpace. It
// wraps ErrInvalid.
var ErrTooMuch = fmt.Errorf("%w: space limit exceeded", ErrInvalid)

// ErrDiverged means that a resent stream does not start with the commands already
// applied, so the receiver must start over. It does not match ErrInvalid.
var ErrDiverged = errors.New("send stream differs from the interrupted stream")

// Error describes a violation of the stream format and its location.
type Error struct {
	Offset  int64  // byte offset of the command in the stream
	Command Type   // 0 for the stream header, or if the type was not read yet
	Rule    string // the violated rule; a constant string, suitable as a counter key
	Err     error  // the details, nil if there are none
}

// Error returns a message with the offset, command, rule and details.
func (e *Error) Error() string {
	text := fmt.Sprintf("send stream at byte %d: ", e.Offset)
	if e.Command != 0 {
		text += e.Command.String() + ": "
	}
	text += e.Rule
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Is reports true for ErrInvalid.
func (e *Error) Is(target error) bool { return target == ErrInvalid }

// Unwrap returns the details, such as io.ErrUnexpectedEOF.
func (e *Error) Unwrap() error { return e.Err }

// ruleError returns an *Error for a violated rule. The Reader adds the location.
func ruleError(rule string) error { return &Error{Rule: rule} }

// breachf is breach with details.
func ruleErrorf(rule, format string, args ...any) error {
	return &Error{Rule: rule, Err: fmt.Errorf(format, args...)}
}
