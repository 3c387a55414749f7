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
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"btrmesh/vault/backend"
)

// usualPatience is how long a request is repeated after a temporary failure. It covers the restart of a server.
const usualPatience = 5 * time.Minute

// Config describes a server.
type Config struct {
	URL   *url.URL    // from ParseLocation
	Login Login       // zero: none
	Token string      // a friend's invite, sent until the host knows this guest
	Dial  Dialer      // nil dials the host of URL, or the proxy that the environment names
	TLS   *tls.Config // nil trusts the system's authorities

	MaxConnections int // zero: backend.ParallelLoads
}

// Client is a backend.Backend on a REST server. It is safe for concurrent use.
type Client struct {
	config      Config
	connections *http.Transport
	terms       *atomic.Pointer[Terms]
	patience    time.Duration
	asOf        time.Time // zero for the present
}

var _ backend.Backend = (*Client)(nil)

// New returns a Client. It does no I/O.
func New(c Config) *Client {
	connections := newConnections(c.Dial, c.TLS, cmp.Or(c.MaxConnections, backend.ParallelLoads))
	return &Client{config: c, connections: connections, terms: new(atomic.Pointer[Terms]), patience: usualPatience}
}

// WithPatience returns a Client on the same connections that repeats a failed request for only so long.
func (c *Client) WithPatience(d time.Duration) *Client {
	other := *c
	other.patience = d
	return &other
}

// Close closes the idle connections.
func (c *Client) Close() error {
	c.connections.CloseIdleConnections()
	return nil
}

// Prepare readies the server for a new repository. It changes nothing in an existing one.
func (c *Client) Prepare(ctx context.Context) error {
	return c.do(ctx, "prepare the vault", request{method: http.MethodPost, query: url.Values{"create": {"true"}}}, discard)
}

// Save implements backend.Backend. Most servers refuse to overwrite, so a file with other content is deleted first.
func (c *Client) Save(ctx context.Context, h backend.Handle, content []byte) error {
	refusal := c.upload(ctx, h, content)
	if !errors.Is(refusal, errForbidden) {
		return refusal
	}
	isSame, err := c.holds(ctx, h, content)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, backend.ErrDenied):
		return refusal
	case err != nil || isSame: // an earlier attempt has arrived, but its answer has not
		return err
	}
	if err := c.Remove(ctx, h); err != nil {
		return err
	}
	return c.upload(ctx, h, content)
}

func (c *Client) upload(ctx context.Context, h backend.Handle, content []byte) error {
	err := c.do(ctx, "upload "+h.Path(), request{method: http.MethodPost, path: pathOf(h), body: content}, discard)
	if errors.Is(err, fs.ErrNotExist) { // it is the repository that is missing
		return fmt.Errorf("upload %s: %w: the server has no such repository", h.Path(), backend.ErrUnavailable)
	}
	return err
}

// holds reports whether a file has the given content.
func (c *Client) holds(ctx context.Context, h backend.Handle, content []byte) (bool, error) {
	size, err := c.Size(ctx, h)
	if err != nil || size != int64(len(content)) {
		return false, err
	}
	stored := make([]byte, size)
	err = c.Load(ctx, h, 0, stored)
	if errors.Is(err, backend.ErrCorrupt) {
		return false, nil
	}
	return bytes.Equal(stored, content), err
}

// Load implements backend.Backend.
func (c *Client) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	if len(buf) == 0 {
		_, err := c.Size(ctx, h)
		return err
	}
	wanted := span{first: offset, last: offset + int64(len(buf)) - 1}
	r := request{method: http.MethodGet, path: pathOf(h), header: http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", wanted.first, wanted.last)}}}
	return c.do(ctx, "read "+h.Path(), r, func(response *http.Response) error { return readSpan(response, wanted, buf) })
}

// span is a range of bytes, including both ends.
type span struct{ first, last int64 }

func readSpan(response *http.Response, wanted span, buf []byte) error {
	sent := span{last: response.ContentLength - 1} // a server may ignore the range and send everything
	if response.StatusCode == http.StatusPartialContent {
		if _, err := fmt.Sscanf(response.Header.Get("Content-Range"), "bytes %d-%d/", &sent.first, &sent.last); err != nil {
			return fmt.Errorf("%w: the server sent an invalid range", backend.ErrUnavailable)
		}
	}
	isSizeKnown := response.StatusCode == http.StatusPartialContent || response.ContentLength >= 0
	switch {
	case sent.first < 0 || sent.first > wanted.first:
		return fmt.Errorf("%w: the server sent another range", backend.ErrUnavailable)
	case isSizeKnown && sent.last < wanted.last:
		return io.ErrUnexpectedEOF
	}
	_, err := io.CopyN(io.Discard, response.Body, wanted.first-sent.first)
	if err == nil {
		_, err = io.ReadFull(response.Body, buf)
	}
	switch {
	case err == nil:
		return discard(response)
	case response.Trailer.Get(TrailerCorrupt) != "":
		return backend.ErrCorrupt
	}
	return interrupted(err)
}

// Size implements backend.Backend.
func (c *Client) Size(ctx context.Context, h backend.Handle) (size int64, err error) {
	err = c.do(ctx, "read the vault's file "+h.Path(), request{method: http.MethodHead, path: pathOf(h)}, func(response *http.Response) error {
		size = response.ContentLength
		if size < 0 {
			return fmt.Errorf("%w: the server did not give the size", backend.ErrUnavailable)
		}
		return nil
	})
	return size, err
}

// Remove implements backend.Backend.
func (c *Client) Remove(ctx context.Context, h backend.Handle) error {
	err := c.do(ctx, "delete "+h.Path(), request{method: http.MethodDelete, path: pathOf(h)}, discard)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if _, isFriend := c.Terms(); errors.Is(err, errForbidden) && !isFriend {
		return fmt.Errorf("%w (%w)", ErrAppendOnly, err)
	}
	return err
}

// pathOf differs from Handle.Path, because the protocol has no subdirectories for packs.
func pathOf(h backend.Handle) string {
	if h.Kind == backend.Config {
		return string(backend.Config)
	}
	return string(h.Kind) + "/" + h.Name
}

// Terms are the conditions under which a friend keeps a vault.
type Terms struct {
	Quota, Used int64 // bytes
	Free        int64 // bytes that fit both the quota and the disk
	MinKeep     time.Duration
	InMemory    bool
}

// Terms returns the conditions in the latest answer. It returns false for a stock server, or before any answer.
func (c *Client) Terms() (Terms, bool) {
	terms := c.terms.Load()
	if terms == nil {
		return Terms{}, false
	}
	return *terms, true
}

func (c *Client) noteTerms(header http.Header) {
	quota, quotaErr := strconv.ParseUint(header.Get(HeaderQuota), 10, 63)
	used, usedErr := strconv.ParseUint(header.Get(HeaderUsed), 10, 63)
	seconds, keepErr := strconv.ParseUint(header.Get(HeaderMinKeep), 10, 32)
	if errors.Join(quotaErr, usedErr, keepErr) == nil {
		free := quota - min(used, quota)
		if onDisk, err := strconv.ParseUint(header.Get(HeaderFree), 10, 63); err == nil {
			free = min(free, onDisk)
		}
		c.terms.Store(&Terms{
			Quota: int64(quota), Used: int64(used), Free: int64(free), MinKeep: time.Duration(seconds) * time.Second,
			InMemory: header.Get(HeaderInMemory) == "true",
		})
	}
}

// AsOf returns a read-only view of the files that a friend held at a time, by the friend's clock. Its requests fail
// with ErrNoVaultThen if the friend cannot show that time.
func (c *Client) AsOf(at time.Time) *Client {
	then := *c
	then.asOf = at
	return &then
}

// Revive makes a friend's files of an earlier time current again. The present files are kept like deleted ones, so it
// can be repeated after a failure, or with another time.
func (c *Client) Revive(ctx context.Context, at time.Time) error {
	return c.do(ctx, "return to the earlier state", request{method: http.MethodPost, query: asOfQuery(at)}, func(response *http.Response) error {
		return readProgress(response.Body)
	})
}

func asOfQuery(at time.Time) url.Values {
	return url.Values{ParamAsOf: {at.UTC().Format(time.RFC3339Nano)}}
}

// Revived ends the answer to a revival. Until then the host sends line feeds, so that the connection does not stall.
const Revived = "done"

func readProgress(body io.Reader) error {
	const maxBytes = 1 << 20
	text, err := io.ReadAll(io.LimitReader(body, maxBytes))
	if err != nil {
		return interrupted(err)
	}
	if result := string(bytes.TrimSpace(text)); result != Revived {
		return fmt.Errorf("%w: the host stopped: %s", backend.ErrUnavailable, printable(result))
	}
	return nil
}
