package alert

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	maxRedirects  = 10
	maxReplyBytes = 4 << 10
)

// parseURL parses the URL of the named channel. Any part of it may be a secret, so errors quote none.
func parseURL(name, text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || strings.Trim(u.Hostname(), ".") == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("alerts.%s must be an http:// or https:// URL with special characters percent-encoded", name)
	}
	return u, nil
}

// heartbeats returns the heartbeat, if there is one, as a channel that ignores the message.
func (c Config) heartbeats() []channel {
	if c.Heartbeat == "" {
		return nil
	}
	u, invalid := parseURL(HeartbeatChannel, c.Heartbeat)
	send := func(ctx context.Context, _ Message) error {
		reply, err := c.request(ctx, http.MethodGet, u, payload{})
		if strings.TrimSpace(reply) == "OK (not found)" { // Healthchecks sends this with status 200
			return errors.New("the server does not know this check")
		}
		return err
	}
	check := func() error { return invalid }
	return []channel{{name: HeartbeatChannel, kind: HeartbeatChannel, check: check, send: send, destination: []string{c.Heartbeat}}}
}

// payload is the content of an HTTP request.
type payload struct {
	header http.Header
	body   []byte
	query  url.Values // overrides parameters of the URL
}

// request sends p and returns the start of the reply. Its errors omit the URL.
func (c Config) request(ctx context.Context, method string, u *url.URL, p payload) (string, error) {
	config, err := c.tlsConfig()
	if err != nil {
		return "", err
	}
	r, err := http.NewRequestWithContext(ctx, method, u.String(), bytes.NewReader(p.body))
	if err != nil {
		return "", withoutURL(err, u)
	}
	maps.Copy(r.Header, p.header)
	if len(p.query) > 0 {
		query := r.URL.Query()
		maps.Copy(query, p.query)
		r.URL.RawQuery = query.Encode()
	}
	client := http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: checkRedirect,
	}
	response, err := client.Do(r)
	if err != nil {
		return "", withoutURL(err, u)
	}
	defer response.Body.Close()                                            //nolint:errcheck // only read
	reply, err := io.ReadAll(io.LimitReader(response.Body, maxReplyBytes)) // the status alone decides the outcome
	if response.StatusCode >= http.StatusMultipleChoices {
		isCut := err != nil || len(reply) == maxReplyBytes
		return "", refusal(response, quoteReply(string(reply), isCut, u), time.Now())
	}
	return string(reply), nil
}

// checkRedirect refuses a redirect that turns a POST into a GET, which would succeed without the message.
func checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case next.Method != via[0].Method:
		return fmt.Errorf("a redirect (%d) would drop the message; configure the final URL", next.Response.StatusCode)
	case len(via) >= maxRedirects:
		return errors.New("too many redirects")
	}
	return nil
}

func withoutURL(err error, u *url.URL) error {
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return redact(err, strings.Trim(u.EscapedPath(), "/"), u.RawQuery, u.Hostname())
}
