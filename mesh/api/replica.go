package api

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// foundReplica is a replica here, by its name for people.
type foundReplica struct {
	receive.Replica
	name   string   // SHARE@SOURCE
	from   certs.ID // its source; zero if that cannot be read
	source string
	pool   pools.View
	index  state.Replica // what a pool cannot know; zero: nothing
}

func (r foundReplica) newest() receive.Received { return r.Snapshots[len(r.Snapshots)-1] }

// replicas finds the replicas here. What is on the pools decides.
func (a *API) replicas(ctx context.Context) ([]foundReplica, error) {
	index, err := state.Read(a.Store, (*state.Tx).Replicas)
	var list []foundReplica
	a.eachPool(ctx, func(p *pools.Pool) error {
		found, unread := p.Replicas.Replicas(ctx)
		for _, r := range found {
			is := foundReplica{Replica: r, source: r.Source, pool: a.Engine.Pools.Of(p.UUID, p.Name)}
			if id, err := certs.ParseID(r.Source); err == nil {
				is.from, is.source = id, a.Peers.NameOf(id)
			}
			is.name = r.Share + "@" + is.source
			if i := slices.IndexFunc(index, func(s state.Replica) bool { return s.Source == is.from && s.Pool == p.UUID && s.Share == r.Share }); i >= 0 {
				is.index = index[i]
			}
			list = append(list, is)
		}
		return unread
	})
	return list, err
}

// findReplica finds a replica by its name or a unique part of its beginning. Where a share
// goes to several pools here, the newest state is meant.
func (a *API) findReplica(ctx context.Context, given string) (foundReplica, error) {
	all, err := a.replicas(ctx)
	if err != nil {
		return foundReplica{}, err
	}
	slices.SortStableFunc(all, func(r, other foundReplica) int { return other.newest().Taken.Compare(r.newest().Taken) })
	r, err := control.Find("replica", given, all, func(r foundReplica) string { return r.name })
	if err != nil {
		return r, a.awayWith(given, err)
	}
	return r, nil
}

// awayWith says why the pool of a replica that was not found cannot be used, if that is why.
func (a *API) awayWith(replica string, notFound error) error {
	index, err := state.Read(a.Store, (*state.Tx).Replicas)
	for _, r := range index {
		v := a.Engine.Pools.Of(r.Pool, r.PoolName)
		if r.Share+"@"+a.Peers.NameOf(r.Source) == replica && !v.Usable(false) {
			return &pools.Error{View: v}
		}
	}
	return errors.Join(err, notFound)
}

// sendable is what a task can be about: a share, or a replica that is sent on.
type sendable struct {
	pool   *pools.Pool // not open any more
	share  btrfs.Share // of a replica: its newest snapshot
	origin btrfs.UUID  // of the share, at its source
	from   certs.ID    // the source of the replica; zero: it is a share

	settings control.TaskSettings // defaults for its task
}

func (a *API) findSendable(ctx context.Context, given string) (sendable, error) {
	pool, share, err := a.FindShare(ctx, given)
	if err == nil || !strings.Contains(given, "@") {
		return sendable{pool: pool, share: share, origin: share.UUID}, err
	}
	r, notFound := a.findReplica(ctx, given)
	if notFound != nil || r.from.IsZero() {
		return sendable{}, err
	}
	pool, leave, err := a.use(ctx, r.pool.UUID, r.pool.Name)
	if err != nil {
		return sendable{}, err
	}
	defer leave()
	share, got, err := pool.Received(ctx, r.Source, r.Share, pools.Any)
	share.Name = r.name
	return sendable{pool: pool, share: share, origin: got.ShareUUID, from: r.from}, err
}

// Replicas lists the replicas of this appliance, of another, or of all.
func (a *API) Replicas(ctx context.Context, req control.Where) ([]control.Replica, error) {
	return overMesh(ctx, a, req, sectionReplicas, a.localReplicas, func(*control.Replica, string, time.Time) {})
}

func (a *API) localReplicas(ctx context.Context) ([]control.Replica, error) {
	all, err := a.replicas(ctx)
	list := []control.Replica{}
	for _, r := range all {
		list = append(list, a.shownReplica(r))
	}
	return list, err
}

func (a *API) shownReplica(r foundReplica) control.Replica {
	newest, now := r.newest(), time.Now()
	shown := control.Replica{
		Name: r.name, Task: newest.Task, Source: r.source, Share: r.Share, Pool: r.pool.Name,
		LastReceivedAt: newest.Received, Path: r.Path, Snapshots: new(int64(len(r.Snapshots))), SourceID: r.from, ShareUUID: newest.ShareUUID,
	}
	fresh := a.Peers.ByOurClock(r.from, newest.Taken)
	if !r.index.Source.IsZero() {
		shown.EverySeconds, shown.Task = int64(r.index.EverySeconds), r.index.Task
		shown.KeepTarget = r.index.Keep
		shown.VerifiedAt, shown.RestoredAt = r.index.VerifiedAt, r.index.RestoredAt
		if r.index.Snapshot == newest.Snapshot {
			fresh = a.Fresh.Replica(r.index)
		}
	}
	if live, running := a.Runs.Get(runs.Key{Side: state.Receive, Peer: r.from, Task: shown.Task}); running {
		shown.Progress = new(a.shownRun(live.Record()))
	}
	lag, known := plan.Lag(fresh, now)
	if known {
		shown.LagSeconds = new(lag.Seconds())
	}
	shown.State, shown.Reason = ReplicaState(shown, newest, lag, now.Sub(a.Started))
	if shown.Reason == "" && r.index.Called != "" {
		shown.Reason = "the share is called " + r.index.Called + " there now"
	}
	if how, gone := a.Members.Removed(r.from); gone && (shown.State == control.StateLate || shown.State == control.StateWaiting) {
		shown.State, shown.Reason = control.StateDisabled, r.source+" was "+how
	}
	if r.index.Damaged && shown.State == control.StateOK {
		shown.State, shown.Reason = control.StateFailed, shell.Command("it is not as its source: btrmesh replica verify %s --deep", shown.Name)
	}
	if r.Promoted != nil {
		shown.PromotedAs = r.Promoted.Share
		shown.State, shown.Reason = control.StatePromoted, "is the share "+r.Promoted.Share+" here since "+r.Promoted.At.Format(time.DateOnly)
	}
	return shown
}

// ReplicaState says where a replica stands and why. That it was found to be as its share
// is may be known to the source alone, until it looks again: this appliance has been up
// for so long.
func ReplicaState(r control.Replica, newest receive.Received, lag, up time.Duration) (control.State, string) {
	every := time.Duration(r.EverySeconds) * time.Second
	switch {
	case newest.Modified:
		return control.StateRefused, "made writable by hand: " + newest.Problem
	case r.Progress != nil:
		return control.StateReceiving, ""
	case every > 0 && plan.Late(lag, every) && !plan.Late(up, every):
		return control.StateWaiting, "for " + r.Source + ", since the start of btrmesh here"
	case every > 0 && plan.Late(lag, every):
		return control.StateLate, "nothing came from " + r.Source
	}
	return control.StateOK, ""
}

// ReplicaSnapshots lists the snapshots of a replica, newest first, or the one that is asked for.
func (a *API) ReplicaSnapshots(ctx context.Context, req control.SnapshotsRequest) ([]control.ReplicaSnapshot, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return nil, err
	}
	if req.Snapshot != "" {
		one, err := r.snapshot(req.Snapshot)
		if err != nil {
			return nil, err
		}
		r.Snapshots = []receive.Received{one}
	}
	pool, leave, err := a.use(ctx, r.pool.UUID, r.pool.Name)
	if err != nil {
		return nil, err
	}
	defer leave()
	sizes, err := pool.Referenced()
	kept := r.kept(time.Now().UTC())
	list := []control.ReplicaSnapshot{}
	for _, s := range slices.Backward(r.Snapshots) {
		one := control.ReplicaSnapshot{
			Name: s.Dir, TakenAt: s.Taken, CommittedAt: s.Received, Run: s.Run, KeptBy: kept[s.Snapshot], Problem: s.Problem,
			Path: r.Path + "/" + s.Dir + "/data",
		}
		if bytes, known := sizes[s.ID]; known {
			one.ReferencedBytes = &bytes
		}
		list = append(list, one)
	}
	return list, err
}

// snapshot finds one of the replica by its name or a unique part of its beginning; "" is
// the newest.
func (r foundReplica) snapshot(given string) (receive.Received, error) {
	if given == "" {
		return r.newest(), nil
	}
	return control.Find("snapshot", given, r.Snapshots, func(s receive.Received) string { return s.Dir })
}

// kept says why retention leaves each snapshot, as far as the source has told its wishes.
func (r foundReplica) kept(now time.Time) map[btrfs.UUID][]string {
	reasons := map[btrfs.UUID][]string{}
	keep, err := plan.ParseKeep(r.index.Keep)
	if r.index.Keep == "" || err != nil {
		return reasons
	}
	for _, v := range plan.Retain(keep, runs.Received(r.Replica), map[btrfs.UUID]string{r.index.Snapshot: "base"}, now) {
		reasons[v.UUID] = v.Reasons
	}
	return reasons
}
