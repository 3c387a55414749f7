package phrase

import (
	"context"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"
)

// worded is an error that is already a sentence for the owner.
type worded interface {
	error
	Phrase() Text
}

// Wrap returns an error that matches err, and whose Cause is the formatted sentence with its terms.
func Wrap(err error, format string, args ...any) error {
	return wrappedError{err, Sprintf(format, args...)}
}

type wrappedError struct {
	err  error
	text Text
}

func (e wrappedError) Error() string { return e.text.String() }
func (e wrappedError) Unwrap() error { return e.err }
func (e wrappedError) Phrase() Text  { return e.text }

// Cause returns the text of an error without the jargon of Go's libraries.
func Cause(err error) Text {
	if w, isWorded := err.(worded); isWorded { //nolint:errorlint // a wrapper has more to say
		return w.Phrase()
	}
	jargon, words := findJargon(err)
	if jargon == nil {
		return Of(err.Error())
	}
	return Of(strings.Replace(err.Error(), jargon.Error(), words, 1))
}

// findJargon returns the outermost error of a library in the chain of err, and the words for it.
func findJargon(err error) (jargon error, words string) { //nolint:revive,staticcheck // the error is no failure
	if request, ok := errors.AsType[*url.Error](err); ok {
		if errors.Is(request.Err, io.EOF) || errors.Is(request.Err, io.ErrUnexpectedEOF) {
			return request, "the server closed the connection"
		}
		return request, Cause(request.Err).String()
	}
	if operation, ok := errors.AsType[*net.OpError](err); ok {
		return operation, describeOperation(operation)
	}
	for _, timeout := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded} {
		if errors.Is(err, timeout) {
			return timeout, "no answer in time"
		}
	}
	if errors.Is(err, context.Canceled) {
		return context.Canceled, "it was cancelled"
	}
	return nil, ""
}

func describeOperation(operation *net.OpError) string {
	if lookup, ok := errors.AsType[*net.DNSError](operation); ok {
		return "the name " + lookup.Name + " cannot be resolved"
	}
	why := Cause(operation.Err).String()
	if errno, ok := errors.AsType[syscall.Errno](operation); ok {
		why = errno.Error()
	} else if operation.Timeout() {
		why = "no answer in time"
	}
	if operation.Addr == nil {
		return why
	}
	return operation.Addr.String() + ": " + why
}
