package places

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Return serves wire.QueryReturn. It creates a temporary task that sends one snapshot to an appliance
// that may read it.
func (svc *Service) Return(ctx context.Context, requester certs.ID, q wire.Query) (wire.Answer, error) {
	r, err := wire.ParseBody[wire.Return](q.Body)
	if err != nil {
		return wire.Answer{}, err
	}
	r.Source = cmp.Or(r.Source, requester)
	isPinnedDown := r.Source == requester || r.From != "" // the rule must judge the replica that is sent
	if !isPinnedDown || !svc.MayRead(ctx, requester, Selector{Pool: r.From, Key: r.Share, Source: r.Source}) {
		return wire.Answer{}, ErrNotReadable()
	}
	if on, err := svc.Store.ServiceOn(); err == nil && !on {
		return wire.Answer{}, &wire.Refusal{Code: wire.ServiceOff}
	}
	if v, ok := svc.Pools.Named(r.From); ok && !v.Usable(true) {
		return wire.Answer{}, &wire.Refusal{Code: wire.PoolAbsent, Text: v.Problem}
	}
	t, err := svc.returnTask(ctx, requester, r)
	if err != nil {
		return wire.Answer{}, err
	}
	if t, err = svc.StartReturn(ctx, t); err != nil {
		return wire.Answer{}, err
	}
	body, err := wire.BodyOf(wire.Returned{Snapshot: t.Returns, Share: t.Replica(), Task: t.Name})
	if err != nil {
		return wire.Answer{}, err
	}
	return wire.Answer{Body: body}, nil
}

// maxListedSnapshots limits the snapshot names in a refusal, which lists the newest.
const maxListedSnapshots = 40

// returnTask builds the task that sends the requested snapshot. It has no name yet.
func (svc *Service) returnTask(ctx context.Context, requester certs.ID, r wire.Return) (state.Task, error) {
	var known []string
	wanted := func(got receive.Received) bool {
		known = append(known, got.Dir)
		if !r.Origin.IsZero() {
			return got.Snapshot == r.Origin
		}
		return r.Snapshot == "" || got.Dir == r.Snapshot
	}
	for _, p := range svc.Pools.All(ctx) {
		if r.From != "" && r.From != p.Name {
			continue
		}
		var got receive.Received
		var err error
		if r.IsBin {
			got, err = p.BinAsSnapshot(ctx, r.Source.String(), r.Share, r.Origin)
		} else {
			_, got, err = p.Received(ctx, r.Source.String(), r.Share, wanted)
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return state.Task{}, &wire.Refusal{Code: wire.IO, Text: pools.Unreadable(p.Name, err)}
		}
		t := state.Task{
			Share: r.Share + "@" + svc.Peers.NameOf(requester), ReceivedFrom: r.Source, Returns: got.Snapshot,
			ReturnsIncrement: r.Increment, Pool: p.UUID, PoolName: p.Name, Target: requester, TargetPool: r.Pool, Enabled: true,
			Created: svc.Now(), RunRequested: svc.Now(),
		}
		if v, here := svc.Pools.Named(r.Pool); here && requester == svc.Me {
			t.TargetDisk = v.UUID
		}
		t.EverySeconds = setting.MaxEverySeconds
		t.LimitBytesPerSecond = max(r.Limit, 0)
		t.KeepSource = 1
		t.KeepTarget = "last=1"
		return t, nil
	}
	return state.Task{}, &wire.Refusal{
		Code: wire.SnapshotUnknown, Text: fmt.Sprintf("%s has no such snapshot of %s", svc.Name(), r.Share),
		Args: map[string]string{"known": strings.Join(known[:min(len(known), maxListedSnapshots)], " ")},
	}
}
