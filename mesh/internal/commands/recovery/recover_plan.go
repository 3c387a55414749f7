package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Options select the work of a recovery.
type Options struct {
	Pool   string // for the shares whose old pool has no namesake here
	Accept Tolerance
}

// Rebuild is the work that remains to rebuild this appliance. It is derived from the holders, the pools and
// the stored tasks, so a recovery can be repeated after any interruption.
type Rebuild struct {
	Shares   []PlannedShare // outer before nested
	Policies []state.Policy // as they will be stored
	Notices  []Notice
	Gaps     []model.Gap
}

// PlannedShare is a share of a Rebuild.
type PlannedShare struct {
	Name, Pool string
	From       *inventory.Copy // nil if the share is here already
	Taken      time.Time
	Bytes      int64
	Tasks      []string
	Problem    error           // why it cannot be recovered
	Newer      []NewerSnapshot // than the share that is here
}

// recoveryPlan is a Rebuild with the means to execute it.
type recoveryPlan struct {
	finder   *finder
	accept   Tolerance
	shares   []*lostShare // outer before nested
	notices  []Notice
	gaps     []model.Gap
	policies []state.Policy // the stored ones
	// inherited are the policies from vaults that this appliance lacks. Only the owner's key can have written them.
	inherited []state.Policy
}

// lostShare is a share with at least one replica that no task continues.
type lostShare struct {
	shelves []*shelf         // best first
	history []model.Snapshot // oldest first
	name    string
	pool    pools.View
	present btrfs.UUID // the subvolume, if it is already here
	chosen  model.Snapshot
	parts   []nesting.Part // of chosen, unless the share is here or has an outer
	outer   *lostShare     // restores this one as a part, or nil
	tasks   []recoveredTask
	newer   []NewerSnapshot
	problem error

	salvaged bool // its files were copied, so it descends from no snapshot
}

// Plan returns the work that Recover would do.
func (svc *Service) Plan(ctx context.Context, options Options) (Rebuild, error) {
	p, err := svc.plan(ctx, options)
	if err != nil {
		return Rebuild{}, err
	}
	policies, err := svc.policiesFor(p, p.shares)
	if err != nil {
		return Rebuild{}, err
	}
	shown := Rebuild{Policies: policies, Notices: append(p.notices, untrustedHolders(p.shares)...), Gaps: p.gaps}
	for _, s := range p.shares {
		best := s.shelves[0]
		one := PlannedShare{Name: s.name, Pool: s.pool.Name, Taken: s.chosen.Taken, Problem: s.problem, Newer: s.newer}
		if s.present.IsZero() {
			one.From = &best.Copy
			one.Bytes = best.Bytes
		}
		for _, t := range s.tasks {
			if t.Recovering {
				one.Tasks = append(one.Tasks, t.Name)
			}
		}
		shown.Shares = append(shown.Shares, one)
	}
	return shown, nil
}

func (svc *Service) plan(ctx context.Context, options Options) (*recoveryPlan, error) {
	if _, known := svc.Pools.Named(options.Pool); options.Pool != "" && !known {
		return nil, fail.PoolNotFound(svc.Name(), options.Pool, svc.Pools.Names(ctx))
	}
	known, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	p := &recoveryPlan{finder: svc.newFinder(ctx), accept: options.Accept.withUncopied(), policies: policies}
	p.inherited = seq.Filter(svc.VaultJobs.InheritedPolicies(), func(other state.Policy) bool {
		return !slices.ContainsFunc(policies, func(own state.Policy) bool { return own.Name == other.Name && !own.Recovered })
	})
	svc.askAll(ctx, p)
	inferPolicies(p.finder.shelves)
	for _, s := range p.groupByShare(known) {
		known = svc.planTasks(s, known)
		if !svc.needsRecovery(p, s, known) {
			svc.noteNewerWork(p, s)
			continue
		}
		s.problem = svc.locate(ctx, p, s, options.Pool)
		if len(s.tasks) == 0 && errors.Is(s.problem, errNameTaken) { // no task tells whether that is the recovered share
			p.note(Notice{Kind: LeftOutNameTaken, Share: s.name})
			continue
		}
		if s.problem == nil {
			s.problem = svc.chooseFor(ctx, p, s)
		}
		if err := svc.checkConsent(s); err != nil {
			return nil, err
		}
		p.shares = append(p.shares, s)
		svc.addNotices(p, s)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	for _, gap := range p.finder.allGaps() {
		if svc.isAwayAndContinued(gap, known) {
			p.note(Notice{Kind: DiskAway, Appliance: gap.Appliance, Pool: gap.Pool})
		} else {
			p.gaps = append(p.gaps, gap)
		}
	}
	p.gaps = append(p.gaps, svc.VaultJobs.InheritedGaps()...)
	return p, nil
}

// isAwayAndContinued reports whether a gap is a rotating disk that this appliance has already written to.
func (svc *Service) isAwayAndContinued(gap model.Gap, known []state.Task) bool {
	there := seq.Filter(known, func(t state.Task) bool {
		return t.TargetPool == gap.Pool && svc.Peers.NameOf(t.Target) == gap.Appliance
	})
	isUnfinished := slices.ContainsFunc(there, func(t state.Task) bool { return t.Recovering })
	return !isUnfinished && slices.ContainsFunc(there, func(t state.Task) bool { return t.LastCommitted != "" && svc.Inventory.IsAway(t) })
}

func (p *recoveryPlan) note(n Notice) {
	if !slices.ContainsFunc(p.notices, func(other Notice) bool { return reflect.DeepEqual(other, n) }) {
		p.notices = append(p.notices, n)
	}
}

// chooseFor checks that s can be restored, or compares the share that is here with its replicas.
func (svc *Service) chooseFor(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	if !s.present.IsZero() {
		return svc.findNewer(ctx, p, s)
	}
	if s.outer != nil {
		return nil
	}
	pool, leave, err := svc.Pools.Look(ctx, s.pool)
	if err != nil {
		return err
	}
	defer leave()
	c, err := p.orderOf(s, svc.newFetcher(p.finder, pool, progress{})).plan(ctx)
	if err != nil {
		return err
	}
	s.parts = c.parts
	for _, notice := range c.notices {
		notice.Share = s.name
		if notice.Kind == AfterMassChange {
			notice.Kind = PlannedAfterMassChange
		}
		p.note(notice)
	}
	return nil
}

func (svc *Service) addNotices(p *recoveryPlan, s *lostShare) {
	best := s.shelves[0]
	for _, t := range s.tasks {
		if t.Recovering && !t.enable {
			p.note(Notice{Kind: StaysDisabled, Task: t.Name})
		}
	}
	switch {
	case len(s.tasks) == 0:
		p.note(Notice{Kind: NoTask, Share: s.name})
	case best.Guessed:
		p.note(Notice{Kind: SettingsGuessed, Share: s.name})
	}
	for _, t := range best.Siblings {
		if vault, isVault := model.VaultOf(t.TargetPool); isVault {
			if !slices.ContainsFunc(svc.Pools.Places(), func(v pools.View) bool { return v.Name == t.TargetPool }) {
				p.note(Notice{Kind: OtherVault, Pool: vault})
			}
			continue
		}
		isListed := slices.ContainsFunc(s.shelves, func(at *shelf) bool { return at.Copy.ID.Holder == t.Target })
		if svc.Members.Has(t.Target) && !isListed {
			p.note(Notice{Kind: OtherHolder, Appliance: svc.Peers.NameOf(t.Target), Lost: t.Share.Appliance.Short(), Successor: svc.Name()})
		}
	}
	for _, c := range svc.Inventory.Current().CopiesOf(best.Copy.Share) {
		isListed := slices.ContainsFunc(s.shelves, func(at *shelf) bool { return at.Copy.ID.Holder == c.ID.Holder })
		lost := cmp.Or(best.Origin, best.Sender)
		if !isListed && !lost.IsZero() && lost != svc.Me {
			p.note(Notice{Kind: OtherHolder, Appliance: svc.Peers.NameOf(c.ID.Holder), Lost: lost.Short(), Successor: svc.Name()})
		}
	}
}

func (p *recoveryPlan) orderOf(s *lostShare, x fetcher) *order {
	return &order{fetcher: x, Request: Request{As: s.name, Accept: p.accept}, purpose: forRecovery, subject: s.name, shelves: s.shelves}
}
