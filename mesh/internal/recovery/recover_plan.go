package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/setting"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// recoveryPlan is the work that remains. It is derived from the holders, the pools and the stored tasks, so a
// recovery can be repeated after any interruption.
type recoveryPlan struct {
	shares   []*lostShare // outer before nested
	policies []state.Policy
	warnings []string
}

// lostShare is a share with at least one replica that no task continues.
type lostShare struct {
	holdings []Holding // best first
	name     string
	pool     pools.View
	present  btrfs.UUID // the subvolume, if it is already here
	tasks    []recoveredTask
	problem  string
}

// recoveredTask is a task of a lostShare. Those that are not Recovering are finished.
type recoveredTask struct {
	state.Task
	holding Holding // zero for a local-only task
	enable  bool
}

// Plan returns the work that Recover would do.
func (svc *Service) Plan(ctx context.Context, req control.Recover) (control.RecoveryPlan, error) {
	p, err := svc.plan(ctx, req)
	shown := control.RecoveryPlan{Shares: []control.RecoveredShare{}, Warnings: p.warnings}
	for _, s := range p.shares {
		best := s.holdings[0]
		one := control.RecoveredShare{Share: s.name, Pool: s.pool.Name, TakenAt: best.Copy.TakenAt, Problem: s.problem}
		if s.present.IsZero() {
			one.From, one.EstimateBytes = svc.Tasks.View.Place(best.Copy), best.Bytes
		}
		for _, t := range s.tasks {
			if t.Recovering {
				one.Tasks = append(one.Tasks, t.Name)
			}
		}
		shown.Shares = append(shown.Shares, one)
	}
	for _, policy := range p.policies {
		shown.Policies = append(shown.Policies, policy.Name)
	}
	return shown, err
}

func (svc *Service) plan(ctx context.Context, req control.Recover) (p recoveryPlan, err error) {
	if _, known := svc.Pools.Named(req.Pool); req.Pool != "" && !known {
		return p, fail.PoolNotFound(svc.Name(), req.Pool, svc.Pools.Names(ctx))
	}
	holdings, warnings, err := svc.gatherHoldings(ctx)
	known, tasksErr := state.Read(svc.Store, (*state.Tx).Tasks)
	policies, policiesErr := state.Read(svc.Store, (*state.Tx).Policies)
	if err := errors.Join(err, tasksErr, policiesErr); err != nil {
		return p, err
	}
	p.warnings = warnings
	inferPolicies(holdings)
	for _, s := range groupByShare(holdings) {
		known = svc.planTasks(s, known)
		if !slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return t.Recovering }) {
			continue
		}
		if why := s.omission(); why != "" {
			p.warn(s.name + " is left out: " + why)
			continue
		}
		s.problem = svc.locate(ctx, s, req.Pool)
		p.shares = append(p.shares, s)
		svc.addWarnings(&p, s)
		for _, h := range s.holdings {
			if h.Policy != nil && !slices.ContainsFunc(policies, func(known state.Policy) bool { return known.Name == h.Policy.Name }) {
				policies, p.policies = append(policies, *h.Policy), append(p.policies, *h.Policy)
			}
		}
	}
	return p, nil
}

// inferPolicies gives a task that its holder had not heard of yet the policy of its set. Without a
// policy it would leave the set.
func inferPolicies(holdings []Holding) {
	bySet := map[btrfs.UUID]string{}
	for _, h := range holdings {
		bySet[h.Set] = cmp.Or(bySet[h.Set], h.Task.Policy)
	}
	for i, h := range holdings {
		if h.Guessed && !h.Set.IsZero() {
			holdings[i].Task.Policy = bySet[h.Set]
		}
	}
}

func (p *recoveryPlan) warn(warning string) {
	if !slices.Contains(p.warnings, warning) {
		p.warnings = append(p.warnings, warning)
	}
}

func (svc *Service) addWarnings(p *recoveryPlan, s *lostShare) {
	best := s.holdings[0]
	if best.Copy.State != inventory.Intact {
		p.warn(fmt.Sprintf("the best copy of %s is %s", s.name, best.Copy.State))
	}
	for _, h := range s.holdings {
		if before := h.Copy.MassChange.Snapshot; before != "" {
			p.warn(fmt.Sprintf("many files of %s were deleted or rewritten after snapshot %s, and this restores the newest state; "+
				"afterwards, status shows how to restore the earlier one", s.name, before))
		}
	}
	for _, t := range s.tasks {
		if t.Recovering && !t.enable {
			p.warn(shell.Command("%s was not running and stays disabled. To start it: sudo btrmesh task enable %[1]s", t.Name))
		}
	}
	if best.Guessed {
		p.warn("the settings of " + s.name + " are only partly known; check its tasks afterwards, and add any policy again")
	}
	for _, t := range best.Siblings {
		if svc.Members.Has(t.Target) && !slices.ContainsFunc(s.holdings, func(h Holding) bool { return h.Copy.ID.Holder == t.Target }) {
			p.warn(shell.Command("%s has copies too. To use and continue them, run there: sudo btrmesh appliance replace %s %s",
				svc.Peers.NameOf(t.Target), t.Share.Appliance.Short(), svc.Name()))
		}
	}
}

// groupByShare returns one lostShare for each lineage, sorted by name.
func groupByShare(holdings []Holding) (shares []*lostShare) {
	holdings = seq.Filter(holdings, func(h Holding) bool { return h.Task.Kind == lifecycle.Replicate && len(h.Snapshots) > 0 })
	slices.SortStableFunc(holdings, func(a, b Holding) int { return b.Copy.TakenAt.Compare(a.Copy.TakenAt) })
	byLineage := map[btrfs.UUID]*lostShare{}
	for _, intact := range []bool{true, false} {
		for _, h := range seq.Filter(holdings, func(h Holding) bool { return (h.Copy.State == inventory.Intact) == intact }) {
			if byLineage[h.Lineage] == nil {
				byLineage[h.Lineage] = &lostShare{name: h.Task.ShareName}
				shares = append(shares, byLineage[h.Lineage])
			}
			byLineage[h.Lineage].holdings = append(byLineage[h.Lineage].holdings, h)
		}
	}
	slices.SortStableFunc(shares, func(a, b *lostShare) int { return cmp.Compare(a.name, b.name) })
	return shares
}

// omission returns why a share is not meant to come back, or "".
func (s *lostShare) omission() string {
	switch {
	case slices.ContainsFunc(s.holdings, func(h Holding) bool { return h.Copy.State == inventory.Promoted }):
		return "it was promoted on another appliance"
	case !slices.ContainsFunc(s.holdings, func(h Holding) bool { return h.Task.Phase != task.Archived }):
		return "its tasks were archived"
	}
	return ""
}

// planTasks sets s.tasks, in the order of its holdings, and returns known with the new ones.
func (svc *Service) planTasks(s *lostShare, known []state.Task) []state.Task {
	add := func(old inventory.Task, h Holding, t state.Task) {
		i := slices.IndexFunc(known, func(k state.Task) bool {
			return k.Target == t.Target && k.TargetPool == t.TargetPool && k.Replica() == cmp.Or(t.ReplicaName, s.name)
		})
		if i < 0 {
			taken := func(name string) bool {
				return slices.ContainsFunc(known, func(k state.Task) bool { return k.Name == name })
			}
			t.Name, t.Share, t.Settings, t.Policy = old.Name, s.name, recoveredSettings(old.Settings), old.Policy
			t.ShareUUID, t.Lineage, t.Recovering = s.holdings[0].Copy.Share, s.holdings[0].Lineage, true
			t.InodeFlags = uint64(old.InodeFlags)
			if tasks.CheckName(t.Name) != nil || taken(t.Name) {
				t.Name = plan.TaskName(s.name, svc.Peers.NameOf(t.Target), taken)
			}
			i, known = len(known), append(known, t)
		}
		s.tasks = append(s.tasks, recoveredTask{Task: known[i], holding: h, enable: old.Phase.Runs()})
	}
	for _, h := range s.holdings {
		id := h.Copy.ID
		add(h.Task, h, state.Task{
			Target: id.Holder, TargetPool: h.Copy.PoolName, TargetDisk: id.Pool, ReplicaName: string(id.Key), Set: h.Set,
		})
	}
	for _, t := range s.holdings[0].Siblings {
		if t.Kind == lifecycle.Local {
			add(t, Holding{}, state.Task{LocalOnly: true})
		}
	}
	return known
}

// recoveredSettings completes settings that came from another appliance. An unknown retention keeps everything.
func recoveredSettings(s task.Settings) task.Settings {
	fallback := setting.Defaults(false)
	fallback.EverySeconds, fallback.KeepTarget = 3600, "last=9999"
	s.KeepSource = cmp.Or(s.KeepSource, fallback.KeepSource)
	if setting.Check(&s) != nil {
		return fallback
	}
	return s
}

// locate chooses the pool of s and looks for the share in it. It returns the obstacle, if there is one.
func (svc *Service) locate(ctx context.Context, s *lostShare, fallback string) (problem string) {
	candidates := seq.Filter(svc.Pools.List(), func(v pools.View) bool {
		return !slices.ContainsFunc(s.holdings, func(h Holding) bool { return h.Copy.ID.Pool == v.UUID })
	})
	names := []string{s.holdings[0].Task.PoolName, fallback}
	for _, t := range s.tasks { // a recovery that has begun stays in its pool
		names = append([]string{t.PoolName}, names...)
	}
	if len(candidates) == 1 {
		names = append(names, candidates[0].Name)
	}
	for _, name := range names {
		if i := slices.IndexFunc(candidates, func(v pools.View) bool { return v.Name == name }); i >= 0 {
			s.pool = candidates[i]
			return svc.findPresent(ctx, s)
		}
	}
	return "choose a pool for it with --pool"
}

func (svc *Service) findPresent(ctx context.Context, s *lostShare) (problem string) {
	pool, leave, err := svc.Pools.Look(ctx, s.pool)
	if err != nil {
		return err.Error()
	}
	defer leave()
	named, nameErr := pool.Share(ctx, s.name)
	for _, t := range s.tasks {
		if _, err := pool.ShareByUUID(ctx, t.ShareUUID); err == nil {
			s.present = t.ShareUUID
		} else if nameErr == nil && !t.Restored.IsZero() && named.MadeFrom == t.Restored {
			s.present = named.UUID
		}
	}
	switch {
	case !s.present.IsZero():
	case !filepath.IsLocal(s.name) || errors.Is(nameErr, fs.ErrInvalid):
		return "its name is not valid"
	case nameErr == nil:
		return "another share has its name; rename or delete " + named.Path
	}
	return ""
}
