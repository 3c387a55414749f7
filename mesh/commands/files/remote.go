package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/mesh/core/operation"
	"btrmesh/state"
)

// Limits of a list from a peer.
const (
	maxListBytes     = 64 << 20
	maxListSnapshots = 200_000
	listTimeout      = 45 * time.Second // for the list of snapshots; disks may have to spin up
)

// returnTimeout is enough to connect to a member on the local network.
const returnTimeout = 200 * time.Millisecond

var errOffline = errors.New("the appliance is offline")

var errUnexpected = fmt.Errorf("%w: the answer does not fit the request", filetree.ErrInvalid)

// remoteStore is a browse.Store on another appliance. It accepts only answers that fit the query.
// The entries and chunks of Read are left to a filetree.Validator.
type remoteStore struct {
	replica  replicaRef
	limits   []*rate.Limiter             // apply to file data, not to lists
	reach    func(context.Context) error // fails quickly if the peer is offline
	exchange func(ctx context.Context, request []byte, read func(io.Reader) error) error
}

// remoteLocation returns a replica on a member. task names the task of this appliance that writes it, or is "".
func (c *shareIndex) remoteLocation(holder certs.ID, replica replicaRef, task string) browse.Location {
	svc := c.Service
	peer := state.Peer{ID: holder, Name: svc.Peers.NameOf(holder)}
	location := browse.Location{Appliance: peer.Name, Pool: replica.Pool, Remote: true}
	if !svc.Members.Has(holder) {
		location.Err = errors.New("the appliance is no longer a member")
		location.Extent.Empty = true // it will never be searched again
		return location
	}
	store := &remoteStore{
		replica: replica, limits: svc.Limits.Between(holder, task),
		reach: func(ctx context.Context) error { return c.reach(ctx, peer) },
		exchange: func(ctx context.Context, request []byte, read func(io.Reader) error) error {
			return svc.Net.ReadFiles(ctx, holder, request, read)
		},
	}
	location.Store = onMember(holder, store)
	return location
}

// reach fails unless a member answers. One that is known to be offline gets a single short attempt in a request, in case it
// has just returned.
func (c *shareIndex) reach(ctx context.Context, peer state.Peer) error {
	ping := func(ctx context.Context) error {
		_, err := c.Contact.Ping(ctx, peer)
		return err
	}
	if !c.Peers.Get(peer.ID).IsKnownOffline() || c.Peers.Connected(peer.ID) {
		return ping(ctx)
	}
	c.mu.Lock()
	if c.attempts[peer.ID] == nil {
		c.attempts[peer.ID] = sync.OnceValue(func() error {
			ctx, cancel := context.WithTimeout(ctx, returnTimeout)
			defer cancel()
			if err := ping(ctx); err != nil && ctx.Err() == nil {
				return err
			}
			if !c.Peers.Connected(peer.ID) {
				return errOffline
			}
			return nil
		})
	}
	attempt := c.attempts[peer.ID]
	c.mu.Unlock()
	return attempt()
}

func (r *remoteStore) call(ctx context.Context, req request, handle func(record) error) error {
	req.Replica = r.replica
	encoded, err := encode(req)
	if err != nil {
		return err
	}
	return r.exchange(ctx, encoded, func(response io.Reader) error {
		if req.readsData() && !operation.IsUnlimited(ctx) {
			response = pacedReader(ctx, response, r.limits)
		}
		total := 0
		return readResponse(response, func(rec record, size int) error {
			total += size
			if !req.readsData() && total > maxListBytes {
				return errUnexpected
			}
			return handle(rec)
		})
	})
}

func (r *remoteStore) Snapshots(ctx context.Context) ([]browse.Snapshot, error) {
	if err := r.reach(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, listTimeout, fmt.Errorf("no answer within %s", listTimeout))
	defer cancel()
	var list []browse.Snapshot
	err := r.call(ctx, request{Snapshots: true, Batches: true}, func(rec record) error {
		if rec.Snapshot == nil || !validSnapshot(*rec.Snapshot) || len(list) == maxListSnapshots {
			return errUnexpected
		}
		list = append(list, *rec.Snapshot)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

func validSnapshot(s browse.Snapshot) bool {
	_, badTime := s.Taken.UTC().MarshalText()
	return filetree.ValidPath(s.Name) && badTime == nil && (s.Problem != "" || !s.Origin.IsZero())
}

// matches requests up to limit matches from the given snapshots, each of which must satisfy fits.
func (r *remoteStore) matches(
	ctx context.Context, req request, snapshots []btrfs.UUID, limit int, fits func(browse.Match) bool,
) (list []browse.Match, err error) {
	asked := map[btrfs.UUID]bool{}
	for _, origin := range snapshots {
		asked[origin] = true
	}
	err = r.call(ctx, req, func(rec record) error {
		m := rec.Match
		if m == nil || !asked[m.Snapshot] || len(list) == limit || !fits(*m) {
			return errUnexpected
		}
		list = append(list, *m)
		if m.Problem != "" {
			return nil
		}
		return m.Entry.Check()
	})
	return list, err
}

func (r *remoteStore) Stat(ctx context.Context, q browse.StatQuery) ([]browse.Match, error) {
	return r.matches(ctx, request{Stat: &q}, q.Snapshots, len(q.Snapshots), func(m browse.Match) bool {
		return (m.Problem != "" || m.Entry.Path == q.Path) && (q.Xattrs || len(m.Entry.Xattrs) == 0)
	})
}

// Search splits a long scope over several requests.
func (r *remoteStore) Search(ctx context.Context, q browse.SearchQuery) ([]browse.Match, error) {
	if len(q.Only) == 0 {
		return r.search(ctx, q)
	}
	var found []browse.Match
	for rest := q.Only.From(q.Range.After); len(rest) > 0 && len(found) < q.Limit; rest = rest[len(q.Only):] {
		q.Only = firstInRequest(rest, func(spot filetree.Spot) string { return spot.Path })
		page, err := r.search(ctx, q)
		if err != nil {
			return nil, err
		}
		found = append(found, page...)
	}
	return found[:min(len(found), q.Limit)], nil
}

// firstInRequest returns the start of a list that fits into one request.
func firstInRequest[S ~[]E, E any](list S, pathOf func(E) string) S {
	const (
		maxBytes = 16 << 10 // a request of 64 KiB also has the snapshots and the range
		overhead = 8        // bytes of an encoded element besides its path
	)
	size := 0
	for i, element := range list {
		size += overhead + len(pathOf(element))
		if size > maxBytes {
			return list[:i]
		}
	}
	return list
}

func (r *remoteStore) search(ctx context.Context, q browse.SearchQuery) ([]browse.Match, error) {
	remaining := q.Range
	return r.matches(ctx, request{Search: &q}, q.Snapshots, q.Limit, func(m browse.Match) bool {
		fits := m.Problem == "" && remaining.Contains(m.Entry.Path) && len(m.Entry.Xattrs) == 0
		remaining.After = m.Entry.Path
		return fits
	})
}

func (r *remoteStore) Compare(ctx context.Context, q browse.CompareQuery) (spots []filetree.Spot, err error) {
	err = r.call(ctx, request{Compare: &q}, func(rec record) error {
		if rec.Spot == nil || !filetree.ValidPath(rec.Spot.Path) || len(spots) == browse.MaxSpots {
			return errUnexpected
		}
		spots = append(spots, *rec.Spot)
		return nil
	})
	return spots, err
}

func (r *remoteStore) Read(ctx context.Context, q browse.ReadQuery, sink filetree.Sink) error {
	if len(q.Each) == 0 {
		return r.read(ctx, request{Read: &q}, sink)
	}
	for rest := q.From.Remaining(q.Each); len(rest) > 0; rest = rest[len(q.Each):] {
		q.Each = firstInRequest(rest, func(name string) string { return name })
		err := r.read(ctx, request{ReadEach: &q}, sink)
		if errors.Is(err, errUnknownRequest) {
			q.Each = rest
			return r.readSingly(ctx, q, sink)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readSingly answers a query with Each while a holder awaits its upgrade.
func (r *remoteStore) readSingly(ctx context.Context, q browse.ReadQuery, sink filetree.Sink) error {
	for _, name := range q.Each {
		found, err := r.Stat(ctx, browse.StatQuery{Snapshots: []btrfs.UUID{q.Snapshot}, Path: name, Xattrs: true})
		switch {
		case err != nil:
		case len(found) == 0 || found[0].Problem != "":
			err = errUnexpected
		case !found[0].Entry.IsDir():
			err = r.read(ctx, request{Read: &browse.ReadQuery{Snapshot: q.Snapshot, Path: name, From: q.From}}, sink)
		case name != q.From.Path:
			err = sink.Entry(found[0].Entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *remoteStore) read(ctx context.Context, req request, sink filetree.Sink) error {
	return r.call(ctx, req, func(rec record) error {
		switch {
		case rec.Entry != nil:
			return sink.Entry(*rec.Entry)
		case rec.Chunk != nil:
			return sink.Data(*rec.Chunk)
		case rec.Stub != "":
			return filetree.ReportStub(sink, rec.Stub)
		}
		return errUnexpected
	})
}
