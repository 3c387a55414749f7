package web

import (
	"context"
	"slices"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/placement"
)

// policyChoices are the shares and places that a policy form offers.
type policyChoices struct {
	locale
	shares []control.Share
	pools  []control.Pool // of the whole mesh
	me     string
}

func (s *Server) policyChoices(ctx context.Context) (policyChoices, error) {
	shares, err := s.API.Shares(ctx, control.Where{})
	if err != nil {
		return policyChoices{}, err
	}
	pools, err := s.API.Pools(ctx, control.Where{All: true})
	if err != nil {
		return policyChoices{}, err
	}
	return policyChoices{locale: s.locale(), shares: shares, pools: pools, me: s.API.Name()}, nil
}

// shareOptions returns one option per share. Its value is the spelling that current has, if it has one.
func (c policyChoices) shareOptions(current []string) []option {
	count := map[string]int{}
	for _, share := range c.shares {
		count[share.Name]++
	}
	var options []option
	for _, share := range c.shares {
		o := option{placement.Literal(share.Pool + ":" + share.Name), share.Name}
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

// placeOptions returns the pools that can hold copies: those of other appliances, and the local ones if there are several.
func (c policyChoices) placeOptions(current []string) []option {
	count := map[string]int{}
	for _, p := range c.pools {
		count[p.Appliance]++
	}
	var remote, local []option
	for _, p := range c.pools {
		o := option{p.Appliance + ":" + p.Name, p.Appliance + ", " + p.Name}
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
	return append(remote, local...)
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
