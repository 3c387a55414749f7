package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/remote"
	"btrmesh/mesh/peers"
	"btrmesh/state"
)

// viewAge is for how long what a member told serves whoever asks next: a hundred open
// pages cost the mesh no more than one.
const viewAge = time.Second

// memory is what each member told last, for who asks at the same time, and for the time
// when it does not answer. Safe for concurrent use.
type memory struct {
	told sync.Map // told, by memoryKey
	turn sync.Map // likewise a chan struct{}, held by the one who asks
}

type memoryKey struct {
	peer    certs.ID
	section remote.Section
}

type told struct {
	items  any               // []T of the section
	silent []control.Silence // pools of which nothing is among them
	at     time.Time
}

func (m *memory) get(of memoryKey) told {
	last, _ := m.told.Load(of)
	t, _ := last.(told) // there may be nothing
	return t
}

// Forget drops what a removed member told.
func (m *memory) Forget(peer certs.ID) {
	for key := range m.told.Range {
		if of, ok := key.(memoryKey); ok && of.peer == peer {
			m.told.Delete(of)
		}
	}
}

// overMesh lists something of this appliance, as here does, of another, or of all. mark notes
// in an item whose it is, and as of when.
func overMesh[T any](
	ctx context.Context, a *API, whose control.Where, s remote.Section, here func(context.Context) ([]T, error), mark func(item *T, of string, at time.Time),
) ([]T, error) {
	p := state.Peer{ID: a.Me}
	if whose.On != "" && !whose.All {
		var err error
		if p, err = a.peerMeant(whose.On); err != nil {
			return nil, err
		}
	}
	if p.ID == a.Me {
		list, err := here(ctx)
		if whose.All && err == nil {
			list = append(list, survey(ctx, a, a.Peers.Others(), remote.Request{Section: s}, mark)...)
		}
		return list, err
	}
	if !a.Peers.Get(p.ID).Online { // it is tried before that is believed
		_, err := a.svc.InfoOf(ctx, p)
		if err == nil {
			a.Peers.Change(p.ID, func(v *peers.View) { v.Online, v.Seen = true, time.Now() })
		} else if a.Memory.get(memoryKey{p.ID, s}).at.IsZero() {
			return nil, err // nothing is known of it at all
		}
	}
	return survey(ctx, a, []certs.Member{a.Members.Snapshot().Members[p.ID]}, remote.Request{Section: s}, mark), nil
}

// survey asks members for a section, all at once, and returns in their order what they
// say, or said last; mark notes in each item whose it is, and as of when. Those who are
// silent are noted in the answer made under ctx.
func survey[T any](ctx context.Context, a *API, asked []certs.Member, req remote.Request, mark func(item *T, of string, at time.Time)) []T {
	ctx, cancel := context.WithTimeout(ctx, peers.SurveyTime)
	defer cancel()
	all := make([][]T, len(asked))
	var g errgroup.Group
	g.SetLimit(peers.SurveyWidth)
	for i, m := range asked {
		g.Go(func() error {
			items, at := hear[T](ctx, a, m, req)
			for _, item := range items {
				mark(&item, m.Name, at)
				all[i] = append(all[i], item)
			}
			return nil
		})
	}
	_ = g.Wait() // hear reports by what it returns
	return slices.Concat(all...)
}

// hear asks one member, unless it was asked a moment ago. Who is known to be offline is
// not waited for: what it said earlier, at that time, has to do.
func hear[T any](ctx context.Context, a *API, m certs.Member, req remote.Request) (items []T, at time.Time) {
	why := control.Offline
	if _, incompatible := a.Net.Incompatible(m.ID); incompatible {
		why = "no common protocol"
	}
	if a.Peers.Get(m.ID).Online {
		items, err := fresh[T](ctx, a, m.ID, req)
		if err == nil {
			return items, at
		}
		if why = err.Error(); ctx.Err() != nil {
			why = "no answer within 2s"
		}
		a.Log.Debug("member not heard", "peer", m.Name, "section", req.Section, "err", err)
	}
	last := a.Memory.get(memoryKey{m.ID, req.Section})
	control.NoteSilence(ctx, control.Silence{Appliance: m.Name, Reason: why, AsOf: last.at})
	items, _ = last.items.([]T) // of this section there is nothing else
	return items, last.at
}

// fresh is what a member tells now, or told within viewAge. Runs are asked for with a
// filter, so they are not remembered.
func fresh[T any](ctx context.Context, a *API, peer certs.ID, req remote.Request) ([]T, error) {
	if req.Section == remote.History {
		return remote.Fetch[T](ctx, a.svc.Env, peer, req)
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
	if time.Since(last.at) >= viewAge {
		asked, silent := control.WithSilences(ctx)
		items, err := remote.Fetch[T](asked, a.svc.Env, peer, req)
		if err != nil {
			return nil, err
		}
		last = told{items: items, silent: silent(), at: time.Now().UTC()}
		a.Memory.told.Store(key, last)
	}
	for _, one := range last.silent {
		control.NoteSilence(ctx, one)
	}
	items, _ := last.items.([]T)
	return items, nil
}
