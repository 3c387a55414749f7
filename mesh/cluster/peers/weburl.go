package peers

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// maxWebURL is the greatest length of an announced URL, in bytes.
const maxWebURL = 512

var (
	hostPattern = regexp.MustCompile(`^[a-zA-Z0-9_][a-zA-Z0-9_.-]*$`)
	pathPattern = regexp.MustCompile(`^/([\w.~-]+/)*$`)
)

// SetWebURL sets the URL of this appliance's web UI, or clears it. A host of 0.0.0.0 or :: stands for
// every address of the appliance. SetWebURL does not block.
func (s *Set) SetWebURL(announced string) {
	s.mu.Lock()
	changed := s.webURL != announced
	s.webURL = announced
	s.mu.Unlock()
	if changed {
		notify(s.webMoved)
	}
}

// AnnouncedWebURL returns the argument of the last SetWebURL.
func (s *Set) AnnouncedWebURL() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.webURL
}

// WebURL returns the URL of a member's web UI, which ends in a slash. It is empty if the member has
// announced none that works from here.
func (s *Set) WebURL(id certs.ID) string {
	if id != s.Me {
		seen := s.Get(id)
		return usableWebURL(seen.webURL, seen.Address)
	}
	announced := s.AnnouncedWebURL()
	if own := s.ListenAddresses(); len(own) > 0 {
		if u := usableWebURL(announced, own[0]); u != "" {
			return u
		}
	}
	return usableWebURL(announced, "127.0.0.1:0")
}

// AnnounceWebURL makes the connected members ask for the URL after each change, until ctx is done. The
// others learn it from their next status query.
func (s *Set) AnnounceWebURL(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.webMoved:
		}
		var g errgroup.Group
		g.SetLimit(SurveyWidth)
		for _, m := range s.Others() {
			if !s.Connected(m.ID) {
				continue
			}
			g.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, AskTimeout)
				defer cancel()
				_, err := s.Net.Query(ctx, m.ID, wire.Query{Kind: wire.QueryGranted})
				return err
			})
		}
		if err := g.Wait(); err != nil {
			s.Log.Debug("a member missed the new URL of the web UI", "err", err)
		}
	}
}

// usableWebURL checks the URL that a member has announced, because pages link to it. reachedAt is the
// HOST:PORT of the connection to that member, or empty. The result is empty if the URL is malformed, or
// if it would lead to the visitor's own machine.
func usableWebURL(announced, reachedAt string) string {
	if len(announced) > maxWebURL || strings.ContainsAny(announced, "?#@%") {
		return ""
	}
	u, err := url.Parse(announced)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") {
		return ""
	}
	isPlainPath := pathPattern.MatchString(u.Path) && path.Clean(u.Path+"x") == u.Path+"x"
	if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || port == 0 || !isPlainPath {
		return ""
	}
	reached, _, _ := net.SplitHostPort(reachedAt) // empty if unknown
	host := u.Hostname()
	if ip, err := netip.ParseAddr(host); err == nil && ip.Unmap().IsUnspecified() {
		host = reached
	}
	if !isHost(host) || (isLoopback(host) && !isLoopback(reached)) {
		return ""
	}
	return u.Scheme + "://" + net.JoinHostPort(host, u.Port()) + u.Path
}

// isHost reports whether host is a name, or an IP address that browsers accept.
func isHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Zone() == ""
	}
	// Browsers read a name that ends in a number, such as 127.1 or 0x7f000001, as an address.
	last := path.Ext("." + strings.TrimSuffix(host, "."))[1:]
	_, err := strconv.ParseUint(last, 0, 64)
	return hostPattern.MatchString(host) && err != nil
}

func isLoopback(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback()
	}
	return strings.HasSuffix("."+strings.ToLower(strings.TrimSuffix(host, ".")), ".localhost")
}
