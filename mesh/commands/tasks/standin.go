package tasks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// ResumeSuperseded resumes the replication of the shares and relayed copies whose failover has ended without a failback.
func (svc *Service) ResumeSuperseded(ctx context.Context) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks) // much cheaper than a tree
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	isRetired := func(t state.Task) bool { return lifecycle.PhaseOf(t) == task.Retired }
	if !slices.ContainsFunc(all, isRetired) || len(sharetree.Of(svc.Inventory.Current()).Resumable(svc.Me)) == 0 {
		return nil
	}
	return svc.ResumeSupersededNow(ctx)
}

// ResumeSupersededNow is like ResumeSuperseded, but does not wait for the news to arrive.
func (svc *Service) ResumeSupersededNow(ctx context.Context) error {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return err
	}
	awaitsEnd := func(t state.Task) bool {
		isRetiredRelay := lifecycle.KindOf(t) == lifecycle.Relay && lifecycle.PhaseOf(t) == task.Retired
		return table.Of(t).Role == shares.Superseded || isRetiredRelay
	}
	if !slices.ContainsFunc(table.Tasks, awaitsEnd) {
		return nil
	}
	asked := svc.Now()
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return err
	}
	var ended []state.Task
	for _, t := range sharetree.Of(inv).Resumable(svc.Me) {
		if target, isMember := inv.Member(t.Target); !isMember || !target.At.Before(asked) {
			ended = append(ended, state.Task{Name: t.Name})
		}
	}
	resumed, err := svc.changeAll(ended, false, func(tx *state.Tx, all []state.Task) error {
		for i := range all {
			if _, err := svc.command(tx, &all[i], lifecycle.Enable); err != nil {
				return err
			}
			all[i].RunRequested = svc.Now()
		}
		return nil
	})
	for _, t := range resumed {
		event.TaskSwitched(t.Name, true).Publish(svc.Log)
	}
	svc.WakeUp()
	return err
}

// SetHome records for which appliance the share of a task stands in, or that it belongs here if home is zero.
func (svc *Service) SetHome(name string, home certs.ID) error {
	_, err := svc.modify(name, false, func(tx *state.Tx, t *state.Task) (bool, error) { return false, shares.SetHome(tx, t, home) })
	return err
}

// NoteWorkLeft records when the share of a task stood down with files that its home may lack. Zero means that it has none.
func (svc *Service) NoteWorkLeft(name string, at time.Time) error {
	_, err := svc.modify(name, false, func(tx *state.Tx, t *state.Task) (bool, error) { return true, shares.NoteWorkLeft(tx, t, at) })
	return err
}

// StandDown stops the tasks of a subvolume that is no longer in use. A task to heir, which has the share now, is only
// disabled, so that the next takeover can resume it. heir is zero if the subvolume is gone.
func (svc *Service) StandDown(subvolume btrfs.UUID, heir certs.ID) error {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return err
	}
	_, err = svc.changeAll(shares.TasksOf(table.Tasks, subvolume), false, func(tx *state.Tx, all []state.Task) error {
		for i := range all {
			t := &all[i]
			stop := lifecycle.Archive
			if !heir.IsZero() && t.Target == heir {
				stop = lifecycle.Disable
			}
			lifecycle.Record(t, lifecycle.StoodDown, svc.Now())
			if _, err := svc.command(tx, t, stop); err != nil {
				return err
			}
			if err := shares.Note(tx, t, shares.StandDown); err != nil {
				return err
			}
		}
		return nil
	})
	svc.WakeUp()
	return err
}
