package tasks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// TakeBack undoes the whole handover that t is part of. It asks the target first, because two writable
// copies would diverge.
func (svc *Service) TakeBack(ctx context.Context, t state.Task, dry bool) (Handover, error) {
	done, err := svc.handovers.Take(ctx, btrfs.UUID{})
	if err != nil {
		return Handover{}, err
	}
	defer done()
	members, err := svc.handedOverWith(t.Name)
	if err != nil {
		return Handover{}, err
	}
	if err := svc.checkTakeBack(ctx, members); err != nil {
		return Handover{}, err
	}
	// The phase changes first, so that no writable share counts as handed over.
	members, err = svc.changeAll(members, dry, func(tx *state.Tx, all []state.Task) error {
		for i := range all {
			if !lifecycle.PhaseOf(all[i]).InHandover() {
				continue
			}
			if _, err := svc.command(tx, &all[i], lifecycle.TakeBack); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return Handover{}, err
	}
	if !dry {
		defer svc.WakeUp()
		if err := svc.thawAll(ctx, members); err != nil {
			return Handover{}, err
		}
	}
	return Handover{Task: members[0], Nested: members[1:]}, nil
}

// handedOverWith returns the named task, then the others that share its handover or were handed over inside its share.
func (svc *Service) handedOverWith(name string) ([]state.Task, error) {
	t, err := svc.read(name)
	if err != nil {
		return nil, err
	}
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, err
	}
	isFrozen := func(t state.Task) bool {
		return lifecycle.PhaseOf(t).InHandover() || table.Of(t).Role == shares.TakingBack
	}
	members := []state.Task{t}
	parts := recordedParts(table.Tasks, t)
	for _, other := range table.Tasks {
		isPart := slices.ContainsFunc(parts, func(part state.Task) bool { return part.Name == other.Name })
		if isFrozen(other) && (table.InSameHandover(t, other) || isPart) {
			members = append(members, other)
		}
	}
	if !slices.ContainsFunc(members, isFrozen) {
		return nil, fail.NotHandedOver(t.Name)
	}
	return members, nil
}

func (svc *Service) checkTakeBack(ctx context.Context, members []state.Task) error {
	for _, t := range members {
		_, removed := svc.Members.Removed(t.Target) // it can never answer
		if removed || !lifecycle.PhaseOf(t).InHandover() {
			continue
		}
		err := svc.MayTakeBack(ctx, t)
		if err != nil && problem.AsError(err).Code == problem.CodeNotGranted {
			err = svc.checkUngranted(ctx, t, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkUngranted returns refusal unless the report of the target shows that it has not taken the share over. A stand-in
// hands its shares back before it has a grant.
func (svc *Service) checkUngranted(ctx context.Context, t state.Task, refusal error) error {
	report, err := svc.Inventory.Ask(ctx, t.Target)
	if err != nil {
		return svc.Contact.Explainer(t.Target, t).Explain(err)
	}
	route := svc.Inventory.Task(t).Route()
	isPromoted := slices.ContainsFunc(report.Copies, func(c inventory.Copy) bool {
		return c.Route() == route && c.State == inventory.Promoted
	})
	if isPromoted || !report.Covers(t.TargetPool) || lifecycle.PhaseOf(t) != task.HandingOver {
		return refusal
	}
	return nil
}

// FinishTakeBacks completes the takebacks that were interrupted.
func (svc *Service) FinishTakeBacks(ctx context.Context) error {
	done, err := svc.handovers.Take(ctx, btrfs.UUID{})
	if err != nil {
		return err
	}
	defer done()
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	return svc.thawAll(ctx, all)
}

// thawAll makes the shares of the tasks that were taken back writable, except archives. One that fails does not stop the others.
func (svc *Service) thawAll(ctx context.Context, tasks []state.Task) error {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return err
	}
	var first error
	for _, t := range seq.Filter(tasks, func(t state.Task) bool { return table.Of(t).Role == shares.TakingBack }) {
		if err := svc.thaw(ctx, t); err != nil && first == nil {
			first = svc.Contact.Explainer(t.Target, t).Explain(err)
		}
	}
	return first
}

func (svc *Service) thaw(ctx context.Context, t state.Task) error {
	if err := svc.awaitFreeze(ctx, t.Name); err != nil {
		return err
	}
	record, err := shares.Get(svc.Store, t)
	if err != nil {
		return err
	}
	if record.ReadOnly {
		return svc.note(t.Name, shares.Thaw)
	}
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	switch share, err := pool.ShareByUUID(ctx, t.ShareUUID); {
	case errors.Is(err, fs.ErrNotExist): // the next run reports the missing share
	case err != nil:
		return err
	default:
		if err := pool.Thaw(ctx, share); err != nil {
			return err
		}
	}
	return svc.note(t.Name, shares.Thaw)
}

// awaitFreeze waits until a run that began during the handover can no longer make the share read-only.
func (svc *Service) awaitFreeze(ctx context.Context, name string) error {
	key := runs.Key{Side: state.Send, Task: name}
	earlier, running := svc.Runs.Get(key)
	if !running {
		return nil
	}
	return operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		live, running := svc.Runs.Get(key)
		return !running || live != earlier || live.Stored().State != state.Planned, nil
	})
}
