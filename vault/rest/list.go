package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"time"

	"btrmesh/vault/backend"
)

// Limits on a listing, which is untrusted.
const (
	maxEntries   = 4 << 20 // 64 TiB in packs of the usual size
	maxEntrySize = 64 << 10
	maxNameSize  = 255
)

// vanishedPatience is how long a listing is repeated after status 404, which rest-server also sends if a file vanishes meanwhile.
const vanishedPatience = time.Second

var errBadListing = fmt.Errorf("%w: the server's listing is not in version 2 of restic's REST protocol", backend.ErrUnavailable)

// List implements backend.Backend. It visits the files only after the whole listing has arrived.
func (c *Client) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	entries, err := c.entries(ctx, kind)
	if errors.Is(err, fs.ErrNotExist) && kind == backend.Config {
		return nil
	}
	pauses := backend.Backoff{Patience: min(c.patience, vanishedPatience)}
	for errors.Is(err, fs.ErrNotExist) && pauses.Wait(ctx) {
		entries, err = c.entries(ctx, kind)
	}
	if errors.Is(err, fs.ErrNotExist) { // some servers and proxies answer any failure so, and a prune would take it for an empty vault
		return fmt.Errorf("list %s: %w: the server has no such directory", kind, backend.ErrUnavailable)
	}
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := visit(backend.Info(entry)); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) entries(ctx context.Context, kind backend.Kind) (entries []Entry, err error) {
	if kind == backend.Config {
		size, err := c.Size(ctx, backend.Handle{Kind: kind})
		return []Entry{{Size: size}}, err
	}
	r := request{method: http.MethodGet, path: string(kind) + "/", header: http.Header{"Accept": {MediaType}}}
	err = c.do(ctx, "list "+string(kind), r, func(response *http.Response) (err error) {
		entries, err = parseListing(response.Body)
		return err
	})
	return entries, err
}

// parseListing reads a JSON array of entries, or null, in bounded memory.
func parseListing(body io.Reader) (entries []Entry, err error) {
	window := &io.LimitedReader{R: body, N: maxEntrySize}
	decoder := json.NewDecoder(window)
	failure := func(err error) error {
		isInvalid := errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*json.UnmarshalTypeError))
		if isInvalid || window.N <= 0 {
			return errBadListing
		}
		return interrupted(err)
	}
	first, err := decoder.Token()
	switch {
	case err != nil:
		return nil, failure(err)
	case first == nil:
		return nil, nil
	case first != json.Delim('['):
		return nil, errBadListing
	}
	for decoder.More() {
		var entry Entry
		if err := decoder.Decode(&entry); err != nil {
			return nil, failure(err)
		}
		isName := entry.Name != "" && len(entry.Name) <= maxNameSize && !strings.Contains(entry.Name, "/")
		if !isName || entry.Size < 0 || len(entries) == maxEntries {
			return nil, errBadListing
		}
		entries = append(entries, entry)
		window.N = maxEntrySize
	}
	if _, err := decoder.Token(); err != nil { // the closing bracket proves that the listing is whole
		return nil, failure(err)
	}
	return entries, nil
}
