package tasks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// nameTask chooses a name for the task, unless one was given, and an unused name for its
// replica. It fails if the task name is taken or the share already has a task to that pool.
func (svc *Service) nameTask(tx *state.Tx, all []state.Task, nt *newTask) error {
	taken := map[string]bool{}
	for _, r := range nt.replicas {
		taken[string(r.ID.Key)] = r.Share != nt.Task.ShareUUID && !nt.inherits(r)
	}
	predecessor, err := nt.predecessorAmong(tx, all)
	if err != nil {
		return err
	}
	for _, t := range all {
		there := t.Target == nt.Task.Target && t.TargetPool == nt.Task.TargetPool
		if there && nt.mayMeetReplicaOf(t) {
			taken[t.Replica()] = true
		}
		switch {
		case t.Phase == task.Archived && t.Name == nt.Task.Name:
			nt.Task.NextRun = t.NextRun // the target's history has the earlier numbers
		case t.Phase == task.Archived:
		case there && nt.Task.Name == "" && t.Name == predecessor:
			nt.takeOver(t, svc.Now())
			return setting.Check(&nt.Task.Settings)
		case there && nt.bound[t.Name]:
			return svc.exists(t)
		case t.Name == nt.Task.Name:
			return errNameTaken(t.Name)
		case there:
			taken[t.Replica()] = true
		}
	}
	if nt.Task.Name == "" {
		place := nt.target.Name
		if nt.Task.MayBeAway() {
			place = nt.Task.TargetPool
		}
		if vault, isVault := model.VaultOf(nt.Task.TargetPool); isVault {
			place = vault
		}
		nt.Task.Name = plan.TaskName(nt.Task.Share, place, func(name string) bool {
			return slices.ContainsFunc(all, func(t state.Task) bool { return t.Name == name })
		})
	}
	nt.Task.ReplicaName = nt.orphanedKey(all)
	plain := nt.Task.PoolName + ":" + nt.Task.Share
	for n := 2; taken[nt.Task.Replica()]; n++ { // on a collision, try POOL:SHARE and then a number
		nt.Task.ReplicaName = plain
		plain = fmt.Sprintf("%s:%s-%d", nt.Task.PoolName, nt.Task.Share, n)
	}
	nt.continueHistory(all)
	return setting.Check(&nt.Task.Settings)
}

// takeOver makes the new task the continuation of old, with its name, history and settings.
func (nt *newTask) takeOver(old state.Task, now time.Time) {
	nt.resumes = &old
	t := &nt.Task
	t.Name = old.Name
	t.ReplicaName = old.ReplicaName
	t.Created = old.Created
	t.NextRun = old.NextRun
	t.Settings = withDefaults(nt.given, old.Settings)
	t.SettledKeep = old.SettledKeep
	t.Policy = old.Policy
	t.Follows = old.Follows &^ t.Differences(old.Settings)
	t.Inherited = old.Inherited &^ t.Differences(old.Settings)
	t.LocalDays = old.LocalDays
	t.RunRequested = now // do not wait for the old task's schedule
}

// findRelated sets nt.bound and nt.moved.
func (svc *Service) findRelated(ctx context.Context, batch *Batch, nt *newTask) error {
	all, err := svc.storedTasks(batch)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	added := nt.Task
	nt.bound = map[string]bool{}
	nt.moved = map[string]shares.Found{}
	for _, t := range all {
		switch {
		case t.Pool != added.Pool || t.ReceivedFrom != added.ReceivedFrom:
		case !lifecycle.KindOf(t).OfShare():
			nt.bound[t.Name] = t.Received() == added.Received()
		case t.Share == added.Share || t.ShareUUID == added.ShareUUID:
			found, findErr := svc.Catalog.In(nt.pool).Find(ctx, t) // its runs report an error
			follows := findErr == nil && (t.Enabled || found.Relation == shares.Same)
			nt.bound[t.Name] = t.ShareUUID == added.ShareUUID || (follows && found.Subvolume.UUID == added.ShareUUID)
			if follows && found.Relation.Continues() && !found.IsBoundTo(t) {
				nt.moved[t.Name] = found
			}
		}
	}
	return nil
}

// parentOf returns the subvolume that share was made from, as a snapshot or with reflinks, or zero.
func (svc *Service) parentOf(pool *pools.Pool, share btrfs.Share) (btrfs.UUID, error) {
	restoration, _, err := svc.Catalog.In(pool).Restoration(share)
	if err != nil {
		return btrfs.UUID{}, fmt.Errorf("read the origin of %s: %w", share.Name, err)
	}
	return cmp.Or(share.MadeFrom, restoration.ClonedFrom), nil
}

// receivedParent returns the received snapshot whose local UUID is parent, or the zero value.
func receivedParent(ctx context.Context, pool *pools.Pool, parent btrfs.UUID) (receive.Received, error) {
	if parent.IsZero() {
		return receive.Received{}, nil
	}
	replicas, err := pool.Replicas.Replicas(ctx)
	for _, r := range replicas {
		if i := slices.IndexFunc(r.Snapshots, func(s receive.Received) bool { return s.UUID == parent }); i >= 0 {
			return r.Snapshots[i], nil
		}
	}
	return receive.Received{}, err
}

// isFailbackOf reports whether the share descends from the promoted replica of old.
// Without that proof, retention must leave the history of old alone.
func (nt *newTask) isFailbackOf(old state.Task) bool {
	return slices.ContainsFunc(nt.replicas, func(c inventory.Copy) bool {
		promoted := c.Promotion.Subvolume
		descends := promoted == nt.madeFrom.ShareUUID || promoted == nt.madeFrom.Lineage
		return string(c.ID.Key) == old.Replica() && !promoted.IsZero() && descends
	})
}

// predecessorAmong returns the name of the task that the new one takes over, or "". That is the task whose
// share a failback has replaced, or else a stopped one under whose replica's name a copy has appeared.
func (nt *newTask) predecessorAmong(tx *state.Tx, all []state.Task) (string, error) {
	namesake := ""
	for _, old := range all {
		phase := lifecycle.PhaseOf(old)
		sameRoute := old.Pool == nt.Task.Pool && old.Target == nt.Task.Target && old.TargetPool == nt.Task.TargetPool
		if !sameRoute || phase == task.Archived || lifecycle.KindOf(old) != lifecycle.Replicate {
			continue
		}
		if nt.parent.IsZero() && !nt.followsCleanUpOf(old) {
			continue
		}
		record, err := shares.Of(tx, old)
		if err != nil {
			return "", err
		}
		hasStopped := !phase.Runs() || phase == task.TargetPromoted
		isUnsent := slices.ContainsFunc(nt.replicas, func(c inventory.Copy) bool { // another task has taken old along
			return string(c.ID.Key) == old.Replica() && slices.Contains(record.Former, c.Share)
		})
		replaces := slices.Contains([]string{old.Replica(), record.Name, record.Renamed.From}, nt.Task.Share)
		switch {
		case old.ShareUUID == nt.share.UUID && !isUnsent:
		case nt.parent.IsZero() && record.Home != old.Target:
		case replaces && nt.isFailbackOf(old): // after a quick failback, it may not have noticed the promotion yet
			return old.Name, nil
		case hasStopped && old.Replica() == nt.Task.Share:
			namesake = cmp.Or(namesake, old.Name)
		}
	}
	return namesake, nil
}

// followsCleanUpOf reports whether old has handed its share over, and the target is known to have that replica no longer.
// If old belongs to a stand-in, the next placeholder of an excluded part can then reuse its name and the grant for it.
func (nt *newTask) followsCleanUpOf(old state.Task) bool {
	if wasAsked := nt.remote.Name != ""; !wasAsked || lifecycle.PhaseOf(old) != task.HandedOver {
		return false
	}
	return !slices.ContainsFunc(nt.replicas, func(c inventory.Copy) bool { return string(c.ID.Key) == old.Replica() })
}

// mayMeetReplicaOf reports whether the disk of a new task is away, and may have the replica of an unrelated, archived task.
func (nt *newTask) mayMeetReplicaOf(t state.Task) bool {
	isAway := nt.Task.MayBeAway() && nt.remote.Name == ""
	return isAway && t.Phase == task.Archived && t.LastCommitted != "" && t.ShareUUID != nt.Task.ShareUUID
}
