package control

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/http"
	"net/url"
	"syscall"
	"time"

	"btrmesh/internal/problem"
)

// maxAnswer bounds each line of an answer, in bytes.
const maxAnswer = 64 << 20

// Client sends requests to a daemon's socket. It is safe for concurrent use and keeps no idle connections.
type Client struct {
	socket     string
	timeout    time.Duration
	http       *http.Client
	appliance  string // that shall answer; empty for the daemon itself
	passphrase string
}

// NewClient returns a client for the daemon at socket. timeout limits the wait for the first line of each
// response; 0 means no limit.
func NewClient(socket string, timeout time.Duration) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true, DisableCompression: true}
	return &Client{socket: socket, timeout: timeout, http: withoutRedirects(transport)}
}

// remoteTimeout keeps an appliance that hangs from blocking a job on the others. Deleting many snapshots can take minutes.
const remoteTimeout = 5 * time.Minute

// NewRemoteClient returns a client for a daemon that calls another appliance.
func NewRemoteClient(appliance string, way http.RoundTripper) *Client {
	return &Client{appliance: appliance, timeout: remoteTimeout, http: withoutRedirects(way)}
}

func withoutRedirects(way http.RoundTripper) *http.Client {
	return &http.Client{Transport: way, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// On returns a client whose requests the daemon passes to an appliance. Any other than itself needs AsOwner.
func (c *Client) On(appliance string) *Client {
	on := *c
	on.appliance = appliance
	return &on
}

// AsOwner returns a client whose requests carry the owner's passphrase to the daemon, which does not pass it on.
func (c *Client) AsOwner(passphrase string) *Client {
	owners := *c
	owners.passphrase = passphrase
	return &owners
}

// WithTimeout returns a client with another timeout.
func (c *Client) WithTimeout(timeout time.Duration) *Client {
	limited := *c
	limited.timeout = timeout
	return &limited
}

// Call sends req and returns the answer. The error is an *Error: the daemon's
// own, or one about reaching it (daemon_unreachable, socket_denied, timeout).
func Call[Req, Resp any](ctx context.Context, c *Client, r Route[Req, Resp], req Req) (answer Answer[Resp], err error) {
	err = Follow(ctx, c, r, req, func(a Answer[Resp]) error {
		answer = a
		return nil
	})
	if err == nil && answer.Raw == nil {
		err = problem.Errorf(problem.CodeInternal, "the daemon sent an empty response.")
	}
	return answer, err
}

// Follow sends req and calls fn with each line of the answer, in order, until
// the last or until fn fails. Errors are those of Call, and fn's.
func Follow[Req, Item any](ctx context.Context, c *Client, r Route[Req, Item], req Req, fn func(Answer[Item]) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(cmp.Or(c.timeout, math.MaxInt64), func() { cancel(problem.Fail(problem.CodeTimeout, "limit", c.timeout)) })
	defer timer.Stop()
	body, err := c.send(ctx, r.Method, r.Path, req)
	if err != nil {
		return err
	}
	defer body.Close() //nolint:errcheck // nothing was written
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxAnswer)
	for lines.Scan() {
		timer.Stop() // the daemon has answered
		a, err := parse[Item](bytes.Clone(lines.Bytes()))
		if lines.Err() != nil {
			break // the line is truncated
		}
		if err != nil {
			return problem.AsError(err)
		}
		if err := fn(a); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return c.explain(ctx, err)
	}
	return nil
}

// send performs the request and returns the response body for any HTTP status, because errors are JSON objects
// too.
func (c *Client) send(ctx context.Context, method, pattern string, req any) (io.ReadCloser, error) {
	path, err := target(pattern, req)
	if err != nil {
		return nil, err
	}
	var body io.Reader
	if method == http.MethodPost {
		content, err := json.Marshal(req)
		if err != nil {
			return nil, problem.AsError(fmt.Errorf("encode request: %w", err))
		}
		body = bytes.NewReader(content)
	}
	hr, err := http.NewRequestWithContext(ctx, method, "http://btrmesh"+path, body)
	if err != nil {
		return nil, problem.AsError(fmt.Errorf("make request: %w", err))
	}
	if c.appliance != "" {
		hr.Header.Set(applianceHeader, url.QueryEscape(c.appliance))
	}
	if c.passphrase != "" {
		hr.Header.Set(passphraseHeader, url.QueryEscape(c.passphrase))
	}
	resp, err := c.http.Do(hr)
	if err != nil {
		return nil, c.explain(ctx, err)
	}
	if resp.StatusCode == http.StatusRequestHeaderFieldsTooLarge { // net/http answers that itself, in plain text
		_ = resp.Body.Close() // it was only read
		return nil, problem.Errorf(problem.CodeUsage, "the request is too long; its words and paths may have %d KiB together.", maxHeaderBytes>>10)
	}
	return resp.Body, nil
}

// explain converts a connection failure to an *Error.
func (c *Client) explain(ctx context.Context, err error) *problem.Error {
	if cause, ok := errors.AsType[*problem.Error](context.Cause(ctx)); ok {
		return cause
	}
	explained, isExplained := errors.AsType[*problem.Error](err)
	switch {
	case ctx.Err() != nil:
		return problem.Errorf(problem.CodeInterrupted, "interrupted.")
	case isExplained:
		return explained
	case errors.Is(err, fs.ErrNotExist):
		return problem.Fail(problem.CodeDaemonUnreachable, "socket", c.socket, "why", "no such file")
	case errors.Is(err, fs.ErrPermission):
		return problem.Fail(problem.CodeSocketDenied, "socket", c.socket)
	case errors.Is(err, syscall.ECONNREFUSED):
		return problem.Fail(problem.CodeDaemonUnreachable, "socket", c.socket, "why", "connection refused")
	case c.appliance != "":
		return problem.Errorf(problem.CodeConnectionLost, "lost the connection to %s: %v.", c.appliance, err)
	}
	return problem.Fail(problem.CodeDaemonUnreachable, "socket", c.socket, "cut", err)
}
