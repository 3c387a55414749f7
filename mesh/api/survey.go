package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// cacheTTL is how long a member's response is reused, so that many open web UI tabs cause no more
// queries than one.
const cacheTTL = time.Second

// memory caches each member's last response. It serves concurrent callers and is the fallback when
// a member does not answer. It is safe for concurrent use.
type memory struct {
	cached sync.Map // memoryKey to cached
	turn   sync.Map // memoryKey to chan struct{}, a lock held during a query
}

type memoryKey struct {
	peer    certs.ID
	section places.Section
}

type cached struct {
	items any // []T of the section
	gaps  []model.Gap
	at    time.Time
}

func (m *memory) get(of memoryKey) cached {
	last, _ := m.cached.Load(of)
	t, _ := last.(cached) // zero on a cache miss
	return t
}

// Forget drops the cached responses of a removed member.
func (m *memory) Forget(peer certs.ID) {
	for key := range m.cached.Range {
		if of, ok := key.(memoryKey); ok && of.peer == peer {
			m.cached.Delete(of)
		}
	}
}

// overMesh lists a section for this appliance, one peer or all members. The function here lists
// the local items, and mark labels each remote item with its appliance and cache time.
func overMesh[T any](
	ctx context.Context, a *API, whose control.Where, s places.Section, here func(context.Context) ([]T, error),
	mark func(item *T, of string, at time.Time),
) ([]T, error) {
	p := state.Peer{ID: a.Me}
	if whose.On != "" && !whose.All {
		var err error
		if p, err = a.resolvePeer(whose.On); err != nil {
			return nil, err
		}
	}
	if p.ID == a.Me {
		list, err := here(ctx)
		if whose.All && err == nil {
			list = append(list, survey(ctx, a, a.Peers.Others(), places.Request{Section: s}, mark)...)
		}
		return list, err
	}
	if !a.Peers.Get(p.ID).Online { // the view may be stale, so try the peer anyway
		_, err := a.svc.Contact.InfoOf(ctx, p)
		if err == nil {
			a.Peers.MarkOnline(p.ID)
		} else if a.Memory.get(memoryKey{p.ID, s}).at.IsZero() {
			return nil, err // no cached response to fall back on
		}
	}
	return survey(ctx, a, []certs.Member{a.Members.Snapshot().Members[p.ID]}, places.Request{Section: s}, mark), nil
}

// survey queries members concurrently and returns their current or cached items in member order.
// mark labels each item with its appliance and cache time. Members that do not answer are recorded
// in ctx with problem.NoteSilence.
func survey[T any](
	ctx context.Context, a *API, asked []certs.Member, req places.Request,
	mark func(item *T, of string, at time.Time),
) []T {
	ctx, cancel := context.WithTimeout(ctx, peers.SurveyTime)
	defer cancel()
	all := make([][]T, len(asked))
	var g errgroup.Group
	g.SetLimit(peers.SurveyWidth)
	for i, m := range asked {
		g.Go(func() error {
			items, at := queryMember[T](ctx, a, m, req)
			for _, item := range items {
				mark(&item, m.Name, at)
				all[i] = append(all[i], item)
			}
			return nil
		})
	}
	_ = g.Wait() // the goroutines return no errors
	return slices.Concat(all...)
}

// queryMember returns one member's items. If the member is known to be offline, or the query
// fails, it returns the cached items and the time at which they were fetched.
func queryMember[T any](ctx context.Context, a *API, m certs.Member, req places.Request) (items []T, at time.Time) {
	why := absenceOf(a.Peers.Get(m.ID))
	if a.Net.Incompatible(m.ID) != nil {
		why = "incompatible version"
	}
	if a.Peers.Get(m.ID).Online {
		items, err := fetchCached[T](ctx, a, m.ID, req)
		if err == nil {
			return items, at
		}
		why = err.Error()
		if ctx.Err() != nil {
			why = "no answer within 2s"
		}
		a.Log.Debug("member query failed", "peer", m.Name, "section", req.Section, "err", err)
	}
	last := a.Memory.get(memoryKey{m.ID, req.Section})
	problem.NoteSilence(ctx, problem.Silence{Appliance: m.Name, Reason: phrase.Of(why), AsOf: last.at})
	items, _ = last.items.([]T) // a section always has the same item type
	return items, last.at
}

// fetchCached queries a member unless its cached response is younger than cacheTTL. History
// responses depend on a filter and are never cached.
func fetchCached[T any](ctx context.Context, a *API, peer certs.ID, req places.Request) ([]T, error) {
	if req.Section == places.History {
		listing, err := places.Read[T](ctx, a.svc.Contact, peer, req)
		return noteGaps(ctx, listing), err
	}
	key := memoryKey{peer, req.Section}
	held, _ := a.Memory.turn.LoadOrStore(key, make(chan struct{}, 1))
	turn, _ := held.(chan struct{})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	last := a.Memory.get(key)
	if a.Now().Sub(last.at).Abs() >= cacheTTL {
		listing, err := places.Read[T](ctx, a.svc.Contact, peer, req)
		if err != nil {
			return nil, err
		}
		last = cached{items: listing.Items, gaps: listing.Gaps, at: a.Now()}
		a.Memory.cached.Store(key, last)
	}
	items, _ := last.items.([]T)
	return noteGaps(ctx, model.Listing[T]{Items: items, Gaps: last.gaps}), nil
}

// noteGaps returns the items of a listing, and records its gaps for the head of the response.
func noteGaps[T any](ctx context.Context, listing model.Listing[T]) []T {
	for _, gap := range listing.Gaps {
		problem.NoteSilence(ctx, problem.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: phrase.Of(gap.Reason)})
	}
	return listing.Items
}
