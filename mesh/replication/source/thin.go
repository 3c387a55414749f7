package source

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// permitThinning decides whether the place may delete snapshots to make room for s.snap. The place cannot judge a snapshot
// that does not fit, so only the source can tell that ransomware has made it large.
func (s *sending) permitThinning(ctx context.Context) (*wire.Thinning, model.Unthinned) {
	if !s.task.Thins() || s.isRestore() {
		return nil, ""
	}
	tasks, err := state.Read(s.svc.Store, (*state.Tx).Tasks)
	if err != nil {
		s.svc.Log.Warn("tasks not read", "task", s.task.Name, "err", err)
		return nil, model.ThinUnchecked
	}
	running := seq.Filter(tasks, runsNow)
	obstacle, err := s.findObstacle(ctx, running)
	if err != nil {
		s.svc.Log.Warn("snapshots not checked", "task", s.task.Name, "err", err)
		return nil, model.ThinUnchecked
	}
	if obstacle != "" {
		return nil, obstacle
	}
	return &wire.Thinning{KeepAtLeast: s.task.MinimumHistory(), Bases: basesOfOthers(s.task, running)}, ""
}

// basesOfOthers returns the bases of the running tasks whose replicas the runs of t may thin.
func basesOfOthers(t state.Task, running []state.Task) (bases []btrfs.UUID) {
	for _, other := range running {
		if givesWayTo(other, t) && len(bases) < wire.MaxThinned {
			bases = append(bases, other.Base)
		}
	}
	return bases
}

// givesWayTo reports whether the runs of t may thin the replica of other.
func givesWayTo(other, t state.Task) bool {
	hasSamePolicy := t.Policy != "" && other.Policy == t.Policy
	isRelated := hasSamePolicy || isSameSet(other, t) || other.WhenFull == ""
	consents := other.Thins() && other.KeepAtLeast == t.KeepAtLeast
	return other.Name != t.Name && !other.Base.IsZero() && hasSamePlace(other, t) && consents && isRelated
}

func hasSamePlace(a, b state.Task) bool { return a.Target == b.Target && a.TargetPool == b.TargetPool }

// permit is permitThinning for a run that may lack room. It notes the reason for a refusal.
func (s *sending) permit(ctx context.Context) (permit *wire.Thinning) {
	permit, s.unthinned = s.permitThinning(ctx)
	return permit
}

// expectsShortage reports whether the run has to wait for its size, so that its pool can make room. With the default history, only
// a retry does.
func (s *sending) expectsShortage() bool {
	return s.task.WhenFull == task.Thin || (s.task.Thins() && s.task.Failures > 0)
}

// permitFor is like permit for a stream to a pool. It spares a run that fits by far the cost of looking for alarms. If other
// runs take the room meanwhile, it fails once.
func (s *sending) permitFor(ctx context.Context, estimate int64) *wire.Thinning {
	const margin = 8
	room := s.have.FreeBytes - min(s.have.ReserveBytes, s.have.FreeBytes)
	fitsByFar := uint64(max(estimate, 0)) < room/margin && !s.have.HasQuota
	if fitsByFar && !s.expectsShortage() {
		return nil
	}
	return s.permit(ctx)
}

func isSameSet(a, b state.Task) bool { return !a.Set.IsZero() && a.Set == b.Set }

// findObstacle returns why the snapshot of the run must not cost any history, or zero.
func (s *sending) findObstacle(ctx context.Context, running []state.Task) (model.Unthinned, error) {
	givenUp, err := s.givenUp(s.snap)
	if err != nil {
		return "", fmt.Errorf("look for a rollback: %w", err)
	}
	if len(givenUp) > 0 && !s.sendsCurrent() {
		return model.ThinRolledBack, nil
	}
	return s.findAlarm(ctx, running)
}

// findAlarm has the guard examine the snapshot of the run with its parts, and looks for an alarm about any share of this appliance.
func (s *sending) findAlarm(ctx context.Context, running []state.Task) (model.Unthinned, error) {
	if s.isForwarding() {
		return s.findRelayedAlarm(ctx, running)
	}
	isProtected := map[btrfs.UUID]bool{}
	for _, t := range running {
		isProtected[t.ShareUUID] = true
		isTakenTogether := isSameSet(t, s.task) && t.Target == s.task.Target && t.TargetPool == s.task.TargetPool
		if t.Name != s.task.Name && !isTakenTogether {
			continue
		}
		if err := s.svc.review(ctx, s.pool, t.ShareUUID); err != nil {
			return "", err
		}
	}
	entries, err := s.svc.Catalog.In(s.pool).SourceSnapshots(ctx) // the inventory lacks the alarms of the last seconds
	if err != nil {
		return "", err
	}
	hasAlarm := func(e catalog.Entry) bool {
		pin, _ := e.Pin(model.PinGuard)
		return pin.Alarm && isProtected[e.Share]
	}
	if slices.ContainsFunc(entries, hasAlarm) || s.svc.knowsOfAlarm() {
		return model.ThinAlarm, nil
	}
	return "", nil
}

// findRelayedAlarm is like findAlarm for a relay, whose guard judges the replicas that it forwards.
func (s *sending) findRelayedAlarm(ctx context.Context, running []state.Task) (model.Unthinned, error) {
	for _, t := range running {
		if t.Name != s.task.Name && !isSameSet(t, s.task) {
			continue
		}
		id := inventory.ReplicaID{Source: s.task.ReceivedFrom, Holder: s.svc.Me, Pool: s.pool.UUID, Key: inventory.ReplicaKey(t.Received())}
		replica, err := s.svc.Guard.Review(ctx, s.pool, id)
		if err != nil {
			return "", err
		}
		entries, err := s.svc.Catalog.In(s.pool).ReplicaEntries(replica)
		if err != nil {
			return "", fmt.Errorf("read %s: %w", t.Share, err)
		}
		if len(model.Alarms(catalog.Snapshots(entries))) > 0 {
			return model.ThinAlarm, nil
		}
	}
	if s.svc.knowsOfAlarm() {
		return model.ThinAlarm, nil
	}
	return "", nil
}

// knowsOfAlarm reports whether the last reports have an alarm about a share or a copy of a running task.
func (svc *Service) knowsOfAlarm() bool {
	inv := svc.Inventory.Current()
	return slices.ContainsFunc(inv.TasksOf(svc.Me), func(t inventory.Task) bool {
		c, _ := inv.Copy(t.Route())
		return t.Phase.Runs() && len(t.Alarms)+len(c.Alarms) > 0
	})
}
