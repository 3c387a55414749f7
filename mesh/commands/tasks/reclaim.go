package tasks

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Reclaimed is a local subvolume that becomes the live one again, after its target has had that role.
type Reclaimed struct {
	Share btrfs.UUID
	From  certs.ID        // that target
	Ends  model.Promotion // on From; zero if it is unknown
	Home  certs.ID        // see state.Share
}

// Reclaim resumes the tasks that replicated a subvolume to the appliance that it is taken back from. The caller
// makes the subvolume writable afterwards.
func (svc *Service) Reclaim(ctx context.Context, r Reclaimed) error {
	done, err := svc.handovers.Take(ctx, btrfs.UUID{})
	if err != nil {
		return err
	}
	defer done()
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	stopped := seq.Filter(all, func(t state.Task) bool {
		return t.ShareUUID == r.Share && t.Target == r.From && t.Phase != task.Archived
	})
	// A task that the owner has disabled resumes only if there is no other.
	if moved := seq.Filter(stopped, func(t state.Task) bool { return lifecycle.PhaseOf(t) != task.Disabled }); len(moved) > 0 {
		stopped = moved
	}
	_, err = svc.changeAll(stopped, false, func(tx *state.Tx, all []state.Task) error {
		for i := range all {
			if err := svc.resume(tx, &all[i], r); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, t := range stopped {
		if err := svc.awaitFreeze(ctx, t.Name); err != nil {
			return err
		}
	}
	return nil
}

func (svc *Service) resume(tx *state.Tx, t *state.Task, r Reclaimed) error {
	event := lifecycle.Enable
	switch phase := lifecycle.PhaseOf(*t); {
	case phase.InHandover():
		event = lifecycle.TakeBack
	case phase == task.TargetPromoted:
		event = lifecycle.Reclaimed
	}
	if _, err := svc.command(tx, t, event); err != nil {
		return err
	}
	t.RunRequested = svc.Now()
	return shares.Reclaim(tx, t, state.Takeover{From: r.From, Subvolume: r.Ends.Share, Snapshot: r.Ends.Snapshot}, r.Home)
}
