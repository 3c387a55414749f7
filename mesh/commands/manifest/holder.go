package manifest

import (
	"context"
	"fmt"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/policy"
	"btrmesh/state"
)

// HolderChange is one effect of an [[appliance]] table.
type HolderChange struct {
	Appliance certs.ID
	Action    HolderAction
}

// HolderAction is the kind of a HolderChange.
type HolderAction uint8

// The actions.
const (
	GiveTrust HolderAction = iota
	WithdrawTrust
	StartDrain
	EndDrain
	MarkRecovered
)

// holder is an [[appliance]] table with the present standing of its member. Its ID is set.
type holder struct {
	Appliance
	now policy.Standing
}

// resolveHolders validates the tables, and returns those that describe a member.
func (p *planner) resolveHolders(tables []Appliance) ([]holder, error) {
	standings, err := p.Policies.Standings()
	if err != nil {
		return nil, fmt.Errorf("read trust: %w", err)
	}
	var holders []holder
	for _, table := range tables {
		id, err := p.identify(table)
		if err != nil {
			return nil, At(table.Line, err)
		}
		table.ID = id
		if err := p.claim(table.Line, claim{kind: "appliance", appliance: id}); err != nil {
			return nil, err
		}
		standing, isMember := standings[id]
		if !isMember {
			p.strangers = append(p.strangers, table)
			continue
		}
		if table.Recovered {
			p.unconfirmed = append(p.unconfirmed, id)
		}
		holders = append(holders, holder{Appliance: table, now: standing})
	}
	return holders, nil
}

// identify returns the ID that a table means. It fails if the name has passed to another key, because the other
// tables would send data there.
func (p *planner) identify(table Appliance) (certs.ID, error) {
	if table.Name == "" {
		return certs.ID{}, problem.Usage("an appliance needs a name.")
	}
	named, err := p.names.OtherPeer(table.Name)
	switch {
	case table.ID.IsZero():
		return named.ID, err
	case err == nil && named.ID != table.ID:
		return certs.ID{}, problem.Usage("the name %s now belongs to another key, %s, than the one in the file, %s.",
			table.Name, named.ID.Short(), table.ID.Short()).
			Fact("if that appliance replaces the old one, delete the id from this table")
	}
	return table.ID, nil // the appliance may have been renamed or removed
}

// restrict adds the steps that keep data from a holder.
func (p *planner) restrict(ctx context.Context, h holder) {
	if h.Recovered && !h.now.NamedByRecovery && h.now.Trust != state.TrustGiven {
		p.addHolderStep(ctx, h, MarkRecovered)
	}
	if h.Trusted != nil && !*h.Trusted && h.now.Trust != state.TrustWithdrawn {
		p.addHolderStep(ctx, h, WithdrawTrust)
	}
	if h.Drained != nil && *h.Drained && !h.now.Draining {
		p.addHolderStep(ctx, h, StartDrain)
	}
}

// admit adds the steps that let policies choose a holder.
func (p *planner) admit(ctx context.Context, h holder) {
	if h.Trusted != nil && *h.Trusted && h.now.Trust != state.TrustGiven {
		p.addHolderStep(ctx, h, GiveTrust)
	}
	if h.Drained != nil && !*h.Drained && h.now.Draining {
		p.addHolderStep(ctx, h, EndDrain)
	}
}

func (p *planner) addHolderStep(ctx context.Context, h holder, action HolderAction) {
	change := HolderChange{Appliance: h.ID, Action: action}
	p.steps = append(p.steps, step{
		line: h.Line, change: Change{Holder: &change},
		execute: func() error { return p.changeHolder(ctx, change) },
	})
}

func (p *planner) changeHolder(ctx context.Context, c HolderChange) (err error) {
	var trusted policy.TrustChange
	switch c.Action {
	case GiveTrust:
		trusted, err = p.Policies.SetTrust(ctx, c.Appliance, state.TrustGiven, false)
	case WithdrawTrust:
		trusted, err = p.Policies.SetTrust(ctx, c.Appliance, state.TrustWithdrawn, false)
	case StartDrain, EndDrain:
		_, err = p.Policies.Drain(ctx, c.Appliance, certs.ID{}, c.Action == StartDrain, false)
	case MarkRecovered:
		err = p.Policies.MarkNamedByRecovery(ctx, c.Appliance)
	}
	p.placed = append(p.placed, trusted.Placed...)
	return err
}
