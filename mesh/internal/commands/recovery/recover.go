package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/support/operation"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Recover starts to restore the shares, tasks and policies that the holders of this appliance's replicas
// know of. A share that fails does not stop the others.
func (svc *Service) Recover(ctx context.Context, options Options) (*operation.Handle[Outcome], error) {
	job := operation.Job{Kind: "recover", Subject: "recovery", Description: "the recovery", Options: options}
	if options.Pool != "" {
		job.Description += " into pool " + options.Pool
	}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) (Outcome, error) {
		p, err := svc.plan(ctx, options)
		if err != nil {
			return Outcome{}, err
		}
		r := &recovering{Service: svc, plan: p, operation: o}
		err = r.run(ctx)
		return Outcome{Notices: r.notices}, err
	})
}

// recovering is a recovery in progress.
type recovering struct {
	*Service
	plan      *recoveryPlan
	operation *operation.Operation

	notices []Notice
	skipped browse.Skipped
}

var errOuterFailed = errors.New("the share around it was not recovered")

func (r *recovering) run(ctx context.Context) error {
	var recovered, failed []*lostShare
	for _, s := range r.plan.shares {
		if slices.ContainsFunc(failed, func(outer *lostShare) bool { return strings.HasPrefix(s.name, outer.name+"/") }) {
			s.problem = errOuterFailed
		}
		if s.problem == nil {
			r.operation.SetStep(s.name)
			s.problem = r.recoverShare(ctx, s)
		}
		if s.problem != nil {
			failed = append(failed, s)
		} else {
			recovered = append(recovered, s)
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	// Tasks start last, so that their first snapshots have the nested subvolumes.
	policies, err := r.policiesFor(r.plan, recovered)
	if err != nil {
		return err
	}
	if err := r.start(policies, recovered); err != nil {
		return err
	}
	if err := r.VaultJobs.NoteRecovery(); err != nil {
		return err
	}
	r.WakeUp()
	r.notices = append(r.notices, untrustedHolders(recovered)...)
	return r.shortfall(failed)
}

// shortfall returns the error for a recovery that has ended without everything, or nil.
func (r *recovering) shortfall(failed []*lostShare) error {
	var e *control.Error
	switch {
	case len(failed) > 0:
		e = control.Errorf(control.CodeRunFailed, "%d of %s could not be recovered.", len(failed), countShares(len(r.plan.shares)))
		for _, s := range failed {
			e = e.Fact("%s: %s", s.name, Reason(s.problem))
		}
		for _, file := range r.skipped.Files {
			e = e.Fact("skipped: %s", file)
		}
	case !r.skipped.IsZero():
		return withGaps(fail.FilesSkipped("the data", r.skipped.Files, r.skipped.More), r.plan.gaps)
	case len(r.plan.gaps) > 0:
		e = control.Errorf(control.CodeRestoreIncomplete, "recovered %s, but other shares or newer snapshots may exist.",
			countShares(len(r.plan.shares)))
	default:
		return nil
	}
	return withGaps(e, r.plan.gaps).Hint("to continue: sudo btrmesh recover" + r.flagsFor(failed))
}

// flagsFor returns the options that a recovery needs to get past the problems of some shares.
func (r *recovering) flagsFor(failed []*lostShare) string {
	failedWith := func(code string) bool {
		return slices.ContainsFunc(failed, func(s *lostShare) bool { return control.AsError(s.problem).Code == code })
	}
	flags := ""
	if r.plan.accept.Missing || failedWith(control.CodePartMissing) {
		flags += " --allow-missing"
	}
	if r.plan.accept.Damage || failedWith(control.CodeSnapshotDamaged) {
		flags += " --skip-damaged"
	}
	return flags
}

func countShares(n int) string {
	if n == 1 {
		return "1 share"
	}
	return fmt.Sprint(n, " shares")
}

// Reason returns the problem of a share as one line.
func Reason(problem error) string {
	e, isExplained := errors.AsType[*control.Error](problem)
	if !isExplained {
		return problem.Error()
	}
	return strings.Join(append([]string{strings.TrimSuffix(e.Msg, ".")}, e.Facts...), "; ")
}

// recoverShare stores the tasks of s, disabled, restores the share, and gives each task a parent.
func (r *recovering) recoverShare(ctx context.Context, s *lostShare) error {
	view, err := r.Pools.Claim(ctx, s.pool, false)
	if err != nil {
		return err
	}
	pool, leave, err := r.Pools.Writable(ctx, view.UUID, view.Name)
	if err != nil {
		return err
	}
	defer leave()
	members := []*lostShare{s}
	for _, inner := range r.plan.shares {
		if inner.outer == s {
			members = append(members, inner)
		}
	}
	for _, member := range members {
		if err := r.storeTasks(member, view); err != nil {
			return err
		}
	}
	if s.present.IsZero() {
		if err := r.restore(ctx, pool, members); err != nil {
			return err
		}
	}
	for i := range s.tasks {
		if t := &s.tasks[i]; t.Recovering && !t.LocalOnly {
			if err := r.provideParent(ctx, pool, s, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// restore creates the first of members with its parts, which include the others.
func (r *recovering) restore(ctx context.Context, pool *pools.Pool, members []*lostShare) error {
	s := members[0]
	if err := makeParents(pool, s.name); err != nil {
		return fmt.Errorf("create the directories above %s: %w", s.name, err)
	}
	if err := r.readOwn(ctx, r.plan.finder, pool); err != nil { // an interrupted recovery may have fetched parts
		return err
	}
	defer func() { r.plan.finder.own = nil }()
	o := r.plan.orderOf(s, r.newFetcher(r.plan.finder, pool, progress{r.operation}))
	o.keepers = map[btrfs.UUID]string{}
	for _, member := range seq.Filter(members, func(m *lostShare) bool { return len(m.tasks) > 0 && m.tasks[0].Recovering }) {
		for _, snap := range member.history {
			o.keepers[snap.Origin] = member.tasks[0].Name
		}
	}
	p, err := o.planNew(ctx)
	if err != nil {
		return err
	}
	result, err := o.assemble(ctx, p, func(a *assembling) error {
		if err := r.bind(members, a.placed); err != nil {
			return err
		}
		return a.publish(ctx)
	})
	if err != nil {
		return err
	}
	for _, one := range result.placed {
		if member := memberWith(members, one.snapshot); member != nil {
			member.present = one.uuid
			member.salvaged = one.madeFrom.IsZero()

		}
	}
	for _, notice := range result.notices {
		notice.Share = s.name
		r.notices = append(r.notices, notice)
	}
	r.skipped.Add(result.skipped.Below(s.name))
	return nil
}

// memberWith returns the share whose history has a snapshot, or nil.
func memberWith(members []*lostShare, snap model.Snapshot) *lostShare {
	for _, s := range members {
		if slices.ContainsFunc(s.history, func(other model.Snapshot) bool { return other.Origin == snap.Origin }) {
			return s
		}
	}
	return nil
}

// bind records the new subvolumes with their unfinished tasks, so that a repeated recovery recognises them.
func (r *recovering) bind(members []*lostShare, subvolumes []placed) error {
	return r.Store.Update(func(tx *state.Tx) error {
		for _, one := range subvolumes {
			member := memberWith(members, one.snapshot)
			if member == nil {
				continue
			}
			for i := range member.tasks {
				t := &member.tasks[i]
				if !t.Recovering {
					continue
				}
				var err error
				if t.Task, err = shares.Bind(tx, t.Name, shares.Successor(btrfs.Share{UUID: one.uuid, Name: member.name})); err != nil {
					return fmt.Errorf("update task %s: %w", t.Name, err)
				}
			}
		}
		return nil
	})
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

// provideParent makes t hold a snapshot that its target has. Without one, the first run of t has to be full.
func (r *recovering) provideParent(ctx context.Context, pool *pools.Pool, s *lostShare, t *recoveredTask) error {
	if t.shelf.Copy.State == inventory.Promoted { // the run builds on the snapshots of the stand-in
		return nil
	}
	if !s.salvaged {
		hasParent, err := r.newFetcher(r.plan.finder, pool, progress{r.operation}).holdParent(ctx, t.shelf, t.Name)
		if err != nil || hasParent {
			return err
		}
	}
	t.FullRequested = true
	r.notices = append(r.notices, Notice{Kind: NoCommonSnapshot, Task: t.Name})
	return nil
}
