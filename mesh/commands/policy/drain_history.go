package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/backfill"
	"btrmesh/state"
)

// Once no task updates a copy on a drained appliance, its history stands still, and a backfill gives it to the replacement.

// Obstacle says why a copy or its history cannot move.
type Obstacle uint8

// The obstacles.
const (
	NoObstacle    Obstacle = iota
	HolderAway             // the drained appliance or its pool is unavailable
	NoPool                 // no task of this appliance sends the share to a pool, and a vault takes no earlier snapshots
	BackfillEnded          // see Move.History
	NoTask                 // no task copies the share any more
)

// withHistory completes the move of a copy that has replacements.
func (svc *Service) withHistory(move Move, r records, inv *inventory.Inventory, left inventory.Copy, replacements []inventory.Copy) Move {
	drained := r.peer(left.ID.Holder)
	move.OldKeep = left.Settings.KeepTarget
	jobs := svc.possibleBackfills(r, left, replacements)
	if len(jobs) == 0 {
		move.To = replacements[0].ID.Holder
		move.State = HistoryStuck
		move.Obstacle = NoPool
		return move
	}
	hasMoved := func(job backfill.Job) bool { return slices.Contains(drained.MovedHistories, movedHistory(job)) }
	job := slices.MinFunc(jobs, func(a, b backfill.Job) int {
		return cmp.Or(seq.TrueFirst(a.Task.Target == drained.Successor, b.Task.Target == drained.Successor),
			seq.TrueFirst(hasMoved(a), hasMoved(b)), b.Task.Created.Compare(a.Task.Created)) // the drain has added the youngest
	})
	move.To = job.Task.Target
	move.Task = job.Task.Name
	switch {
	case hasMoved(job):
		move.State = Moved
	case !isReadable(inv, left):
		move.State = HistoryStuck
		move.Obstacle = HolderAway
	default:
		move.job = job
		move.setHistory(svc.Backfill.Progress(job))
	}
	return move
}

// setHistory gives m the state of its unfinished job.
func (m *Move) setHistory(progress backfill.Progress) {
	m.State = CopyingHistory
	m.History = progress
	if progress.Err != nil && !errors.Is(progress.Err, backfill.ErrPaused) {
		m.State = HistoryStuck
		m.Obstacle = BackfillEnded
	}
}

// previewHistories compares the copies that a drain which has not begun would backfill at once.
func (svc *Service) previewHistories(ctx context.Context, moves []Move) {
	for i, m := range moves {
		if m.State != CopyingHistory {
			continue
		}
		progress, isComplete := svc.Backfill.Preview(ctx, m.job)
		moves[i].setHistory(progress)
		if isComplete {
			moves[i].State = Moved
		}
	}
}

// possibleBackfills returns a job for each replacement that an enabled task of this appliance writes into a pool.
func (svc *Service) possibleBackfills(r records, left inventory.Copy, replacements []inventory.Copy) (jobs []backfill.Job) {
	for _, c := range replacements {
		for _, t := range r.tasks {
			writesIt := c.ID.Source == svc.Me && t.Target == c.ID.Holder && t.TargetPool == c.PoolName && t.Replica() == string(c.ID.Key)
			if writesIt && t.Enabled && lifecycle.KindOf(t).OfShare() && !model.IsVault(t.TargetPool) {
				jobs = append(jobs, backfill.Job{From: left, To: c, Task: t})
			}
		}
	}
	return jobs
}

func movedHistory(job backfill.Job) state.MovedHistory {
	return state.MovedHistory{Pool: job.From.ID.Pool, Replica: string(job.From.ID.Key), Newest: job.From.Snapshot, Task: job.Task.Name}
}

// accountForHistory finds what only holder has of the shares whose history cannot move. A history that needs no pool,
// because other places have all its states, counts as moved.
func (svc *Service) accountForHistory(ctx context.Context, holder certs.ID, drain *Drain) error {
	if !slices.ContainsFunc(drain.Moves, func(m Move) bool { return m.State == HistoryStuck }) {
		return nil
	}
	account, err := svc.Snapshots.LeavingPlaces(ctx, state.PolicyTarget{Appliance: holder})
	if err != nil {
		return err
	}
	isStuck := map[string]bool{}
	for i, m := range drain.Moves {
		isLost := func(s loss.Share) bool { return s.Name == m.Share && s.MayLoseStates() }
		if m.Obstacle == NoPool && !slices.ContainsFunc(account.Shares, isLost) {
			drain.Moves[i] = Move{Share: m.Share, Pool: m.Pool, State: Moved, To: m.To}
		}
		isStuck[m.Share] = isStuck[m.Share] || drain.Moves[i].State == HistoryStuck
	}
	drain.Unmoved = account.Only(func(s loss.Share) bool { return isStuck[s.Name] })
	return nil
}

// requestHistories wakes MoveHistories.
func (svc *Service) requestHistories() {
	select {
	case svc.drained <- struct{}{}:
	default: // it is already due
	}
}

// MoveHistories continues the backfills of all drains after each reconciliation, until ctx is done.
func (svc *Service) MoveHistories(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-svc.drained:
		}
		if err := svc.moveHistories(ctx); err != nil && ctx.Err() == nil {
			svc.Log.Error("history not moved", "err", err)
		}
	}
}

func (svc *Service) moveHistories(ctx context.Context) error {
	r, err := state.Read(svc.Store, readRecords)
	if err != nil {
		return err
	}
	for _, drained := range r.peers {
		if !drained.Draining || !svc.Members.Has(drained.ID) {
			continue
		}
		// A share goes before its parts, whose new holder keeps some snapshots only because those of the share list them.
		var awaited []Move
		for _, m := range svc.moves(r, svc.Inventory.Current(), drained.ID, r.tasks, nil) {
			around := sharetree.NamesAround(m.Share)
			encloses := func(outer Move) bool { return outer.Pool == m.Pool && slices.Contains(around, outer.Share) }
			switch {
			case m.State == Copying:
				awaited = append(awaited, m)
			case m.job.Task.Name == "" || slices.ContainsFunc(awaited, encloses):
			case svc.Backfill.Run(ctx, m.job):
				if err := svc.noteMovedHistory(drained.ID, movedHistory(m.job)); err != nil {
					return err
				}
			case backfill.IsFailure(svc.Backfill.Progress(m.job).Err):
				awaited = append(awaited, m)
			}
		}
	}
	return nil
}

func (svc *Service) noteMovedHistory(holder certs.ID, moved state.MovedHistory) error {
	return svc.changePeer(new(records), holder, false, func(p *state.Peer) {
		isReplaced := func(other state.MovedHistory) bool { return other.Pool == moved.Pool && other.Replica == moved.Replica }
		if p.Draining {
			p.MovedHistories = append(slices.DeleteFunc(slices.Clone(p.MovedHistories), isReplaced), moved)
		}
	})
}

// forgetMovedHistories makes the drains compare the replica of a task with the old ones again.
func (svc *Service) forgetMovedHistories(task string) error {
	known, err := state.Read(svc.Store, (*state.Tx).Peers)
	if err != nil {
		return fmt.Errorf("read peers: %w", err)
	}
	isOfTask := func(moved state.MovedHistory) bool { return moved.Task == task }
	for _, peer := range known {
		if !slices.ContainsFunc(peer.MovedHistories, isOfTask) {
			continue
		}
		err := svc.changePeer(new(records), peer.ID, false, func(p *state.Peer) {
			p.MovedHistories = slices.DeleteFunc(slices.Clone(p.MovedHistories), isOfTask)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
