package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/files/browse"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/advice"
)

// Recover starts to restore the shares that this appliance has lost, and the tasks and policies that their places
// know of. A share that fails does not stop the others.
func (svc *Service) Recover(ctx context.Context, options Options) (*operation.Handle[restore.Outcome], error) {
	job := operation.Job{Kind: "recover", Subject: "recovery", Description: "the recovery", Options: options.identity()}
	if options.Pool != "" {
		job.Description += " into pool " + options.Pool
	}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) (restore.Outcome, error) {
		defer svc.VaultJobs.Vaults.Hold(ctx)()
		p, err := svc.prepare(ctx, options)
		if err != nil {
			return restore.Outcome{}, err
		}
		defer p.close()
		defer svc.Inventory.Expire()
		r := &recovering{Service: svc, plan: p, progress: restore.ProgressOf(o)}
		if err = r.run(ctx); err == nil {
			err = cmp.Or(r.checkAdopted(ctx), p.checkBlocked())
		}
		return restore.Outcome{Plan: p.describe(), Notices: r.notices, Shares: r.live}, err
	})
}

// prepare takes over the disks that a recovery needs, and returns its plan. If no share can be restored, it changes nothing.
func (svc *Service) prepare(ctx context.Context, options Options) (*recoveryPlan, error) {
	p, err := svc.plan(ctx, options)
	if err != nil {
		return nil, err
	}
	var adopted []pools.View
	if options.Adopt {
		adopted = svc.poolsToAdopt(ctx, p)
	}
	if len(adopted) == 0 && options.Disk == "" {
		return p, nil
	}
	p.close()
	if p.isBlocked() {
		return nil, (&recovering{Service: svc, plan: p}).refusal(ctx)
	}
	if options.Disk != "" {
		isPool, err := svc.takeOverDisk(ctx, options.Disk)
		if err != nil {
			return nil, err
		}
		if isPool {
			options.Disk = ""
		}
	}
	for _, v := range adopted {
		if _, err := svc.Storage.Adopt(ctx, v, false); err != nil {
			return nil, err
		}
	}
	final, err := svc.plan(ctx, options)
	if err != nil {
		return nil, err
	}
	final.blocked = p.blocked
	return final, nil
}

// recovering is a recovery in progress.
type recovering struct {
	*Service
	plan     *recoveryPlan
	progress restore.Progress

	live    []string // see Outcome.Shares
	notices []finding.Notice
	skipped browse.Skipped
}

var errOuterFailed = errors.New("the share around it was not recovered")

func (r *recovering) run(ctx context.Context) error {
	if err := r.giveGrants(ctx); err != nil {
		return err
	}
	archives, err := r.findArchives()
	if err != nil {
		return err
	}
	var recovered, failed []*lostShare
	var archivesErr error
	for i, s := range r.plan.shares {
		if s.isPartOfAny(failed) {
			s.problem = errOuterFailed
		}
		if s.problem == nil {
			r.progress.Step("%s", s.name)
			s.problem = r.recoverShare(ctx, s)
		}
		if s.problem != nil {
			failed = append(failed, s)
		} else {
			recovered = append(recovered, s)
			r.live = append(r.live, s.pool.Name+":"+s.localName())
		}
		archives, err = r.freezeArchives(ctx, archives, slices.Concat(failed, r.plan.shares[i+1:], r.plan.postponed))
		archivesErr = errors.Join(archivesErr, err)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := r.reserveNames(ctx, slices.Concat(failed, r.plan.postponed)); err != nil {
		return err
	}
	settingsErr := r.restoreSettings() // before the tasks, whose first snapshots need the hooks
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
	unwritable, err := r.unwritablePlaces()
	if err != nil {
		return err
	}
	omitted := seq.Filter(r.plan.notices, func(n finding.Notice) bool {
		return finding.Is[finding.PolicyKept](n) || finding.Is[finding.NewerVault](n)
	})
	r.notices = slices.Concat(r.notices, omitted, untrustedHolders(recovered), unwritable)
	return cmp.Or(r.shortfall(ctx, failed), settingsErr, archivesErr)
}

// isBlocked reports whether p has shares, can restore none of them, and has no other work.
func (p *recoveryPlan) isBlocked() bool {
	failing := seq.Filter(p.shares, func(s *lostShare) bool { return s.problem != nil })
	canProceed := func(s *lostShare) bool { return s.problem == nil && !s.isPartOfAny(failing) }
	return len(failing) > 0 && len(p.grants) == 0 && !slices.ContainsFunc(p.shares, canProceed)
}

// refusal returns the error for a blocked plan.
func (r *recovering) refusal(ctx context.Context) error {
	for _, s := range r.plan.shares {
		s.problem = cmp.Or(s.problem, errOuterFailed)
	}
	return problem.AsError(r.shortfall(ctx, r.plan.shares)).Fact("nothing was changed")
}

// reserveNames stores the tasks of the remaining shares whose names are in use. Otherwise a policy would continue their
// replicas with those other shares.
func (r *recovering) reserveNames(ctx context.Context, remaining []*lostShare) error {
	for _, s := range remaining {
		isStored := slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return !t.Created.IsZero() })
		if isStored || !s.pool.IsOpen() || (!s.vacant && !errors.Is(s.problem, errNameTaken)) {
			continue
		}
		view, err := r.Pools.Claim(ctx, s.pool, false)
		if err != nil {
			return err
		}
		if err := r.storeTasks(s, view); err != nil {
			return err
		}
	}
	return nil
}

// shortfall returns the error for a recovery that has ended without everything, or nil.
func (r *recovering) shortfall(ctx context.Context, failed []*lostShare) error {
	var e *problem.Error
	switch {
	case len(failed) > 0:
		e = problem.Errorf(problem.CodeRunFailed, "%d of %s could not be recovered.", len(failed), countShares(len(r.plan.shares)))
		for _, s := range failed {
			e = e.Fact("%s: %s", s.name, restore.Reason(s.problem))
		}
		for _, file := range r.skipped.Files {
			e = e.Fact("skipped: %s", file)
		}
		if slices.ContainsFunc(failed, r.plan.lacksRoomFor) {
			e = e.Hint(hint.Space.Intro("first add space to the pool, or free some; to see what uses it"))
		}
	case !r.skipped.IsZero():
		return restore.WithGaps(r.skipped.Explain("the data"), r.plan.gaps)
	case len(r.plan.gaps) > 0:
		e = problem.Errorf(problem.CodeRestoreIncomplete, "recovered %s, but other shares or newer snapshots may exist.",
			countShares(len(r.plan.shares)))
	default:
		return nil
	}
	e = restore.WithGaps(e, r.plan.gaps).Hint(r.repetition(ctx, failed).Intro("to continue"))
	for _, gap := range r.plan.gaps {
		place, isListed := r.Pools.Place(gap.Pool)
		if gap.Appliance == r.Name() && gap.Pool != "" && (!isListed || place.IsUnplugged()) {
			e.Hints = e.Hints.Append(advice.GiveUp(gap.Pool))
		}
	}
	return e
}

// checkAdopted fails if the owner has not consented to a disk that a failback or a grant needs.
func (r *recovering) checkAdopted(ctx context.Context) error {
	left := r.poolsToAdopt(ctx, r.plan)
	if len(left) == 0 {
		return nil
	}
	trouble := "the new disk of pool %s needs your consent before a failback."
	if len(r.plan.grants) > 0 {
		trouble = "the disk of pool %s needs your consent before it receives copies."
	}
	return problem.Errorf(problem.CodeRestoreIncomplete, trouble, left[0].Name).
		Hint(r.repetition(ctx, nil).Intro("to use it"))
}

// repetition returns the command that continues the recovery of the failed shares.
func (r *recovering) repetition(ctx context.Context, failed []*lostShare) hint.Hint {
	failedWith := func(code string) bool {
		return slices.ContainsFunc(failed, func(s *lostShare) bool { return problem.AsError(s.problem).Code == code })
	}
	given := r.plan.options
	from := given.Disk
	if len(r.plan.grants) > 0 {
		from = r.Peers.NameOf(given.Sender)
	}
	return step.RecoverFrom(from, given.Shares...).With("--pool", given.Pool).
		SwitchIf("--yes", len(r.poolsToAdopt(ctx, r.plan)) > 0).
		SwitchIf("--allow-missing", given.Accept.Missing || failedWith(problem.CodePartMissing)).
		SwitchIf("--skip-damaged", given.Accept.Damage || failedWith(problem.CodeSnapshotDamaged))
}

func countShares(n int) string {
	if n == 1 {
		return "1 share"
	}
	return fmt.Sprint(n, " shares")
}

// withHintsAsFacts makes Reason include the hints of a problem.
func withHintsAsFacts(trouble error) error {
	e := *problem.AsError(trouble)
	e.Facts = slices.Clone(e.Facts)
	for _, h := range e.Hints {
		e.Facts = append(e.Facts, h.Sentence())
	}
	return &e
}
