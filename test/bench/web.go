package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
)

// webSession is a login to the web UI of an appliance.
type webSession struct {
	client *http.Client
	origin string // scheme, host and port
}

func (a *appliance) logIn(ctx context.Context) (*webSession, error) {
	out, err := a.output(ctx, "web", "url")
	if err != nil {
		return nil, err
	}
	link, err := url.Parse(strings.TrimSpace(string(out)))
	if err != nil {
		return nil, err
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return within(a.netns, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, address) })
	}
	s := &webSession{
		client: &http.Client{Jar: jar, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}},
		origin: link.Scheme + "://" + link.Host,
	}
	_, err = s.get(ctx, link.RequestURI())
	return s, err
}

// get returns a page, or an error unless its status is 200.
func (s *webSession) get(ctx context.Context, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.origin+path, nil)
	if err != nil {
		return "", err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // opened for reading
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("get %s: %s", request.URL.Path, response.Status)
	}
	page, err := io.ReadAll(response.Body)
	return string(page), err
}
