package hosting

import (
	"context"
	"encoding/hex"
	"net"
	"net/http"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/vault/host"
)

const (
	maxConnsPerGuest = 24
	// A stranger has one request, in which it can present a code.
	maxStrangers    = 64
	strangerTimeout = 10 * time.Second
)

// connection is one connection of a key.
type connection struct {
	svc     *Service
	key     certs.ID
	address string
	hangUp  context.CancelFunc

	// Only the connection's requests use these, one at a time.
	guest        *guest // nil for a stranger
	strangerTime *time.Timer
}

// IsHosting implements stream.Guests.
func (svc *Service) IsHosting() bool {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return len(svc.guests) > 0
}

// ServeGuest implements stream.Guests.
func (svc *Service) ServeGuest(ctx context.Context, key certs.ID, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &connection{svc: svc, key: key, address: conn.RemoteAddr().String(), hangUp: cancel}
	c.strangerTime = time.AfterFunc(strangerTimeout, cancel)
	defer c.strangerTime.Stop()
	if !c.enter() {
		return
	}
	defer c.leave()
	host.ServeConn(ctx, conn, c)
}

// enter counts the connection for its guest or among the strangers, so that strangers cannot lock guests out.
func (c *connection) enter() bool {
	c.svc.mu.Lock()
	defer c.svc.mu.Unlock()
	for _, g := range c.svc.guests {
		if g.record.Key == c.key {
			return c.belongTo(g)
		}
	}
	if c.svc.strangers >= maxStrangers {
		return false
	}
	c.svc.strangers++
	return true
}

// belongTo needs svc.mu.
func (c *connection) belongTo(g *guest) bool {
	if len(g.conns) >= maxConnsPerGuest {
		return false
	}
	g.conns[c] = true
	c.guest = g
	c.strangerTime.Stop()
	return true
}

func (c *connection) leave() {
	c.svc.mu.Lock()
	defer c.svc.mu.Unlock()
	if c.guest == nil {
		c.svc.strangers--
		return
	}
	delete(c.guest.conns, c)
}

func (c *connection) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	record, store, isAllowed := c.authorize(r)
	if isAllowed && record.Key.IsZero() && r.Method != http.MethodGet && r.Method != http.MethodHead {
		isAllowed = c.svc.bind(record, c.key)
	}
	if !isAllowed {
		w.Header().Set("Connection", "close")
		host.Refuse(w, http.StatusUnauthorized, "the host has no guest with this key, or the code is used or expired")
		return
	}
	if r.Method == http.MethodDelete && c.svc.Now().Before(record.Invited) { // the deletion would seem to precede every state
		host.Refuse(w, http.StatusServiceUnavailable, "the host's clock is wrong")
		return
	}
	defer c.svc.MountAt(record.Directory).Hold()() // so that a shutdown notices if the request is stuck
	failed := func(err error) { c.svc.Log.Warn("request of a guest failed", "guest", record.Name, "err", err) }
	host.Handler{
		Store: store, Quota: record.QuotaBytes, MinKeep: record.MinKeep, Failed: failed,
		Reserve: func(total int64) int64 { return int64(pools.Reserve(btrfs.Space{Total: uint64(total)})) },
	}.ServeHTTP(w, r)
}

// authorize finds the guest that has the connection's key, or that has none yet and whose code is in the request.
// A code allows reading without being used up, so that a dry run changes nothing.
func (c *connection) authorize(r *http.Request) (state.Guest, *host.Store, bool) {
	code, hasCode := codeIn(r)
	now := c.svc.Now()
	c.svc.mu.Lock()
	defer c.svc.mu.Unlock()
	for _, g := range c.svc.guests {
		hasTicket := hasCode && g.record.Ticket.Matches(code)
		isKnown := g.record.Key == c.key && (hasTicket || !hasCode)
		isInvited := g.record.Key.IsZero() && hasTicket && g.record.Ticket.IsOpen(now)
		if !isKnown && !isInvited {
			continue
		}
		if c.guest == nil && c.belongTo(g) {
			c.svc.strangers--
		}
		g.seen = now
		g.address = c.address
		return g.record, g.store, c.guest == g
	}
	return state.Guest{}, nil, false
}

func codeIn(r *http.Request) (certs.ProofKey, bool) {
	key, err := hex.DecodeString(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if err != nil || len(key) != len(certs.ProofKey{}) {
		return certs.ProofKey{}, false
	}
	return certs.ProofKey(key), true
}

// bind uses up the code of an invited guest. A key opens only one vault, because it selects the directory.
func (svc *Service) bind(invited state.Guest, key certs.ID) bool {
	svc.changing <- struct{}{}
	defer func() { <-svc.changing }()
	if bound, ok := svc.find(func(g state.Guest) bool { return g.Key == key }); ok {
		return bound.record.Name == invited.Name
	}
	g, ok := svc.find(func(g state.Guest) bool { return g.Key.IsZero() && g.Ticket.Hash == invited.Ticket.Hash })
	if !ok {
		return false
	}
	g.record.Key = key
	if err := svc.store(g.record, "code used"); err != nil {
		svc.Log.Error("cannot admit a guest", "err", err)
		return false
	}
	return true
}
