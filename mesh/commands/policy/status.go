package policy

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// Status is a policy with the state of its shares.
type Status struct {
	state.Policy
	Holders    []certs.ID // the appliances that it may send to
	Goals      []placement.Goal
	Skipped    []placement.Skipped
	Unmatched  []string // patterns that match no share
	Deviations []Deviation
}

// Placed is a copy that a change adds.
type Placed struct {
	Share  placement.Share
	Target state.PolicyTarget
	Reason placement.Reason
}

// List returns all policies. It does not wait for a change that is in progress.
func (svc *Service) List(ctx context.Context) ([]Status, error) {
	r, err := state.Read(svc.Store, readRecords)
	if err != nil {
		return nil, err
	}
	_, result := svc.decide(ctx, r, peers.SurveyTime)
	var list []Status
	for _, p := range r.policies {
		list = append(list, svc.status(r, p, result))
	}
	return list, nil
}

func (svc *Service) status(r records, p state.Policy, result placement.Result) Status {
	status := Status{
		Policy: p, Holders: svc.holdersOf(r, p), Deviations: r.deviations(p),
		Goals:   seq.Filter(result.Goals, func(g placement.Goal) bool { return g.Policy == p.Name }),
		Skipped: seq.Filter(result.Skipped, func(s placement.Skipped) bool { return s.Policy == p.Name }),
	}
	for _, c := range result.Changes {
		added := state.Task{Target: c.Task.Target, TargetPool: c.Task.TargetPool}
		if own := r.places[added.Place()]; c.Action == placement.Add && c.Task.Policy == p.Name && own.Keys != 0 {
			status.Deviations = append(status.Deviations, Deviation{added, effective.New(p.Settings, own)})
		}
	}
	for _, pattern := range result.Unmatched {
		if pattern.Policy == p.Name {
			status.Unmatched = append(status.Unmatched, pattern.Text)
		}
	}
	return status
}

// placed returns the copies that a result adds, by share name.
func placed(result placement.Result) []Placed {
	shares := map[btrfs.UUID]placement.Share{}
	for _, g := range result.Goals {
		shares[g.Share.UUID] = g.Share
	}
	for _, part := range result.Parts {
		shares[part.UUID] = part
	}
	var list []Placed
	for _, c := range result.Changes {
		if c.Action == placement.Add {
			target := state.PolicyTarget{Appliance: c.Task.Target, Pool: c.Task.TargetPool}
			list = append(list, Placed{Share: shares[c.Task.Share], Target: target, Reason: c.Reason})
		}
	}
	slices.SortStableFunc(list, func(a, b Placed) int { return cmp.Compare(a.Share.Name, b.Share.Name) })
	return list
}
