package recovery

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/policy"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Recover starts to restore the shares, tasks and policies that the holders of this appliance's replicas
// know of. A share that fails does not stop the others.
func (svc *Service) Recover(ctx context.Context, req control.Recover) (*operation.Operation, error) {
	job := operation.Job{Kind: "recover", Subject: "recovery", Description: "the recovery" + say.Prefixed(" into pool ", req.Pool)}
	return svc.Operations.Start(ctx, job, func(ctx context.Context, o *operation.Operation) (*control.Verification, error) {
		p, err := svc.plan(ctx, req)
		if err != nil {
			return nil, err
		}
		return nil, svc.execute(ctx, p, o)
	})
}

func (svc *Service) execute(ctx context.Context, p recoveryPlan, o *operation.Operation) error {
	var failed []*lostShare
	for _, s := range p.shares {
		if slices.ContainsFunc(failed, func(outer *lostShare) bool { return strings.HasPrefix(s.name, outer.name+"/") }) {
			s.problem = "the share around it was not recovered"
		}
		if s.problem == "" {
			o.SetStep(s.name)
			if err := svc.recoverShare(ctx, s, o); err != nil {
				s.problem = strings.TrimSuffix(control.AsError(err).Msg, ".")
			}
		}
		if s.problem != "" {
			failed = append(failed, s)
		}
	}
	// Tasks start last, so that their first snapshots have the nested subvolumes.
	err := cmp.Or(context.Cause(ctx), svc.restorePolicies(p.policies))
	for _, s := range p.shares {
		if err == nil && s.problem == "" {
			err = svc.startTasks(s)
		}
	}
	svc.WakeUp()
	if err != nil || len(failed) == 0 {
		return err
	}
	e := control.Errorf(control.CodeRunFailed, "%d of %s could not be recovered.",
		len(failed), control.Count(int64(len(p.shares)), "share"))
	for _, s := range failed {
		e = e.Fact("%s: %s", s.name, s.problem)
	}
	return e.Hint("to continue: sudo btrmesh recover")
}

// recoverShare stores the tasks of s, disabled, restores the share, and gives each task a parent.
func (svc *Service) recoverShare(ctx context.Context, s *lostShare, o *operation.Operation) error {
	view, err := svc.Pools.Claim(ctx, s.pool, false)
	if err != nil {
		return err
	}
	pool, leave, err := svc.Pools.Writable(ctx, view.UUID, view.Name)
	if err != nil {
		return err
	}
	defer leave()
	err = svc.Store.Update(func(tx *state.Tx) (err error) {
		for i := range s.tasks {
			if t := &s.tasks[i].Task; t.Recovering {
				t.Pool, t.PoolName, t.Created, t.NextRun = pool.UUID, pool.Name, svc.Now(), max(t.NextRun, 1)
				err = errors.Join(err, tx.PutTask(*t))
			}
		}
		return err
	})
	if err == nil && s.present.IsZero() {
		err = svc.restoreBest(ctx, pool, s, o)
	}
	for i := range s.tasks {
		if t := &s.tasks[i]; err == nil && t.Recovering && !t.LocalOnly {
			err = svc.provideParent(ctx, pool, s, t, o)
		}
	}
	return err
}

// restoreBest restores the share from its best copy, or from another copy of the same snapshot.
func (svc *Service) restoreBest(ctx context.Context, pool *pools.Pool, s *lostShare, o *operation.Operation) (err error) {
	if err := makeParents(pool, s.name); err != nil {
		return err
	}
	for _, t := range s.tasks {
		if t.LocalOnly {
			continue
		}
		best := s.holdings[0]
		if t.holding.Snapshots[0].Origin != best.Snapshots[0].Origin || t.holding.Copy.State != best.Copy.State {
			continue
		}
		err = svc.fetchBack(ctx, pool, t.Task, control.RestoreTask{Snapshot: t.holding.Snapshots[0].Name, As: s.name}, true, o)
		if err == nil {
			share, err := pool.Share(ctx, s.name)
			s.present = share.UUID
			return err
		}
	}
	return err
}

// makeParents creates the plain directories above a share.
func makeParents(pool *pools.Pool, name string) error {
	if path.Dir(name) == "." {
		return nil
	}
	root, err := os.OpenRoot(pool.Path)
	if err != nil {
		return err
	}
	return errors.Join(root.MkdirAll(path.Dir(name), 0o755), root.Close())
}

// provideParent makes t hold a snapshot that its target has. If that target is behind, the holder of the
// best copy sends such a snapshot as an increment. Without one, the first run of t has to be full.
func (svc *Service) provideParent(ctx context.Context, pool *pools.Pool, s *lostShare, t *recoveredTask, o *operation.Operation) error {
	local, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return err
	}
	for _, wanted := range t.holding.Snapshots {
		if i := slices.IndexFunc(local, func(snap btrfs.Snapshot) bool { return snap.Origin == wanted.Origin }); i >= 0 {
			return pool.HoldSnapshot(ctx, local[i], t.Name)
		}
		if best := s.tasks[0]; best.Name != t.Name && slices.Contains(best.holding.Snapshots, wanted) {
			increment := wire.Return{Snapshot: wanted.Name, Increment: true}
			return svc.fetch(ctx, pool, best.Task, increment, o, func(got receive.Received) error {
				return svc.holdBase(ctx, pool, t.Task, got)
			})
		}
	}
	t.FullRequested = true
	o.Warn(t.Name + " has no snapshot in common with its target, so its first run is full")
	return nil
}

func (svc *Service) restorePolicies(policies []state.Policy) error {
	return svc.Store.Update(func(tx *state.Tx) (err error) {
		for _, p := range policies {
			err = errors.Join(err, policy.Check(p), tx.PutPolicy(p))
		}
		return err
	})
}

// startTasks binds the tasks of s to the recovered share and enables those that were enabled.
func (svc *Service) startTasks(s *lostShare) error {
	return svc.Store.Update(func(tx *state.Tx) (err error) {
		for _, planned := range seq.Filter(s.tasks, func(t recoveredTask) bool { return t.Recovering }) {
			err = errors.Join(err, tx.ChangeTask(planned.Name, func(t *state.Task) {
				t.ShareUUID, t.Recovering, t.FullRequested = s.present, false, planned.FullRequested
				if planned.enable {
					lifecycle.Record(t, lifecycle.Enable, svc.Now())
				}
			}))
		}
		return err
	})
}
