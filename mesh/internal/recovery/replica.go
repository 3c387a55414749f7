package recovery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Restore makes a writable share of a snapshot of a replica.
func (svc *Service) Restore(ctx context.Context, r inventory.Replica, snap receive.Received,
	req control.RestoreReplica,
) (control.RestoredShare, error) {
	defer svc.Catalog.InUse.Acquire(snap.UUID)()
	done := svc.restored(ctx, r, snap, req.As)
	if done.Plan = req.Would("restore %s of %s", snap.Dir, r.Address); req.DryRun {
		done.Plan.Facts = warningFacts(done.Warning)
		done.Plan.Actions = []control.Action{{
			Do: control.ActionCreate, Kind: "share",
			Subject: done.Share + " in pool " + done.Pool, Note: "writable",
		}}
	}
	err := svc.becomeShare(ctx, r, done, req.DryRun, event.ReplicaRestored, func(pool *pools.Pool) error {
		if err := pool.Restore(ctx, snap, done.Share); err != nil {
			return err
		}
		return svc.restoreNested(ctx, pool, r, snap, req.Snapshot == "", &done, func(inner nestedCopy, name string) error {
			return pool.Restore(ctx, inner.snap, name)
		})
	})
	return done, err
}

// Promote makes the newest snapshot of a replica the live share here.
func (svc *Service) Promote(ctx context.Context, r inventory.Replica, req control.PromoteReplica) (control.RestoredShare, error) {
	if r.Promoted != nil {
		return control.RestoredShare{}, svc.alreadyPromoted(r, *r.Promoted)
	}
	if _, err := svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil { // to warn of other promotions
		return control.RestoredShare{}, err
	}
	snap := r.Newest()
	done := svc.restored(ctx, r, snap, cmp.Or(req.As, r.Share))
	if done.Plan = req.Would("promote %s", r.Address); req.DryRun {
		done.Plan.Facts = warningFacts(done.Warning)
		done.Plan.Actions = []control.Action{
			{Do: control.ActionCreate, Kind: "share", Subject: done.Share + " in pool " + done.Pool, Note: "live, as of " + snap.Dir},
			{Do: control.ActionRefuse, Kind: "refused", Subject: "runs of " + done.Task + " on " + done.Source, Note: "from then on"},
		}
	}
	err := svc.becomeShare(ctx, r, done, req.DryRun, event.ReplicaPromoted, func(pool *pools.Pool) error {
		mark, err := pool.Promote(ctx, r.Replica, snap, done.Share)
		if errors.Is(err, receive.ErrPromoted) {
			return svc.alreadyPromoted(r, mark)
		}
		if err != nil {
			return err
		}
		return svc.restoreNested(ctx, pool, r, snap, true, &done, func(inner nestedCopy, name string) error {
			_, err := pool.Promote(ctx, inner.replica.Replica, inner.snap, name)
			return err
		})
	})
	return done, err
}

func (svc *Service) alreadyPromoted(r inventory.Replica, mark receive.Promotion) error {
	return fail.AlreadyPromoted(r.Address, mark.At, mark.Share, cmp.Or(r.Record.EverySeconds, 300))
}

func (svc *Service) restored(ctx context.Context, r inventory.Replica, snap receive.Received, as string) control.RestoredShare {
	done := control.RestoredShare{
		Appliance: svc.Name(), Replica: r.Address, Source: r.From, Task: snap.Task, Snapshot: snap.Dir, TakenAt: snap.Taken,
		Share: as, Pool: r.Pool.Name, Path: r.Pool.Path + "/" + as, EverySeconds: int64(cmp.Or(r.Record.EverySeconds, 300)),
	}
	done.Warning = svc.defects(ctx, r, snap)
	peer := svc.Peers.Get(r.ID.Source)
	done.SourceOnline, done.SourceSeenAt = peer.Online, peer.Seen
	return done
}

// becomeShare makes a share of a replica unless this is a dry run.
func (svc *Service) becomeShare(ctx context.Context, r inventory.Replica, done control.RestoredShare, dry bool,
	announce func(replica, share, pool, snapshot string) event.Event, do func(*pools.Pool) error,
) error {
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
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
		announce(r.Address, done.Share, pool.Name, done.Snapshot).Publish(svc.Log)
	}
	return err
}

// makeShare calls do to create a share if its name is free. It converts errors about the name
// to user errors.
func makeShare(ctx context.Context, pool *pools.Pool, as string, do func() error) error {
	_, err := pool.Share(ctx, as)
	inside, _ := os.ReadDir(path.Join(pool.Path, as)) // an empty directory may be replaced
	if err == nil || errors.Is(err, btrfs.ErrNotSubvolume) && len(inside) > 0 {
		err = fs.ErrExist
	} else if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) {
		err = do()
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return fail.ShareExists(pool.Name, as, pool.Path+"/"+as)
	case errors.Is(err, fs.ErrInvalid):
		return control.Usage("%q cannot be a share.", as)
	case errors.Is(err, fs.ErrNotExist):
		return control.Usage("the parent directory of share %q does not exist in pool %s.", as, pool.Name)
	}
	return err
}

// promotedShare finds the share that was made from a replica, even if it was renamed.
func (svc *Service) promotedShare(ctx context.Context, r inventory.Replica) (tasks.Ends, error) {
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return tasks.Ends{}, err
	}
	defer leave()
	all, err := pool.Shares.Shares(ctx)
	for _, share := range all {
		if share.UUID == r.Promoted.UUID {
			return tasks.Ends{Pool: pool, Share: share, Origin: share.UUID}, nil
		}
	}
	return tasks.Ends{}, errors.Join(err, svc.explainNotLive(r))
}

// explainNotLive says why the share that was made from r is not among the writable shares.
func (svc *Service) explainNotLive(r inventory.Replica) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	for _, t := range all {
		if t.ShareUUID != r.Promoted.UUID || !lifecycle.PhaseOf(t).InHandover() {
			continue
		}
		obsolete := r.Newest().Task
		return control.Errorf(control.CodeReplicaPromoted, "%s was handed over to %s, so there is nothing to send back.",
			t.Share, svc.Peers.NameOf(t.Target)).
			Fact("task %s on %s follows a share from before the promotion", obsolete, r.From).
			Hint(svc.Tasks.View.On(r.ID.Source, shell.Command("sudo btrmesh task disable %s", obsolete)))
	}
	return errors.Join(err, fail.ShareGone(r.Promoted.Share, svc.Name()))
}

// defects describes what is known to be wrong with a share made from snap.
func (svc *Service) defects(ctx context.Context, r inventory.Replica, snap receive.Received) string {
	var found []string
	if snap.Problem != "" {
		found = append(found, "the snapshot changed after it was received: "+snap.Problem)
	}
	if warning := svc.damageWarning(ctx, r, snap); warning != "" {
		found = append(found, warning)
	}
	if followsMassChange(r, snap) {
		found = append(found, "many files were deleted or rewritten after the earlier snapshot "+r.MassChange.Snapshot)
	}
	if lost := svc.Inventory.InodeFlags(r).Warning(); lost != "" {
		found = append(found, lost)
	}
	inv := svc.Inventory.Current()
	if t, _ := inv.Writer(r.Route()); len(t.Omits) > 0 {
		found = append(found, "the replica omits the nested subvolumes "+btrfs.Some(t.Omits))
	}
	for _, c := range inv.CopiesOf(snap.ShareUUID) {
		if c.State == inventory.Promoted && c.ID != r.ID {
			found = append(found, "the share was already promoted on "+svc.Peers.NameOf(c.ID.Holder))
		}
	}
	return strings.Join(found, "; ")
}

// followsMassChange reports whether snap was received after an unacknowledged mass change.
func followsMassChange(r inventory.Replica, snap receive.Received) bool {
	index := func(dir string) int {
		return slices.IndexFunc(r.Snapshots, func(s receive.Received) bool { return s.Dir == dir })
	}
	return r.MassChange.Snapshot != "" && index(snap.Dir) > index(r.MassChange.Snapshot)
}

func warningFacts(warning string) []control.Fact {
	if warning == "" {
		return nil
	}
	return []control.Fact{{Name: "warning", Text: warning}}
}

// reverse adds a task that replicates a promoted share back to source, with the
// settings of the task that wrote the replica.
func (svc *Service) reverse(
	ctx context.Context, r inventory.Replica, source state.Peer, req control.ReverseReplica, set btrfs.UUID,
) (control.ReversedReplica, error) {
	ends, err := svc.promotedShare(ctx, r)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	report, err := svc.Inventory.Ask(ctx, source.ID)
	if err != nil {
		return control.ReversedReplica{}, svc.Contact.Explainer(source.ID, state.Task{}).Explain(err)
	}
	existing, err := svc.Tasks.View.Tasks()
	if err != nil {
		return control.ReversedReplica{}, err
	}
	for _, t := range existing {
		if t.Policy != "" && t.Enabled && t.ShareUUID == ends.Origin && t.Target == source.Name { // a policy was quicker
			return control.ReversedReplica{Task: &t, Plan: req.Would("keep task %s", t.Name)}, nil
		}
	}
	add := control.AddTask{Pool: req.Pool, TaskSettings: control.TaskSettings{EverySeconds: req.EverySeconds}, Dry: req.Dry}
	ends.Target, ends.Settings = source, r.Settings()
	ends.Adjust = func(t *state.Task) { t.Set = set }
	for _, t := range report.Tasks {
		if t.Route() == r.Route() {
			ends.Settings, add.Pool = t.Settings, cmp.Or(add.Pool, t.PoolName)
		}
	}
	if add.Pool == "" {
		return control.ReversedReplica{}, control.Usage("%s no longer has a task for %s: choose a pool with --pool.", r.From, r.Share).
			Hint(shell.Command("btrmesh pool list --on %s", r.From))
	}
	change, first, err := svc.Tasks.Add(ctx, add, ends, true)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	if !req.DryRun {
		event.ReplicaReversed(r.Address, change.Task.Name).Publish(svc.Log)
	}
	return control.ReversedReplica{
		Task: change.Task, Base: first.Base, Plan: change.Plan, EstimateBytes: view.UnlessZero(uint64(first.Bytes)),
	}, nil
}

// damageWarning names the damaged files of a snapshot. It returns "" if none are known.
func (svc *Service) damageWarning(_ context.Context, r inventory.Replica, snap receive.Received) string {
	mark := r.Entries[slices.IndexFunc(r.Snapshots, func(s receive.Received) bool { return s.Dir == snap.Dir })].Damage
	if mark.Condition() == model.Intact {
		return ""
	}
	text := "verification found damaged files in this replica"
	if mark.Confirmed {
		text = "verification found damaged files in this snapshot"
	}
	if len(mark.Files) > 0 {
		text += ": " + strings.Join(mark.Files, ", ")
	}
	if mark.More {
		text += " (the list is incomplete)"
	}
	return text
}
