package ownersim

import (
	"cmp"
	"context"
	"strconv"

	"btrmesh/mesh/core/control"
)

// openPool is a grant for all members.
type openPool struct {
	grant
	denied map[string]bool // by source
}

// isCovered reports whether a source has access only through the grant for all members.
func (n *node) isCovered(id grantID) bool {
	_, hasOwn := n.grants[id]
	pool := n.open[id.pool]
	return !hasOwn && pool != nil && !pool.denied[id.source] && id.source != n.Name()
}

// grantOf returns the limits that apply to a source, and whether it has access.
func (n *node) grantOf(id grantID) (grant, bool) {
	if n.isCovered(id) {
		return n.open[id.pool].grant, true
	}
	own, hasOwn := n.grants[id]
	return own, hasOwn
}

// execAllMembers runs pool allow or pool deny for all members. Neither makes a source accept the holder.
func (s *sim) execAllMembers(ctx context.Context, c command) error {
	n := c.on
	if c.verb == "pool deny" {
		delete(n.open, c.object)
		return errorOf(call(ctx, n, control.RoutePoolDeny, c.object, control.DenyPool{AllMembers: true}))
	}
	req := control.AllowPool{AllMembers: true, QuotaBytes: c.grant.quotaBytes, MinKeepSeconds: c.grant.minKeepSeconds}
	if _, err := call(ctx, n, control.RoutePoolAllow, c.object, req); err != nil {
		return err
	}
	pool := cmp.Or(n.open[c.object], &openPool{denied: map[string]bool{}})
	pool.grant = grant{cmp.Or(c.grant.quotaBytes, pool.quotaBytes), cmp.Or(c.grant.minKeepSeconds, pool.minKeepSeconds)}
	n.open[c.object] = pool
	for _, source := range s.members() {
		if id := (grantID{c.object, source.Name()}); n.isCovered(id) {
			n.granted[id] = true
		}
	}
	return nil
}

func (s *sim) openToAll() bool {
	for _, n := range s.running() {
		s.try(n, "pool", "allow", Pool, "--all-members", "--quota", strconv.Itoa(1<<30+s.next()))
	}
	return true
}

func (s *sim) closeToAll() bool {
	for _, n := range s.running() {
		s.try(n, "pool", "deny", Pool, "--all-members")
	}
	return true
}
