package policy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/say"
	"btrmesh/state"
)

// List returns all policies with the state of their shares.
func (svc *Service) List(ctx context.Context) ([]control.Policy, error) {
	list := []control.Policy{}
	err := svc.withRecords(ctx, func(r records) error {
		result := svc.reconcile(ctx, r, true)
		for _, p := range r.policies {
			list = append(list, svc.render(p, result))
		}
		return nil
	})
	return list, err
}

func (svc *Service) place(appliance certs.ID, pool string) string {
	return svc.Peers.NameOf(appliance) + say.Prefixed(":", pool)
}

func (svc *Service) render(p state.Policy, result placement.Result) control.Policy {
	shown := control.Policy{
		Name: p.Name, Enabled: !p.Disabled, Shares: p.Shares, Exclude: p.Exclude, Copies: p.Copies,
		ReplaceAfterSeconds: int64(p.ReplaceAfter / time.Second), TaskSettings: p.Settings, Selected: svc.renderGoals(p.Name, result),
	}
	for _, to := range p.Targets {
		shown.To = append(shown.To, svc.place(to.Appliance, to.Pool))
	}
	for _, s := range result.Skipped {
		if s.Policy == p.Name {
			shown.Skipped = append(shown.Skipped, control.SkippedShare{Share: s.Share.Name, Pool: s.Share.PoolName, Reason: s.Reason})
		}
	}
	for _, pattern := range result.Unmatched {
		if pattern.Policy == p.Name {
			shown.Unmatched = append(shown.Unmatched, pattern.Text)
		}
	}
	return shown
}

func (svc *Service) renderGoals(policy string, result placement.Result) []control.PolicyShare {
	current := map[btrfs.UUID]int{}
	for _, p := range health.Assess(svc.Inventory.Current(), time.Now()) {
		current[p.Share.Subvolume] = p.CurrentCopies()
	}
	shares := []control.PolicyShare{}
	for _, g := range result.Goals {
		if g.Policy != policy {
			continue
		}
		share := control.PolicyShare{
			Share: g.Share.Name, Pool: g.Share.PoolName, Copies: int64(current[g.Share.UUID]),
			Targets: []string{}, Shortage: g.Shortage, Hint: g.Hint,
		}
		for _, t := range g.Tasks {
			share.Targets = append(share.Targets, svc.place(t.Target, t.TargetPool))
		}
		shares = append(shares, share)
	}
	slices.SortStableFunc(shares, func(a, b control.PolicyShare) int { return cmp.Compare(a.Copies, b.Copies) })
	return shares
}

func (svc *Service) placements(result placement.Result) (list []control.Placement) {
	shares := map[btrfs.UUID]placement.Share{}
	for _, g := range result.Goals {
		shares[g.Share.UUID] = g.Share
	}
	for _, c := range result.Changes {
		if s := shares[c.Task.Share]; c.Action == placement.Add {
			list = append(list, control.Placement{
				Share: s.Name, Target: svc.place(c.Task.Target, c.Task.TargetPool), EstimateBytes: s.Size, Reason: c.Reason,
			})
		}
	}
	slices.SortStableFunc(list, func(a, b control.Placement) int { return cmp.Compare(a.Share, b.Share) })
	return list
}
