package apply

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/manifest"
	"btrmesh/mesh/internal/storage"
	"btrmesh/state"
)

// step is one validated table of a manifest.
type step struct {
	line      int
	claims    []claim
	unchanged bool
	change    Change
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
}

// plan orders tasks before policies, which count them as copies.
func (p *planner) plan(ctx context.Context, m manifest.Manifest) error {
	for _, g := range m.Grants {
		if err := p.add(g.Line, func() (step, error) { return p.planGrant(ctx, g) }); err != nil {
			return err
		}
	}
	for _, t := range m.Tasks {
		if err := p.add(t.Line, func() (step, error) { return p.planTask(ctx, t) }); err != nil {
			return err
		}
	}
	for _, table := range m.Policies {
		if err := p.add(table.Line, func() (step, error) { return p.planPolicy(ctx, table) }); err != nil {
			return err
		}
	}
	return nil
}

// add adds the step for the table at a line.
func (p *planner) add(line int, plan func() (step, error)) error {
	s, err := plan()
	if err != nil {
		return manifest.At(line, err)
	}
	for _, c := range s.claims {
		if earlier, taken := p.claimed[c]; taken {
			return manifest.At(line, control.Usage("this repeats or conflicts with line %d.", earlier))
		}
		p.claimed[c] = line
	}
	if !s.unchanged {
		s.line = line
		p.steps = append(p.steps, s)
	}
	return nil
}

func (p *planner) planGrant(ctx context.Context, g manifest.Grant) (step, error) {
	allow := func(dry bool) (storage.Allowed, error) {
		pool, err := p.names.Pool(ctx, g.Pool, dry)
		if err != nil {
			return storage.Allowed{}, err
		}
		peer, err := p.names.OtherPeer(g.Appliance)
		if err != nil {
			return storage.Allowed{}, err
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

func (p *planner) planPolicy(ctx context.Context, table manifest.Policy) (step, error) {
	stored, err := state.Read(p.Store, (*state.Tx).Policies)
	if err != nil {
		return step{}, fmt.Errorf("read policies: %w", err)
	}
	req := table.Request
	if req.Targets, err = p.names.Targets(table.To); err != nil {
		return step{}, err
	}
	exists := slices.ContainsFunc(stored, func(other state.Policy) bool { return other.Name == req.Name })
	set := p.Policies.Add
	if exists {
		set = p.Policies.Edit
	}
	would, err := set(ctx, req, true)
	if err != nil {
		return step{}, err
	}
	return step{
		claims:    []claim{{kind: "policy", name: req.Name}},
		unchanged: would.Unchanged, change: Change{Policy: &PolicyChange{Change: would, Added: !exists}},
		execute: func() error {
			_, err := set(ctx, req, false)
			return err
		},
	}, nil
}
