package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/setting"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/protocol"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Return serves wire.QueryReturn. It creates a temporary task that sends one snapshot back to
// the source of its replica. A source can request only its own replicas.
func (svc *Service) Return(ctx context.Context, source certs.ID, q wire.Query) (wire.Answer, error) {
	r, err := wire.ParseBody[wire.Return](q.Body)
	if err != nil {
		return wire.Answer{}, err
	}
	if on, err := svc.Store.ServiceOn(); err == nil && !on {
		return wire.Answer{}, &wire.Refusal{Code: wire.ServiceOff}
	}
	if v, ok := svc.Pools.Named(r.From); ok && !v.Usable(true) {
		return wire.Answer{}, &wire.Refusal{Code: wire.PoolAbsent, Text: v.Problem}
	}
	t, err := svc.returnTask(ctx, source, r)
	if err != nil {
		return wire.Answer{}, err
	}
	// The run of an abandoned restore would end the new task when it finishes.
	err = operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		live, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
		if running {
			live.Cancel(runs.ErrCancelled)
		}
		return !running, nil
	})
	if err != nil {
		return wire.Answer{}, err
	}
	if err := svc.Store.Update(func(tx *state.Tx) error {
		last, _, err := tx.LastRun(t.Name) // continue the numbering of earlier restores
		t.NextRun = last.Number + 1
		return errors.Join(err, tx.PutTask(t))
	}); err != nil {
		return wire.Answer{}, err
	}
	event.RestoreRequested(t.Name, t.Returns).Publish(svc.Log)
	svc.WakeUp()
	body, err := wire.BodyOf(wire.Returned{Snapshot: t.Returns, Share: t.Replica(), Task: t.Name})
	return wire.Answer{Body: body}, err
}

// maxListedSnapshots limits the snapshot names in a refusal, which lists the newest.
const maxListedSnapshots = 40

// returnTask builds the task that sends the requested snapshot back.
func (svc *Service) returnTask(ctx context.Context, source certs.ID, r wire.Return) (state.Task, error) {
	var known []string
	wanted := func(got receive.Received) bool {
		known = append(known, got.Dir)
		return r.Snapshot == "" || got.Dir == r.Snapshot
	}
	for _, p := range svc.Pools.All(ctx) {
		if r.From != "" && r.From != p.Name {
			continue
		}
		share, got, err := p.Received(ctx, source.String(), r.Share, wanted)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return state.Task{}, &wire.Refusal{Code: wire.IO, Text: pools.Unreadable(p.Name, err)}
		}
		name := svc.Peers.NameOf(source)
		t := state.Task{
			Name:  plan.TaskName(protocol.RestoreTaskPrefix+r.Share, name, func(string) bool { return false }),
			Share: share.Name + "@" + name, ReceivedFrom: source, Returns: got.Snapshot, ReturnsIncrement: r.Increment,
			Pool: p.UUID, PoolName: p.Name, Target: source, TargetPool: r.Pool, Enabled: true, Created: svc.Now(),
			RunRequested: time.Now().UTC(),
		}
		if v, here := svc.Pools.Named(r.Pool); here && source == svc.Me {
			t.TargetDisk = v.UUID
		}
		t.EverySeconds, t.KeepSource, t.KeepTarget = setting.MaxEverySeconds, 1, "last=1"
		return t, nil
	}
	return state.Task{}, &wire.Refusal{
		Code: wire.SnapshotUnknown, Text: fmt.Sprintf("%s has no such snapshot of %s", svc.Name(), r.Share),
		Args: map[string]string{"known": strings.Join(known[:min(len(known), maxListedSnapshots)], " ")},
	}
}
