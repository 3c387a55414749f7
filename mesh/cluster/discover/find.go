package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/mdns"

	"btrmesh/certs"
)

// Search limits. The mdns library waits for a query's full timeout even if ctx is
// cancelled, so a search consists of many short queries. Repeating the query also
// compensates for packet loss.
const (
	queryTimeout = 900 * time.Millisecond
	maxEntries   = 256
)

// Found is a discovered appliance and the address most likely to reach it from this machine.
type Found struct {
	Presence
	Addr netip.AddrPort
}

// Find searches the local network for appliances other than self until timeout expires
// or ctx is done, and returns them sorted by name. The results are well-formed and
// limited in number, but unauthenticated. Find fails only if no query could be sent. If
// ctx is done, it returns the results so far.
//
// The mdns library joins the IPv4 multicast group through the default route. A machine
// without one discovers others only over IPv6, for which link-local addresses suffice.
func Find(ctx context.Context, self certs.ID, timeout time.Duration, log *slog.Logger) ([]Found, error) {
	list, err := multicastLinks()
	if err != nil {
		return nil, fmt.Errorf("find: %w", err)
	}
	s := search{self: self, local: list, found: map[Found]bool{}}
	asked := false
	for end := time.Now().Add(timeout); ctx.Err() == nil && time.Until(end) > 0; {
		round := min(queryTimeout, time.Until(end))
		if err = s.query(ctx, round, log); err == nil {
			asked = true
			continue
		}
		select { // an address may be new and not usable yet
		case <-time.After(round):
		case <-ctx.Done():
		}
	}
	if !asked && err != nil {
		return nil, fmt.Errorf("find: %w", err)
	}
	return s.all(), nil
}

// search collects the results of one call to Find.
type search struct {
	self  certs.ID
	local []link
	found map[Found]bool
}

// add records e if it is a valid announcement from another appliance.
func (s *search) add(e *mdns.ServiceEntry) {
	c, ok := parse(e.Name, e.Port, e.InfoFields)
	if !ok || c.ID == s.self || len(s.found) >= maxEntries {
		return
	}
	s.found[Found{c.Presence, netip.AddrPortFrom(nearest(c.addrs, s.local), uint16(c.Port))}] = true
}

// all returns the results sorted by name, then ID, then address.
func (s *search) all() []Found {
	return slices.SortedFunc(maps.Keys(s.found), func(a, b Found) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.ID.Compare(b.ID), a.Addr.Compare(b.Addr))
	})
}

// query sends a separate query for each interface and IP version, because the library
// aborts a combined query if any send fails. It returns an error only if all queries
// fail.
func (s *search) query(ctx context.Context, wait time.Duration, log *slog.Logger) error {
	entries := make(chan *mdns.ServiceEntry, maxEntries)
	failures := make([]error, 2*len(s.local))
	var g sync.WaitGroup
	for i := range failures {
		g.Go(func() {
			failures[i] = mdns.QueryContext(ctx, &mdns.QueryParam{
				Service: service, Domain: domain, Timeout: wait, Interface: &s.local[i/2].iface, Entries: entries,
				WantUnicastResponse: true, DisableIPv4: i%2 == 1, DisableIPv6: i%2 == 0,
				Logger: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
			})
		})
	}
	g.Wait() // the library modifies delivered entries until the query ends
	for len(entries) > 0 {
		s.add(<-entries)
	}
	if slices.Contains(failures, nil) {
		return nil
	}
	return errors.Join(failures...)
}
