package manifest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Store   *state.Store
	Members *membership.Registry
	Peers   *peers.Set
	Contact *contact.Service
	Now     func() time.Time // the wall clock

	Storage   *pooladmin.Service
	Tasks     *tasks.Service
	Policies  *policy.Service
	Snapshots *snapshots.Service
}

// Service exports and applies manifests. It is safe for concurrent use.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Names resolves the names in a manifest as the corresponding commands do.
type Names struct {
	// Pool also claims the pool, unless dry is set.
	Pool      func(ctx context.Context, given string, dry bool) (pools.View, error)
	OtherPeer func(given string) (state.Peer, error)
	Ends      func(ctx context.Context, share, to, pool string, localOnly bool) (tasks.Ends, error)
	Targets   func(given []string) ([]state.PolicyTarget, error)
	Options   []Option // those of a member go by its ID
}

// Change is the effect of one table. Exactly one field is set.
type Change struct {
	Grant  *state.Grant
	Task   *TaskChange
	Policy *PolicyChange
	Place  *policy.PlaceChange
	Holder *HolderChange
	Option *OptionChange
}

// Result is the effect of a manifest.
type Result struct {
	Changes   []Change
	Strangers []Appliance     // the tables that were ignored, because no other member has their ID
	Unmatched []Exception     // the tables that were ignored, because their policy has no such copy
	Absent    []Options       // the tables that were ignored, because their object does not exist
	Placed    []policy.Placed // the copies that policies add
	Loss      loss.Account
}

// PolicyChange is the effect of a [[policy]] table.
type PolicyChange struct {
	policy.Change
	Request policy.Request
	Added   bool
}

// PartialError reports a change that failed after the whole manifest had been validated.
type PartialError struct {
	Done int // earlier changes that were made
	Err  error
}

func (e *PartialError) Error() string { return e.Err.Error() }
func (e *PartialError) Unwrap() error { return e.Err }

// Export returns the settings of this appliance as TOML.
func (svc *Service) Export(ctx context.Context, options []Option) (string, error) {
	values, err := readOptions(ctx, options)
	if err != nil {
		return "", err
	}
	u, err := state.Read(svc.Store, inventory.ReadUsage)
	if err != nil {
		return "", fmt.Errorf("read tasks and grants: %w", err)
	}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return "", fmt.Errorf("read policies: %w", err)
	}
	grants := seq.Filter(u.Grants, func(g state.Grant) bool { return g.IsForAll() || svc.Members.Has(g.Peer) })
	members, err := svc.Policies.Standings()
	if err != nil {
		return "", fmt.Errorf("read trust: %w", err)
	}
	places, err := state.Read(svc.Store, (*state.Tx).Places)
	if err != nil {
		return "", fmt.Errorf("read places: %w", err)
	}
	places = seq.Filter(places, func(p state.Place) bool { // the others have been removed
		isNamed := func(policy state.Policy) bool { return slices.Contains(policy.Targets, p.ID) }
		isUsed := func(t state.Task) bool { return t.Place() == p.ID && t.Phase != task.Archived }
		return slices.ContainsFunc(policies, isNamed) || slices.ContainsFunc(u.Tasks, isUsed)
	})
	all, err := state.Read(svc.Store, (*state.Tx).Tasks) // an archived one can lead those inside it
	if err != nil {
		return "", fmt.Errorf("read tasks: %w", err)
	}
	stored := Stored{Policies: policies, Tasks: all, Places: places, Grants: grants, Members: members, options: values}
	return Format(stored, svc.Peers.NameOf)
}

// Apply validates a whole manifest and then makes the changes that it describes. It leaves alone the
// objects and settings that the manifest does not mention. A change that fails yields a *PartialError.
func (svc *Service) Apply(ctx context.Context, m Manifest, names Names, dry bool) (Result, error) {
	p := planner{Service: svc, names: names, claimed: map[claim]int{}, batch: new(tasks.Batch), answers: map[certs.ID]bool{}}
	if err := p.plan(context.WithoutCancel(ctx), m); err != nil {
		return Result{}, err
	}
	account, err := svc.Snapshots.Editing(ctx, p.edits())
	if err != nil {
		return Result{}, err
	}
	if err := ctx.Err(); err != nil {
		return Result{}, err
	}
	p.batch = new(tasks.Batch) // planning took time
	defer svc.Tasks.WakeUp()
	defer svc.Store.FlushMirror()
	var changes []Change
	for _, s := range p.steps {
		if !dry {
			if err := s.execute(); err != nil {
				return Result{}, &PartialError{Done: len(changes), Err: At(s.line, err)}
			}
		}
		changes = append(changes, s.change)
	}
	if !dry && slices.ContainsFunc(p.steps, step.changesParts) {
		if err := svc.Policies.Reconcile(ctx); err != nil {
			return Result{}, &PartialError{Done: len(changes), Err: err}
		}
	}
	if dry {
		if p.placed, err = p.wouldPlace(ctx); err != nil {
			return Result{}, err
		}
	}
	unmatched, err := p.unmatched(p.policies, dry)
	if err != nil {
		return Result{}, &PartialError{Done: len(changes), Err: err}
	}
	return Result{Changes: changes, Strangers: p.strangers, Unmatched: unmatched, Absent: p.absent, Placed: p.placed, Loss: account}, nil
}
