package ownersim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
)

// takeover describes a failover or failback.
type takeover struct {
	back  bool
	heads volumes // the newest snapshots of the replicas that it may use
}

// execHandOver expects every share that is reported as handed over to be read-only, with all of its parts.
func (s *sim) execHandOver(ctx context.Context, c command) error {
	clear(s.protected)
	req := control.HandOverShares{Shares: c.shareNames(), All: c.all, To: c.to, ForGood: c.forGood}
	for _, share := range s.disks.shares(c.on) { // a part without a task gets one
		if s.disks.isNested(share) {
			delete(s.private, share.UUID)
		}
	}
	result, err := call(ctx, c.on, control.RouteHandOverShares, "", req)
	if err != nil {
		return err
	}
	s.observe()
	for _, change := range filter(result.Shares, func(change control.ShareChange) bool { return change.Error == nil }) {
		share, exists := s.disks.share(c.on, change.Share)
		if exists && !change.Unchanged && !result.EndedAt.IsZero() {
			s.checkHandedOver(share, s.node(c.to), change.Snapshot != "")
		}
	}
	return outcome(result.Operation, nil)
}

// execUndoHandover expects every share that is reported as taken back to be writable.
func (s *sim) execUndoHandover(ctx context.Context, c command) error {
	result, err := call(ctx, c.on, control.RouteHandOverShares, "", control.HandOverShares{Shares: c.shareNames(), To: c.to, Undo: true})
	if err != nil {
		return err
	}
	s.observe()
	for _, change := range filter(result.Shares, func(change control.ShareChange) bool { return change.Error == nil && !change.Unchanged }) {
		if share, exists := s.disks.share(c.on, change.Share); exists && share.ReadOnly && !result.EndedAt.IsZero() {
			s.fail("after an undo, the share is still read-only: %s", share)
		}
	}
	return outcome(result.Operation, nil)
}

func (s *sim) checkHandedOver(share volume, to *node, isSent bool) {
	s.Tally.add(fmt.Sprintf("checked: handover, sent %t", isSent))
	for _, v := range s.disks.tree(share) {
		hasArrived := slices.ContainsFunc(s.headsOf(v.UUID), func(head volume) bool { return head.on == to && head.content == v.content })
		if !v.ReadOnly || (isSent && !hasArrived) {
			s.fail("the handover did not freeze and deliver %s", v)
		}
	}
}

// execTakeOver runs a failover or failback. The plan lists the places to which the shares will be sent.
func (s *sim) execTakeOver(ctx context.Context, c command) error {
	n := c.on
	req := control.TakeOver{Shares: c.shareNames(), All: c.all, From: c.from, As: c.as, Tolerance: c.tolerance()}
	route := control.RouteFailover
	if c.verb == "failback" {
		route = control.RouteFailback
	}
	clear(s.protected)
	r := &reversion{takeover: &takeover{back: c.verb == "failback"}}
	for _, name := range req.Shares {
		share, _, _ := strings.Cut(name, "@")
		r.names = append(r.names, cmp.Or(c.as, share))
	}
	isSource := func(name string) bool { return c.from == "" || c.from == name }
	for _, source := range filter(s.nodes, func(source *node) bool { return source != n && isSource(source.Name()) }) {
		n.accepted[source.Name()] = true
		s.acceptHoldersOf(n, source)
		for _, share := range s.disks.shares(source) {
			r.names = append(r.names, share.Path)
			if share.ReadOnly { // it may be a handover that waits for a grant
				n.granted[grantID{Pool, source.Name()}] = true
				n.returning[source.Name()] = true
			}
		}
	}
	for _, name := range r.names {
		s.adopt(n, name)
	}
	r.check = func(r *reversion, share volume) error {
		s.Tally.add("checked: " + c.verb)
		r.takeover.heads = filter(s.disks.heads(), func(v volume) bool {
			return v.place == share.place && (isSource(v.sender()) || v.isRelayed())
		})
		return s.checkTakenOver(r, share, c.allowMissing)
	}
	return s.revert(n, r, func() (control.ShareOperation, error) { return call(ctx, n, route, "", req) })
}

// execUndoFailover expects every share whose failover has ended to be read-only.
func (s *sim) execUndoFailover(ctx context.Context, c command) error {
	clear(s.protected)
	result, err := call(ctx, c.on, control.RouteUndoFailover, "", control.TakeOver{Shares: c.shareNames(), All: c.all, From: c.from})
	if err != nil {
		return err
	}
	s.observe()
	for _, change := range filter(result.Shares, func(change control.ShareChange) bool { return change.Error == nil && change.Path != "" }) {
		s.Tally.add("checked: failover --undo")
		if share, exists := s.disks.share(c.on, change.Share); exists && !share.ReadOnly {
			s.fail("after an undo, the stand-in is still writable: %s", share)
		}
	}
	return outcome(result.Operation, nil)
}

// acceptHoldersOf notes that n may send to the appliances that keep copies for a source.
func (s *sim) acceptHoldersOf(n, source *node) {
	for _, head := range s.disks.heads() {
		if head.sender() == source.Name() {
			n.accepted[head.on.Name()] = true
		}
	}
}

// checkTakenOver returns an error unless a share is writable and has the newest state that arrived from the source.
func (s *sim) checkTakenOver(r *reversion, share volume, allowMissing bool) error {
	request := restoration{newest: true, allowMissing: allowMissing}
	for _, head := range r.takeover.heads {
		request.candidates = append(request.candidates, s.candidates(s.disks.replica(head.replicaID()), s.shareOf(head), "")...)
	}
	if share.ReadOnly {
		return fmt.Errorf("a share that was taken over is read-only: %s", share)
	}
	return s.equalsOneOf(r, share, request)
}

// noteTakeover notes the replica that a share has taken over from, unless the share has come home.
func (s *sim) noteTakeover(r *reversion, share volume) {
	_, existed := r.before.find(share.UUID)
	delete(s.undoables, share.UUID)
	heads := filter(r.takeover.heads, func(v volume) bool { return v.family == share.family })
	if direct := filter(heads, func(v volume) bool { return !v.isRelayed() }); len(direct) > 0 {
		heads = direct
	}
	if named := filter(heads, func(v volume) bool { return strings.HasPrefix(v.Replica, share.Path+"@") }); len(named) > 0 {
		heads = named // the others may be clones
	}
	head, found := last(heads)
	if found && (!existed || !r.takeover.back) {
		s.promotions[share.UUID] = head
	}
}

// noteReturnGrant notes a grant that a failback has given. It is limited to the returning shares.
func (n *node) noteReturnGrant(id grantID) {
	if _, isGiven := n.grants[id]; !isGiven && n.returning[id.source] {
		n.grants[id] = grant{}
		n.limited[id] = true
	}
}

// widenGrants replaces the grants that failbacks have given with ones for all shares.
func (s *sim) widenGrants() {
	for _, n := range s.running() {
		clear(n.returning)
		for _, source := range s.members() {
			if id := (grantID{Pool, source.Name()}); n.limited[id] {
				s.try(n, "pool", "deny", id.pool, id.source)
				s.must(s.run(n, "pool", "allow", id.pool, id.source))
				delete(n.limited, id)
			}
		}
	}
}

// expectSplitReported waits until the status of an appliance names each of its shares that is writable on a stand-in too.
func (s *sim) expectSplitReported(n *node) {
	s.await(func(statuses map[*node]control.Status) error {
		for _, standIn := range s.disks {
			original, exists := s.disks.find(s.shareOf(s.promotions[standIn.UUID]))
			if !exists || original.on != n || original.ReadOnly || standIn.ReadOnly || s.disks.isNested(original) {
				continue
			}
			s.Tally.add("checked: share that is writable twice")
			isAboutIt := func(w control.Condition) bool {
				return strings.Contains(w.Text.String(), original.Path)
			}
			if !slices.ContainsFunc(statuses[n].Warnings, isAboutIt) {
				return fmt.Errorf("%s is writable on %s too, without a warning\n%s", original, standIn.on.Name(), describe(statuses[n]))
			}
		}
		return nil
	})
}
