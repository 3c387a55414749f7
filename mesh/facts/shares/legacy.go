package shares

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Earlier releases keep the history and role of a share in each of its tasks. Only this file reads and writes those
// fields. They are kept in step with the record, so that an earlier release can run again, and Migrate takes over
// whatever that release has changed.

// Lineage returns the first subvolume from which the share of t provably descends. A target prunes only within one
// lineage, so a task keeps the one that its replica has, whatever the ID of its share.
func Lineage(t state.Task) btrfs.UUID { return cmp.Or(t.Lineage, t.ShareUUID) }

// SetLineage makes a new task continue the lineage of a replica.
func SetLineage(t *state.Task, lineage btrfs.UUID) { t.Lineage = lineage }

// inheritLineage gives a new task the lineage of another task of its share, preferably one to the same place.
func inheritLineage(t *state.Task, siblings []state.Task) {
	if i := slices.IndexFunc(siblings, func(other state.Task) bool { return placeOf(other) == placeOf(*t) }); i >= 0 {
		siblings = siblings[i : i+1]
	}
	for _, other := range siblings {
		t.Lineage = cmp.Or(t.Lineage, other.Lineage)
	}
}

// continueLineage prepares t for moving to another subvolume.
func continueLineage(t *state.Task, relation Relation) {
	t.Lineage = Lineage(*t)
	if relation != Descendant {
		t.Lineage = btrfs.UUID{}
		t.Restored = btrfs.UUID{}
	}
}

// WasRestoredFor reports whether an earlier release made a subvolume from a snapshot for t.
func WasRestoredFor(t state.Task, subvolume btrfs.Share) bool {
	return !t.Restored.IsZero() && subvolume.MadeFrom == t.Restored
}

// ReleasedPhase returns the phase of a task of a release that had only these two flags.
func ReleasedPhase(enabled bool, handedOver time.Time) task.Phase {
	switch {
	case handedOver.IsZero():
		return lifecycle.PhaseOf(state.Task{Enabled: enabled})
	case enabled:
		return task.HandingOver
	}
	return task.HandedOver
}

// ReleasedRole returns the role that the phase of a task implies for its share.
func ReleasedRole(phase task.Phase) state.Role {
	switch phase {
	case task.HandingOver:
		return HandingOver
	case task.HandedOver:
		return HandedOver
	case task.Retired:
		return Superseded
	default:
		return Live
	}
}

// toReleased copies a record into one of its tasks. The replica keeps its name.
func toReleased(s state.Share, t *state.Task) {
	if t.Share != s.Name {
		t.ReplicaName = t.Replica()
		t.Share = s.Name
	}
	t.ShareUUID = s.Subvolume
	t.Elsewhere = s.Elsewhere
	t.PreviousName = s.Renamed.From
	t.NewestAtRename = s.Renamed.NewestID
	t.ChangeAtRename = s.Renamed.LastChange
	clear(t.Former[:])
	copy(t.Former[:], s.Former)
	t.StandIn = !s.Home.IsZero() && t.Target == s.Home
	if t.Target == s.TookOver.From {
		t.TookOverShare = s.TookOver.Subvolume
		t.TookOverSnapshot = s.TookOver.Snapshot
	}
	t.HandedOver = time.Time{}
	t.Handover = btrfs.UUID{}
	if t.Phase.InHandover() {
		t.HandedOver = s.Handover.Began
	}
	if t.Phase.InHandover() || s.Role == TakingBack {
		t.Handover = s.Handover.Root
	}
}

// storeReleased copies a record into stored tasks.
func storeReleased(tx *state.Tx, s state.Share, tasks ...state.Task) error {
	for _, t := range tasks {
		toReleased(s, &t)
		if err := tx.PutTask(t); err != nil {
			return fmt.Errorf("update task %s: %w", t.Name, err)
		}
	}
	return nil
}

// fromReleased returns the record that the tasks of one subvolume describe. The first task that knows a fact supplies it.
func fromReleased(tasks ...state.Task) state.Share {
	s := state.Share{Subvolume: tasks[0].ShareUUID, Role: Live}
	for _, t := range tasks {
		s.ID = cmp.Or(s.ID, t.Lineage)
		s.Former = formerAfter(state.Share{Former: t.Former[:]}, s)
		if s.Name == "" || s.Name == t.PreviousName { // an earlier task has not seen the rename
			s.Name = t.Share
			s.Elsewhere = t.Elsewhere
			s.Renamed = state.Rename{From: t.PreviousName, NewestID: t.NewestAtRename, LastChange: t.ChangeAtRename}
		}
		if t.StandIn {
			s.Home = cmp.Or(s.Home, t.Target)
		}
		if !t.TookOverShare.IsZero() {
			s.TookOver = cmp.Or(s.TookOver, state.Takeover{From: t.Target, Subvolume: t.TookOverShare, Snapshot: t.TookOverSnapshot})
		}
		role := ReleasedRole(t.Phase)
		if role == Live && !t.Handover.IsZero() {
			role = TakingBack
		}
		if MayBeFrozen(role) {
			s.Handover = state.Handover{Root: cmp.Or(t.Handover, t.ShareUUID), Began: t.HandedOver}
		}
		if MayBeFrozen(role) || s.Role == Live {
			s.Role = role
		}
	}
	s.ID = cmp.Or(s.ID, s.Subvolume)
	return s
}

// Migrate stores the records that the tasks of an earlier release describe, and deletes those without a task. Each
// share has its own transaction, so the next start completes an interrupted call. promotedFrom has the source of each
// promoted subvolume, because only some failovers have marked their tasks.
func Migrate(store *state.Store, promotedFrom map[btrfs.UUID]certs.ID) error {
	table, err := state.Read(store, Read)
	if err != nil {
		return err
	}
	groups := map[btrfs.UUID][]state.Task{}
	slices.SortStableFunc(table.Tasks, func(a, b state.Task) int { return a.Created.Compare(b.Created) }) // a failover starts with its home
	for _, t := range table.Tasks {
		if lifecycle.KindOf(t).OfShare() && !t.ShareUUID.IsZero() {
			groups[t.ShareUUID] = append(groups[t.ShareUUID], t)
		}
	}
	var steps []func(*state.Tx) error
	for subvolume, tasks := range groups {
		if stored, isStored := table.records[subvolume]; !isStored || !describes(stored, tasks) {
			steps = append(steps, func(tx *state.Tx) error { return table.migrate(tx, tasks, promotedFrom[subvolume]) })
		}
	}
	for subvolume := range table.records {
		if len(groups[subvolume]) == 0 {
			steps = append(steps, func(tx *state.Tx) error { return tx.ForgetShare(subvolume) })
		}
	}
	if len(steps) > 0 {
		defer store.FlushMirror()
	}
	for _, step := range steps {
		err := store.Update(func(tx *state.Tx) error {
			tx.DeferMirror()
			return step(tx)
		})
		if err != nil {
			return fmt.Errorf("migrate share records: %w", err)
		}
	}
	return nil
}

// describes reports whether no earlier release has changed the tasks of a record in a way that concerns it.
func describes(s state.Share, tasks []state.Task) bool {
	for _, t := range tasks {
		expected := t
		toReleased(s, &expected)
		if expected != t {
			return false
		}
	}
	implied := fromReleased(tasks...).Role
	isRunning := slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Enabled })
	switch s.Role { // tasks cannot express the owner's decisions
	case Copy:
		return !MayBeFrozen(implied) && slices.ContainsFunc(tasks, func(t state.Task) bool { return !t.Enabled })
	case Deleted:
		return !isRunning
	}
	return implied == s.Role
}

// migrate stores the record for the tasks of one subvolume. It keeps the ID and the guard that the share had before a downgrade.
func (table Table) migrate(tx *state.Tx, tasks []state.Task, promotedFrom certs.ID) error {
	for i, t := range tasks {
		if phase := ReleasedPhase(t.Enabled, t.HandedOver); phase.InHandover() || t.Phase.InHandover() {
			tasks[i].Phase = phase
		}
	}
	s := fromReleased(tasks...)
	s.Guard = releasedGuard(tasks)
	for _, subvolume := range slices.Backward(append([]btrfs.UUID{s.Subvolume}, s.Former...)) {
		if stored, isStored := table.records[subvolume]; isStored {
			s.ID = cmp.Or(stored.ID, s.ID)
			s.Guard = stored.Guard
			s.Routine = stored.Routine
		}
	}
	_, isKnown := table.records[s.Subvolume]
	if wasHereBefore := isKnown || len(s.Former) > 0 || s.TookOver != (state.Takeover{}); !wasHereBefore {
		s.Home = cmp.Or(promotedFrom, s.Home)
	}
	if err := tx.PutShare(s); err != nil {
		return err
	}
	return storeReleased(tx, s, tasks...)
}

// releasedGuard returns the guard of a share from a release without share records. Only places raised alarms there, so a
// share without one had no guard.
func releasedGuard(tasks []state.Task) state.ShareGuard {
	hasPlace := slices.ContainsFunc(tasks, func(t state.Task) bool { return !t.LocalOnly && t.Phase != task.Archived })
	hasLocalTask := slices.ContainsFunc(tasks, func(t state.Task) bool { return t.LocalOnly })
	if hasPlace || !hasLocalTask {
		return state.ShareGuard{}
	}
	return state.ShareGuard{Off: true, WhileLocal: true}
}
