package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/replication/backfill"
	"btrmesh/state"
)

// MoveState says how far a copy has moved away from a drained appliance.
type MoveState string

// The states. The values appear in JSON.
const (
	Copying  MoveState = "copying"   // its replacement is not confirmed yet
	Stuck    MoveState = "blocked"   // it still has its task, and no replacement
	Moved    MoveState = "moved"     // its task has stopped, and another place has an intact copy with its history
	OnlyCopy MoveState = "only_copy" // no task sends it, and no place that stays has an intact copy

	CopyingHistory MoveState = "copying_history" // like Moved, but the history is on its way
	HistoryStuck   MoveState = "history_blocked" // like Moved, but an Obstacle keeps some of the history back
)

// Move is the progress of one share in a drain.
type Move struct {
	Share, Pool string // Pool is empty if no task remembers it
	State       MoveState
	To          certs.ID // the place of the new copy, except for Stuck and OnlyCopy
	Task        string   // that makes the new copy; empty in a dry run that would add it

	Obstacle Obstacle // always set for HistoryStuck, and sometimes for OnlyCopy

	// These are set for CopyingHistory and HistoryStuck.
	History backfill.Progress
	OldKeep string // the retention of the copy on the drained appliance

	job backfill.Job // zero unless the history can move now
}

// moves describes each share that this appliance sends to holder or has a copy of there.
func (svc *Service) moves(r records, inv *inventory.Inventory, holder certs.ID, tasks []state.Task, changes []placement.Change) []Move {
	replacements := map[btrfs.UUID]Move{}
	for _, c := range changes {
		if c.Action == placement.Add && c.Task.Replaces == holder {
			replacements[c.Task.Share] = Move{To: c.Task.Target}
		}
	}
	for _, t := range tasks {
		if t.Enabled && t.Replaces == holder {
			replacements[t.ShareUUID] = Move{To: t.Target, Task: t.Name}
		}
	}
	var moves []Move
	listed := map[inventory.Route]bool{}
	for _, t := range tasks {
		if !t.Enabled || t.Target != holder {
			continue
		}
		listed[svc.Inventory.Task(t).Route()] = true
		move, isReplaced := replacements[t.ShareUUID]
		move.Share = t.Share
		move.Pool = t.PoolName
		move.State = Stuck
		if isReplaced {
			move.State = Copying
		}
		moves = append(moves, move)
	}
	for _, c := range inv.Copies() {
		if c.ID.Source == svc.Me && c.ID.Holder == holder && !listed[c.Route()] {
			moves = append(moves, svc.leftBehind(r, inv, c))
		}
	}
	slices.SortStableFunc(moves, func(a, b Move) int { return cmp.Compare(a.Share, b.Share) })
	return moves
}

// leftBehind describes a copy that no task updates. A copy on another drained appliance does not replace it.
func (svc *Service) leftBehind(r records, inv *inventory.Inventory, left inventory.Copy) Move {
	writer, _ := inv.Writer(left.Route())
	move := Move{Share: cmp.Or(writer.ShareName, string(left.ID.Key)), Pool: writer.PoolName, State: OnlyCopy}
	share := cmp.Or(writer.Share.Subvolume, left.Share)
	var replacements []inventory.Copy
	for _, c := range inv.CopiesOf(share) {
		isElsewhere := c.ID.Holder != left.ID.Holder && isReadable(inv, c)
		stays := !r.peer(c.ID.Holder).Draining
		counts := c.State == inventory.Intact && !inv.IsOnDiskOf(c, writer)
		if isElsewhere && stays && counts && inv.Covers(c, inv.Position(left)) {
			replacements = append(replacements, c)
		}
	}
	if len(replacements) > 0 {
		return svc.withHistory(move, r, inv, left, replacements)
	}
	copiesIt := func(t state.Task) bool {
		return t.Enabled && (t.ShareUUID == share || t.Replica() == string(left.ID.Key))
	}
	if !slices.ContainsFunc(r.tasks, copiesIt) {
		move.Obstacle = NoTask
	}
	return move
}

func isReadable(inv *inventory.Inventory, c inventory.Copy) bool {
	keeper, _ := inv.Member(c.ID.Holder)
	return keeper.Online && !c.Offline
}

// NoteCopy ends the drain of a share soon, if the task whose run has just made a copy replaces another.
func (svc *Service) NoteCopy(run state.Run) error {
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) {
		t, _, err := tx.Task(run.Task)
		return t, err
	})
	if err != nil {
		return fmt.Errorf("read task %s: %w", run.Task, err)
	}
	if run.Kind == state.Full { // the replica may have been lost, with the history that it had got
		if err := svc.forgetMovedHistories(run.Task); err != nil {
			return err
		}
	}
	if !t.Replaces.IsZero() {
		select {
		case svc.replaced <- struct{}{}:
		default: // a reconciliation is already due
		}
	}
	return nil
}

// FollowDrains reconciles after the copies that NoteCopy reports, at most once a second, until ctx is done.
func (svc *Service) FollowDrains(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-svc.replaced:
		}
		if err := svc.Reconcile(ctx); err != nil && ctx.Err() == nil {
			svc.Log.Error("drain not continued", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// nameSuccessors makes the policies that name a drained appliance name its successor, once no task sends to it.
func (svc *Service) nameSuccessors(r records) error {
	for _, old := range r.peers {
		if len(svc.retargeted(r, old)) == 0 {
			continue
		}
		err := svc.Store.Update(func(tx *state.Tx) error { return nameSuccessor(tx, old) })
		if err != nil {
			return fmt.Errorf("name the successor of %s in the policies: %w", svc.Peers.NameOf(old.ID), err)
		}
	}
	return nil
}

// retargeted returns the policies in which the successor of old is to take its place. A named target needs no
// trust, so a successor that has lost it is never named.
func (svc *Service) retargeted(r records, old state.Peer) []state.Policy {
	if !old.Draining || !svc.Members.Has(old.Successor) || r.peer(old.Successor).Trust == state.TrustWithdrawn {
		return nil
	}
	return seq.Filter(r.policies, func(p state.Policy) bool { return replacedTarget(p, old) >= 0 })
}

// replacedTarget returns the index of the target of p that the successor of old replaces, or -1. Policies of
// rotating disks keep their targets.
func replacedTarget(p state.Policy, old state.Peer) int {
	isNamed := slices.ContainsFunc(p.Targets, func(to state.PolicyTarget) bool { return to.Appliance == old.Successor })
	if isNamed || p.Settings.MayBeAway() {
		return -1
	}
	return slices.IndexFunc(p.Targets, func(to state.PolicyTarget) bool { return to.Appliance == old.ID })
}

// nameSuccessor skips a disabled policy, because its tasks have stopped without having moved.
func nameSuccessor(tx *state.Tx, old state.Peer) error {
	r, err := readRecords(tx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.tasks, func(t state.Task) bool { return t.Enabled && t.Target == old.ID }) {
		return nil
	}
	for _, p := range r.policies {
		i := replacedTarget(p, old)
		if i < 0 || p.Disabled {
			continue
		}
		p.Targets[i] = state.PolicyTarget{Appliance: old.Successor}
		if err := tx.PutPolicy(p); err != nil {
			return err
		}
	}
	return nil
}
