package alert

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// endpoint is a configured HTTP URL. Any part of it may be a secret, so errors name its key instead.
type endpoint struct{ key, url string }

func (c Config) webhookEndpoint() endpoint   { return endpoint{"alerts.webhook", c.Webhook} }
func (c Config) heartbeatEndpoint() endpoint { return endpoint{"alerts.heartbeat", c.Heartbeat} }

func (c Config) webhook(ctx context.Context, m Message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return c.webhookEndpoint().request(ctx, http.MethodPost, body)
}

func (c Config) heartbeat(ctx context.Context) error {
	return c.heartbeatEndpoint().request(ctx, http.MethodGet, nil)
}

func (e endpoint) check() error {
	u, err := url.Parse(e.url)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return fmt.Errorf("%s must be an http:// or https:// URL with special characters percent-encoded", e.key)
	}
	return nil
}

func (e endpoint) request(ctx context.Context, method string, body []byte) error {
	if err := e.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, e.url, bytes.NewReader(body))
	if err != nil {
		return redact(err, e.url)
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	if err != nil {
		return redact(err, strings.Trim(r.URL.EscapedPath(), "/"), r.URL.RawQuery, r.URL.Hostname())
	}
	response.Body.Close() //nolint:errcheck,gosec // the body is not needed
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("the server answered %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	}
	return nil
}
