package manifest

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// step is one validated table of a manifest.
type step struct {
	line      int
	claims    []claim
	unchanged bool
	change    Change
	edits     []snapshots.Edit
	execute   func() error
}

// claim identifies an object that a table defines. No two tables may share one.
type claim struct {
	kind, name string
	subvolume  btrfs.UUID
	appliance  certs.ID
}

// planner collects the steps that change something.
type planner struct {
	*Service
	names   Names
	claimed map[claim]int // the line of each
	steps   []step

	preview  *policy.Preview
	existing existingTasks
	hasTable map[string]bool // by the name of an existing task
	batch    *tasks.Batch
	answers  map[certs.ID]bool // by target; see reachable

	policies   []Policy // see withTablesFor
	exceptions []Exception

	options optionValues    // in the order of names.Options
	placed  []policy.Placed // by the steps that have been executed
	absent  []Options

	unconfirmed []certs.ID // the [[appliance]] tables with the key recovered
	strangers   []Appliance
}

// plan orders tasks before policies, which count them as copies. Every step takes effect at once, so holders are
// restricted first, and admitted only after the existing policies have been edited.
func (p *planner) plan(ctx context.Context, m Manifest) error {
	if err := p.readState(ctx); err != nil {
		return err
	}
	holders, err := p.resolveHolders(m.Appliances)
	if err != nil {
		return err
	}
	p.exceptions = m.Exceptions
	if p.policies, err = p.withTablesFor(m); err != nil {
		return err
	}
	for _, h := range holders {
		p.restrict(ctx, h)
	}
	tables := slices.Clone(m.Options) // limits and addresses apply to the first runs
	for _, h := range holders {
		tables = append(tables, Options{Line: h.Line, Kind: OfMember, Name: h.ID.String(), fields: h.options})
	}
	for _, table := range tables {
		if err := p.planOptions(ctx, table); err != nil {
			return err
		}
	}
	for _, g := range m.Grants {
		if err := p.add(g.Line, func() (step, error) { return p.planGrant(ctx, g) }); err != nil {
			return err
		}
	}
	if err := p.planTasks(ctx, m.Tasks); err != nil {
		return err
	}
	for _, place := range m.Places { // they may keep a history that a policy gives up
		if err := p.add(place.Line, func() (step, error) { return p.planPlace(ctx, place) }); err != nil {
			return err
		}
	}
	if err := p.planPolicies(ctx, p.policies, true); err != nil {
		return err
	}
	for _, h := range holders {
		p.admit(ctx, h)
	}
	return p.planPolicies(ctx, p.policies, false)
}

// edits returns the new settings of existing tasks.
func (p *planner) edits() []snapshots.Edit {
	var edits []snapshots.Edit
	for _, s := range p.steps {
		edits = append(edits, s.edits...)
	}
	return snapshots.MergeEdits(edits)
}

// wouldPlace returns the copies that the planned steps make the policies add.
func (p *planner) wouldPlace(ctx context.Context) ([]policy.Placed, error) {
	intent := policy.Intent{Trust: map[certs.ID]state.Trust{}}
	for _, s := range p.steps {
		switch c := s.change; {
		case c.Policy != nil:
			intent.Policies = append(intent.Policies, c.Policy.Change)
		case c.Task != nil && c.Task.Added:
			intent.Tasks = append(intent.Tasks, c.Task.New)
		case c.Holder != nil && c.Holder.Action == GiveTrust:
			intent.Trust[c.Holder.Appliance] = state.TrustGiven
		case c.Holder != nil && c.Holder.Action == WithdrawTrust:
			intent.Trust[c.Holder.Appliance] = state.TrustWithdrawn
		}
	}
	if len(intent.Policies)+len(intent.Trust) == 0 {
		return nil, nil
	}
	return p.Policies.WouldPlace(ctx, intent)
}

// readState reads once what all tables are compared with.
func (p *planner) readState(ctx context.Context) (err error) {
	if p.preview, err = p.Policies.Preview(ctx); err != nil {
		return err
	}
	if p.options, err = readOptions(ctx, p.names.Options); err != nil {
		return err
	}
	u, err := state.Read(p.Store, inventory.ReadUsage)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	p.existing = indexTasks(u.Tasks)
	return nil
}

// planPolicies plans either the tables of existing policies or those of new ones.
func (p *planner) planPolicies(ctx context.Context, tables []Policy, existing bool) error {
	for _, table := range tables {
		exists := p.preview.Has(table.Name)
		if exists != existing {
			continue
		}
		if err := p.add(table.Line, func() (step, error) { return p.planPolicy(ctx, table, exists) }); err != nil {
			return err
		}
	}
	return nil
}

// add adds the step for the table at a line.
func (p *planner) add(line int, plan func() (step, error)) error {
	s, err := plan()
	if err != nil {
		return At(line, err)
	}
	for _, c := range s.claims {
		if err := p.claim(line, c); err != nil {
			return err
		}
	}
	if !s.unchanged {
		s.line = line
		p.steps = append(p.steps, s)
	}
	return nil
}

// claim fails if an earlier table than the one at line defines the same object.
func (p *planner) claim(line int, c claim) error {
	if earlier, taken := p.claimed[c]; taken {
		return At(line, problem.Usage("this repeats or conflicts with line %d.", earlier))
	}
	p.claimed[c] = line
	return nil
}

func (p *planner) planGrant(ctx context.Context, g Grant) (step, error) {
	allow := func(dry bool) (pooladmin.Allowed, error) {
		pool, err := p.names.Pool(ctx, g.Pool, dry)
		if err != nil {
			return pooladmin.Allowed{}, err
		}
		if g.AllMembers {
			return p.allowAll(pool, g, dry)
		}
		if len(g.Except) > 0 {
			return pooladmin.Allowed{}, problem.Usage("except needs all-members = true.")
		}
		peer, err := p.names.OtherPeer(g.Appliance)
		if err != nil {
			return pooladmin.Allowed{}, err
		}
		return p.Storage.Allow(pool, peer, g.Terms, dry)
	}
	would, err := allow(true)
	if err != nil {
		return step{}, err
	}
	return step{
		claims:    []claim{{kind: "grant", name: would.Grant.PoolName, appliance: would.Grant.Peer}},
		unchanged: would.Unchanged, change: Change{Grant: &would.Grant},
		execute: func() error {
			_, err := allow(false)
			return err
		},
	}, nil
}

func (p *planner) allowAll(pool pools.View, g Grant, dry bool) (pooladmin.Allowed, error) {
	if g.Appliance != "" {
		return pooladmin.Allowed{}, problem.Usage("give either appliance or all-members.")
	}
	var denied []certs.ID
	for _, name := range g.Except {
		peer, err := p.names.OtherPeer(name)
		if err != nil {
			return pooladmin.Allowed{}, err
		}
		denied = append(denied, peer.ID)
	}
	return p.Storage.AllowAll(pool, g.Terms, denied, dry)
}

func (p *planner) planPolicy(ctx context.Context, table Policy, exists bool) (step, error) {
	targets, err := p.names.Targets(table.To)
	if err != nil {
		return step{}, err
	}
	req := table.Request
	req.Targets = targets
	req.IsAccounted = true
	if _, req.Exceptions, err = p.exceptionsOf(table.Name); err != nil {
		return step{}, err
	}
	req.Unconfirmed = p.unconfirmed
	set := p.Policies.Add
	if exists {
		set = p.Policies.Edit
	}
	would, err := p.preview.Set(ctx, req)
	if err != nil {
		return step{}, err
	}
	return step{
		claims:    []claim{{kind: "policy", name: req.Name}},
		unchanged: would.Unchanged, change: Change{Policy: &PolicyChange{Change: would, Request: req, Added: !exists}}, edits: would.Edits,
		execute: func() error {
			done, err := set(ctx, req, false)
			p.placed = append(p.placed, done.Placed...)
			return err
		},
	}, nil
}
