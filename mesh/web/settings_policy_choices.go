package web

import (
	"context"
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/web/form"
)

// policyChoices are the shares and places that a policy form offers.
type policyChoices struct {
	locale
	shares []control.Share
	pools  []control.Pool // of the whole mesh
	vaults []control.Vault
	me     string
}

func (s *Server) policyChoices(ctx context.Context) (policyChoices, error) {
	shares, err := s.API.Shares(ctx, control.Where{})
	if err != nil {
		return policyChoices{}, err
	}
	pools, err := withoutVaults(s.API.Pools(ctx, control.Where{All: true}))
	if err != nil {
		return policyChoices{}, err
	}
	vaults, err := s.API.Vaults(ctx, control.None{})
	if err != nil {
		return policyChoices{}, err
	}
	return policyChoices{locale: s.locale(), shares: shares, pools: pools, vaults: vaults, me: s.API.Name()}, nil
}

// shareOptions returns one option per share. Its value is the spelling that current has, if it has one.
func (c policyChoices) shareOptions(current []string) []form.Option {
	count := map[string]int{}
	for _, share := range c.shares {
		count[share.Name]++
	}
	var options []form.Option
	for _, share := range c.shares {
		o := form.Option{Value: placement.Literal(share.Pool + ":" + share.Name), Label: share.Name}
		if plain := placement.Literal(share.Name); count[share.Name] == 1 && slices.Contains(current, plain) {
			o.Value = plain
		}
		if count[share.Name] > 1 {
			o.Label += " in " + share.Pool
		}
		options = append(options, o)
	}
	return options
}

// placeOptions returns the places for copies: the pools of other appliances, the vaults, and the local pools if there are several.
func (c policyChoices) placeOptions(current []string) []form.Option {
	count := map[string]int{}
	for _, p := range c.pools {
		count[p.Appliance]++
	}
	var remote, local []form.Option
	for _, p := range c.pools {
		o := form.Option{Value: p.Appliance + ":" + p.Name, Label: p.Appliance + ", " + p.Name}
		if count[p.Appliance] == 1 && slices.Contains(current, p.Appliance) {
			o.Value = p.Appliance
		}
		switch {
		case !p.Self && grantOf(p, c.me) == nil:
			o.Label += " (accepts no copies from here yet)"
		case p.FreeBytes != nil:
			o.Label += " (" + c.Amount(*p.FreeBytes) + " free)"
		}
		if !p.Self {
			remote = append(remote, o)
		} else if count[p.Appliance] > 1 {
			local = append(local, o)
		}
	}
	for _, name := range current {
		if count[name] > 1 {
			remote = append(remote, form.Option{Value: name, Label: name + ", any pool that accepts copies"})
		}
	}
	vaults := c.vaultOptions(c.vaults)
	for i, v := range c.vaults {
		if slices.Contains(current, v.Name) {
			vaults[i].Value = v.Name
		}
	}
	return slices.Concat(remote, vaults, local)
}

// proposedTargets returns the first vault if no other appliance accepts copies, because a policy never chooses a vault itself.
func (c policyChoices) proposedTargets() []string {
	if len(c.vaults) == 0 || c.acceptingAppliances() > 0 {
		return nil
	}
	return []string{c.vaultOptions(c.vaults)[0].Value}
}

// acceptingAppliances counts the other appliances that accept copies from this one.
func (c policyChoices) acceptingAppliances() int {
	names := map[string]bool{}
	for _, p := range c.pools {
		if !p.Self && grantOf(p, c.me) != nil {
			names[p.Appliance] = true
		}
	}
	return len(names)
}
