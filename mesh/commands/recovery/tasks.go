package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// recoveredTask is a task of a lostShare. Those that are not Recovering are finished.
type recoveredTask struct {
	state.Task
	shelf      *restore.Shelf // nil for a local-only task
	enable     bool
	targetName string
}

// planTasks sets s.tasks, in the order of its replicas, and returns known with the new ones. A copy that
// another appliance relays has no task here.
func (svc *Service) planTasks(s *lostShare, known []state.Task) []state.Task {
	best := s.shelves[0]
	add := func(old inventory.Task, at *restore.Shelf, t state.Task) {
		i := slices.IndexFunc(known, func(k state.Task) bool {
			// A local-only task has no replica that would keep the former name of its share.
			isSibling := t.LocalOnly && len(s.tasks) > 0 && k.ShareUUID == s.tasks[0].ShareUUID
			return k.Target == t.Target && k.TargetPool == t.TargetPool && (isSibling || k.Replica() == cmp.Or(t.ReplicaName, s.name))
		})
		if i < 0 {
			taken := func(name string) bool {
				return slices.ContainsFunc(known, func(k state.Task) bool { return k.Name == name })
			}
			t.Name = old.Name
			t.Share = s.name
			t.Settings = recoveredSettings(old.Settings)
			t.Policy = old.Policy
			t.Scope = old.Scope
			t.Exclusions = task.Excluding(old.Excludes)
			t.ShareUUID = best.Copy.Share
			shares.SetLineage(&t, cmp.Or(at, best).Lineage)
			t.Recovering = true
			t.InodeFlags = uint64(old.InodeFlags)
			if tasks.CheckName(t.Name) != nil || taken(t.Name) {
				t.Name = plan.TaskName(s.name, svc.Peers.NameOf(t.Target), taken)
			}
			i = len(known)
			known = append(known, t)
		}
		isFailback := at != nil && at.Copy.State == inventory.Promoted // the failover may have stopped the task
		planned := recoveredTask{Task: known[i], shelf: at, enable: old.Phase.Runs() || isFailback, targetName: svc.Peers.NameOf(t.Target)}
		s.tasks = append(s.tasks, planned)
	}
	own := seq.Filter(s.shelves, func(at *restore.Shelf) bool { return at.Copy.ID.Source == svc.Me })
	s.surplus = surplusReplicas(own, known)
	for _, at := range own {
		if id := at.Copy.ID; !slices.Contains(s.surplus, at) {
			add(at.Task, at, state.Task{
				Target: id.Holder, TargetPool: at.Copy.PoolName, TargetDisk: id.Pool, ReplicaName: string(id.Key), Set: at.Set,
			})
		}
	}
	for _, t := range best.Siblings {
		if t.Kind == lifecycle.Local {
			add(t, nil, state.Task{LocalOnly: true})
		}
	}
	return known
}

// surplusReplicas returns the replicas of one share that get no task, because another task sends it to their place. A stored
// task takes precedence, then one that was running, then the order of the replicas.
func surplusReplicas(replicas []*restore.Shelf, known []state.Task) (surplus []*restore.Shelf) {
	hasTask := map[place]bool{}
	var unwritten []*restore.Shelf
	for _, at := range replicas {
		writers := seq.Filter(known, at.IsWrittenBy)
		if len(writers) == 0 {
			unwritten = append(unwritten, at)
		}
		for _, writer := range writers {
			for _, t := range shares.TasksOf(known, writer.ShareUUID) {
				if t.Phase != task.Archived {
					hasTask[place{t.Target, t.TargetPool}] = true
				}
			}
		}
	}
	slices.SortStableFunc(unwritten, func(a, b *restore.Shelf) int { return seq.TrueFirst(a.Task.Phase.Runs(), b.Task.Phase.Runs()) })
	for _, at := range unwritten {
		there := place{at.Copy.ID.Holder, at.Copy.PoolName}
		if hasTask[there] {
			surplus = append(surplus, at)
		}
		hasTask[there] = true
	}
	return surplus
}

// recoveredSettings completes settings that came from another appliance. An unknown retention keeps everything.
func recoveredSettings(s task.Settings) task.Settings {
	fallback := setting.Defaults(false)
	fallback.EverySeconds = 3600
	fallback.KeepTarget = "last=9999"
	s.KeepSource = cmp.Or(s.KeepSource, fallback.KeepSource)
	if setting.Check(&s) != nil {
		return fallback
	}
	return s
}

// reported returns the tasks that s had when it was lost.
func (s *lostShare) reported() (tasks []inventory.Task) {
	for _, at := range s.shelves {
		tasks = append(append(tasks, at.Task), at.Siblings...)
	}
	return tasks
}

// home returns the appliance for which s stood in when it was lost, or zero.
func (s *lostShare) home() certs.ID { return sharetree.RecordedHome(s.reported()) }

// formerRecord returns the facts of s that its new record takes over.
func (s *lostShare) formerRecord() state.Share {
	former := state.Share{ID: s.chosen.ShareID(), Elsewhere: s.elsewhere, Home: s.home()}
	for _, t := range s.reported() {
		former.Routine = max(former.Routine, int64(t.Routine))
	}
	return former
}

// storeTasks stores the unfinished tasks of s, disabled.
func (svc *Service) storeTasks(s *lostShare, pool pools.View) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		if s.task != nil && s.task.Phase == task.Archived { // see leftOnFormerDisk
			if _, err := tasks.MovePool(tx, pool.Name, pool.UUID); err != nil {
				return err
			}
		}
		for i := range s.tasks {
			t := &s.tasks[i].Task
			if !t.Recovering {
				continue
			}
			if err := svc.withholdTrust(tx, t.Target); err != nil {
				return err
			}
			t.Pool = pool.UUID
			t.PoolName = pool.Name
			t.Created = svc.Now()
			t.NextRun = max(t.NextRun, 1)
			t.Share = s.localName()
			t.ShareUUID = cmp.Or(s.present, t.ShareUUID)
			if err := tasks.StoreRecovered(tx, t, s.formerRecord()); err != nil {
				return fmt.Errorf("store task %s: %w", t.Name, err)
			}
		}
		return nil
	})
}

// start stores the policies, and starts the tasks of the recovered shares.
func (svc *Service) start(policies []state.Policy, shares []*lostShare) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		for _, p := range policies {
			if err := policy.Check(p); err != nil {
				return err
			}
			for _, to := range p.Targets {
				if err := svc.withholdTrust(tx, to.Appliance); err != nil {
					return err
				}
			}
			if err := tasks.StoreRecoveredPolicy(tx, p); err != nil {
				return fmt.Errorf("store policy %s: %w", p.Name, err)
			}
		}
		if err := restorePlaceSettings(tx, shares); err != nil {
			return fmt.Errorf("store the settings of places: %w", err)
		}
		for _, s := range shares {
			for _, planned := range s.tasks {
				if !planned.Recovering {
					continue
				}
				if err := svc.Tasks.StartRecovered(tx, planned.Name, planned.enable, planned.FullRequested); err != nil {
					return fmt.Errorf("start task %s: %w", planned.Name, err)
				}
			}
		}
		return svc.rememberPlaces(tx, shares)
	})
}

// restorePlaceSettings gives places the settings that the recovered tasks had from them.
func restorePlaceSettings(tx *state.Tx, shares []*lostShare) error {
	places := map[state.PolicyTarget]task.Layer{}
	for _, s := range shares {
		for _, planned := range s.tasks {
			if !planned.Recovering || planned.shelf == nil {
				continue
			}
			keys := planned.shelf.Task.OfPlace & task.AllKeys
			known := places[planned.Place()]
			places[planned.Place()] = known.Values.With(keys, planned.Settings).Layer(known.Keys | keys)
		}
	}
	for place, settings := range places {
		if err := tasks.AdoptPlaceSettings(tx, place, settings); err != nil {
			return err
		}
	}
	return nil
}

// RecoverTasks recovers only the tasks and policies of the shares that are here already, as after a failback.
func (svc *Service) RecoverTasks(ctx context.Context, pr restore.Progress) ([]finding.Notice, error) {
	p, err := svc.plan(ctx, Options{})
	if err != nil {
		return nil, err
	}
	p.gaps = nil // the shares are complete, and recover can add the tasks to other places later
	p.shares = seq.Filter(p.shares, func(s *lostShare) bool { return !s.present.IsZero() })
	for _, s := range p.shares {
		returned, _ := svc.returnedCopy(s)
		for i := range s.tasks { // the owner has just taken the share from there
			s.tasks[i].Unconfirmed = s.tasks[i].Unconfirmed && s.tasks[i].Target != returned.ID.Source
		}
	}
	r := &recovering{Service: svc, plan: p, progress: pr}
	r.notices = seq.Filter(p.notices, finding.Is[finding.OtherVault])
	err = r.run(ctx)
	return r.notices, err
}
