package rest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
)

// ErrNoVaultThen means that a friend has no files of the requested time, or no longer has all of them.
var ErrNoVaultThen = errors.New("the host cannot show that time")

// ErrTurnedAway is the error of a Dialer that has been refused, possibly because the server is just restarting.
// Such a request is repeated only briefly.
var ErrTurnedAway = fmt.Errorf("%w", backend.ErrDenied)

const turnedAwayPatience = 20 * time.Second

// ErrAppendOnly accompanies backend.ErrDenied if a server accepts the login, but not a deletion.
var ErrAppendOnly = errors.New("the server is append-only; turn that mode off")

// errForbidden is also the answer to overwriting a file.
var errForbidden = fmt.Errorf("%w", backend.ErrDenied)

// request is idempotent.
type request struct {
	method string
	path   string // relative to the repository
	query  url.Values
	header http.Header
	body   []byte
}

// temporaryError is a failure that a repetition may not have. It keeps only the text of its cause, which could
// otherwise be mistaken for a missing or short file.
type temporaryError struct{ reason string }

func (e temporaryError) Error() string { return backend.ErrUnavailable.Error() + ": " + e.reason }
func (e temporaryError) Unwrap() error { return backend.ErrUnavailable }

func interrupted(cause error) error { return temporaryError{cause.Error()} }

// do sends r and passes a successful response to read. It repeats both until they succeed, fail for good or exhaust the patience.
func (c *Client) do(ctx context.Context, operation string, r request, read func(*http.Response) error) error {
	if !c.asOf.IsZero() {
		if r.method != http.MethodGet && r.method != http.MethodHead {
			return fmt.Errorf("%s: %w", operation, backend.ErrReadOnly)
		}
		r.query = asOfQuery(c.asOf)
	}
	pauses := backend.Backoff{Patience: c.patience}
	briefPauses := backend.Backoff{Patience: min(c.patience, turnedAwayPatience)}
	for ctx.Err() == nil {
		err := c.attempt(ctx, r, read)
		if err == nil {
			return nil
		}
		retry := errors.As(err, new(temporaryError)) && pauses.Wait(ctx) || errors.Is(err, ErrTurnedAway) && briefPauses.Wait(ctx)
		if !retry && ctx.Err() == nil {
			return fmt.Errorf("%s: %w", operation, err)
		}
	}
	return fmt.Errorf("%s: %w", operation, ctx.Err())
}

func (c *Client) attempt(ctx context.Context, r request, read func(*http.Response) error) error {
	at := *c.config.URL
	at.Path += r.path
	at.RawQuery = r.query.Encode()
	sent, err := http.NewRequestWithContext(ctx, r.method, at.String(), http.NoBody)
	if err != nil {
		return err
	}
	if len(r.body) > 0 {
		newBody := func() io.ReadCloser { return io.NopCloser(throttle.Upload(ctx, bytes.NewReader(r.body))) }
		sent.ContentLength = int64(len(r.body))
		sent.Body = newBody()
		sent.GetBody = func() (io.ReadCloser, error) { return newBody(), nil }
	}
	maps.Copy(sent.Header, r.header)
	if len(r.body) >= askFirstAbove {
		sent.Header.Set("Expect", "100-continue")
	}
	if login := c.config.Login; login != (Login{}) {
		sent.SetBasicAuth(login.user, login.password)
	}
	if c.config.Token != "" {
		sent.Header.Set("Authorization", "Bearer "+c.config.Token)
	}
	response, err := c.connections.RoundTrip(sent) // follows no redirect, so the login goes nowhere else
	switch {
	case errors.Is(err, backend.ErrDenied):
		return err
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: %s", backend.ErrUntrusted, err.Error())
	case err != nil:
		return interrupted(err)
	}
	defer response.Body.Close() //nolint:errcheck // the outcome is known
	c.noteTerms(response.Header)
	if err := errorOf(response); err != nil {
		return err
	}
	return read(response)
}

// errorOf returns the error for the status of a response, or nil.
func errorOf(response *http.Response) error {
	const maxReason = 300
	status := response.StatusCode
	if status >= http.StatusOK && status < http.StatusMultipleChoices {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxReason)) // the status suffices
	reason := printable(cmp.Or(response.Header.Get(HeaderReason), string(text), http.StatusText(status)))
	switch status {
	case http.StatusNotFound:
		return fs.ErrNotExist
	case http.StatusRequestedRangeNotSatisfiable:
		return io.ErrUnexpectedEOF
	case http.StatusUnauthorized:
		return fmt.Errorf("%w: %s", backend.ErrDenied, reason)
	case http.StatusForbidden:
		return fmt.Errorf("%w: %s", errForbidden, reason)
	case http.StatusRequestEntityTooLarge:
		return backend.ErrTooLarge
	case http.StatusInsufficientStorage:
		if reason == ErrDiskFull.Error() {
			return fmt.Errorf("%w: %w", backend.ErrFull, ErrDiskFull)
		}
		return fmt.Errorf("%w: %s", backend.ErrFull, reason)
	case http.StatusGone:
		return fmt.Errorf("%w: %s", ErrNoVaultThen, reason)
	}
	if reason == ReasonReadOnly {
		return backend.ErrReadOnly
	}
	failure := fmt.Sprintf("the server answered with status %d: %s", status, reason)
	if status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout {
		return temporaryError{failure}
	}
	return fmt.Errorf("%w: %s", backend.ErrUnavailable, failure)
}

// printable makes a server's text safe for a terminal.
func printable(text string) string {
	const maxRunes = 300
	return fmt.Sprintf("%.*s", maxRunes, strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " "))
}

// discard reads the rest of a short body, so that its connection can be used again.
func discard(response *http.Response) error {
	const maxBytes = 4 << 10
	_, _ = io.CopyN(io.Discard, response.Body, maxBytes) // a failure only costs the connection
	return nil
}
