package api

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// RestoreReplica makes a writable share of a snapshot of a replica.
func (a *API) RestoreReplica(ctx context.Context, req control.RestoreReplica) (control.RestoredShare, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.RestoredShare{}, err
	}
	snap, err := r.snapshot(req.Snapshot)
	if err != nil {
		return control.RestoredShare{}, err
	}
	done := a.restored(r, snap, req.As)
	if done.Plan = req.Would("restore %s of %s", snap.Dir, r.name); req.DryRun {
		done.Plan.Actions = []control.Action{{Do: control.ActionCreate, Kind: "share", Subject: done.Share + " in pool " + done.Pool, Note: "writable"}}
	}
	return done, a.becomeShare(ctx, r, done, req.DryRun, "replica.restored", func(pool *pools.Pool) error { return pool.Restore(ctx, snap, done.Share) })
}

// PromoteReplica makes the newest snapshot of a replica the live share here.
func (a *API) PromoteReplica(ctx context.Context, req control.PromoteReplica) (control.RestoredShare, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.RestoredShare{}, err
	}
	if r.Promoted != nil {
		return control.RestoredShare{}, a.alreadyPromoted(r, *r.Promoted)
	}
	snap := r.newest()
	done := a.restored(r, snap, cmp.Or(req.As, r.Share))
	if done.Plan = req.Would("promote %s", r.name); req.DryRun {
		done.Plan.Actions = []control.Action{
			{Do: control.ActionCreate, Kind: "share", Subject: done.Share + " in pool " + done.Pool, Note: "live, as of " + snap.Dir},
			{Do: control.ActionRefuse, Kind: "refused", Subject: "runs of " + done.Task + " on " + done.Source, Note: "from then on"},
		}
	}
	err = a.becomeShare(ctx, r, done, req.DryRun, "replica.promoted", func(pool *pools.Pool) error {
		mark, err := pool.Promote(ctx, r.Replica, snap, done.Share)
		if errors.Is(err, receive.ErrPromoted) {
			return a.alreadyPromoted(r, mark)
		}
		return err
	})
	return done, err
}

func (a *API) alreadyPromoted(r foundReplica, mark receive.Promotion) error {
	return control.Fail(control.CodeReplicaPromoted, "replica", r.name, "since", mark.At, "share", mark.Share, "every", cmp.Or(r.index.EverySeconds, 300))
}

func (a *API) restored(r foundReplica, snap receive.Received, as string) control.RestoredShare {
	done := control.RestoredShare{
		Appliance: a.Name(), Replica: r.name, Source: r.source, Task: snap.Task, Snapshot: snap.Dir, TakenAt: snap.Taken,
		Share: as, Pool: r.pool.Name, Path: r.pool.Path + "/" + as, EverySeconds: int64(cmp.Or(r.index.EverySeconds, 300)),
	}
	peer := a.Peers.Get(r.from)
	done.SourceOnline, done.SourceSeenAt = peer.Online, peer.Seen
	return done
}

// becomeShare makes a share of a replica unless this is a dry run. event is told of then.
func (a *API) becomeShare(ctx context.Context, r foundReplica, done control.RestoredShare, dry bool, event string, do func(*pools.Pool) error) error {
	pool, leave, err := a.use(ctx, r.pool.UUID, r.pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	err = makeShare(ctx, pool, done.Share, func() error {
		if dry {
			return nil
		}
		return do(pool)
	})
	if err == nil && !dry {
		a.Log.Info("share made of a replica", "event", event, "replica", r.name, "share", done.Share, "pool", pool.Name, "snapshot", done.Snapshot)
	}
	return err
}

// makeShare has do make a share if its name is free, and says what is wrong with the name.
func makeShare(ctx context.Context, pool *pools.Pool, as string, do func() error) error {
	_, err := pool.Share(ctx, as)
	inside, _ := os.ReadDir(path.Join(pool.Path, as)) // an empty directory gives way
	if err == nil || errors.Is(err, btrfs.ErrNotSubvolume) && len(inside) > 0 {
		err = fs.ErrExist
	} else if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) {
		err = do()
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return control.Fail(control.CodeShareExists, "pool", pool.Name, "share", as, "path", pool.Path+"/"+as)
	case errors.Is(err, fs.ErrInvalid):
		return control.Usage("%q cannot be a share.", as)
	case errors.Is(err, fs.ErrNotExist):
		return control.Usage("there is no directory for a share called %q in pool %s.", as, pool.Name)
	}
	return err
}

// ReverseReplica adds a task that sends a promoted share back.
func (a *API) ReverseReplica(ctx context.Context, req control.ReverseReplica) (control.ReversedReplica, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	if r.Promoted == nil {
		return control.ReversedReplica{}, control.Fail(control.CodeNotPromoted, "replica", r.name)
	}
	add := control.AddTask{To: r.source, Pool: req.Pool, TaskSettings: control.TaskSettings{EverySeconds: req.EverySeconds}, Dry: req.Dry}
	share, err := a.promotedShare(ctx, r)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	original, err := a.originalTask(ctx, r)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	share.settings, add.Pool = original.TaskSettings, cmp.Or(add.Pool, original.Pool)
	if add.Pool == "" {
		return control.ReversedReplica{}, control.Usage("%s no longer has a task for %s: choose a pool with --pool.", r.source, r.Share).
			Hint(shell.Command("btrmesh pool list --on %s", r.source))
	}
	change, first, err := a.addTask(ctx, add, share, true)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	done := control.ReversedReplica{Task: change.Task, Base: first.Base, Plan: change.Plan, EstimateBytes: unlessZero(uint64(first.Bytes))}
	if !req.DryRun {
		a.Log.Info("promoted share goes home", "event", "replica.reversed", "replica", r.name, "task", done.Task.Name)
	}
	return done, nil
}

// promotedShare is the share that a replica became. It may have another name by now.
func (a *API) promotedShare(ctx context.Context, r foundReplica) (sendable, error) {
	pool, leave, err := a.use(ctx, r.pool.UUID, r.pool.Name)
	if err != nil {
		return sendable{}, err
	}
	defer leave()
	all, err := pool.Shares.Shares(ctx)
	for _, share := range all {
		if share.UUID == r.Promoted.UUID {
			return sendable{pool: pool, share: share, origin: share.UUID}, nil
		}
	}
	return sendable{}, errors.Join(err, control.Fail(control.CodeShareNotFound, "share", r.Promoted.Share, "appliance", a.Name()))
}

// originalTask asks the source of a replica for the task that wrote it. If the
// source has lost the task, the result holds the settings recorded with the replica.
func (a *API) originalTask(ctx context.Context, r foundReplica) (control.Task, error) {
	source, err := a.peerMeant(r.source)
	if err != nil {
		return control.Task{}, err
	}
	r.from = source.ID // a reinstalled source has a new identity
	tasks, err := a.tasksOf(ctx, r)
	if err != nil {
		return control.Task{}, a.Explainer(r.from, state.Task{}).Explain(err)
	}
	for _, t := range tasks {
		if t.Name == cmp.Or(r.index.Task, r.newest().Task) {
			return t, nil
		}
	}
	return control.Task{TaskSettings: control.TaskSettings{
		EverySeconds: int64(r.index.EverySeconds), KeepTarget: r.index.Keep, VerifyEverySeconds: int64(r.index.VerifyEverySeconds),
	}}, nil
}
