package apiview

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/core/control"
)

// Purged converts the plan or result of a purge.
func (svc *Service) Purged(p space.Purge) control.Purged {
	shown := control.Purged{
		Appliance: svc.Name(), Policies: append([]string{}, p.Policies...), Tasks: append([]string{}, p.Tasks...), Grants: []string{},
		Pools: []control.PurgedPool{}, Losses: []control.PurgeLoss{}, ReadOnlyShares: []control.ReadOnlyShare{},
	}
	for _, g := range p.Grants {
		shown.Grants = append(shown.Grants, svc.Grantee(g)+" in "+g.PoolName)
	}
	for _, pool := range p.Pools {
		shown.Pools = append(shown.Pools, control.PurgedPool{
			Pool: pool.Name, Path: pool.Path, Snapshots: int64(pool.Snapshots), Replicas: append([]string{}, pool.Replicas...),
		})
	}
	for _, loss := range p.Losses {
		shown.Losses = append(shown.Losses, control.PurgeLoss{
			Kind: string(loss.Kind), Pool: loss.Pool, Subject: loss.Subject, Snapshot: loss.Snapshot, Note: loss.Note,
		})
	}
	for _, share := range p.ReadOnly {
		readOnly := control.ReadOnlyShare{Share: share.Name}
		if share.Path != "" {
			readOnly.Command = hint.Shell("sudo btrfs property set -ts %s ro false", share.Path)
		}
		shown.ReadOnlyShares = append(shown.ReadOnlyShares, readOnly)
	}
	switch {
	case p.Obstacle != nil:
		shown.Error = problem.AsError(p.Obstacle)
		shown.Blocked = true
	case len(p.Skipped) > 0:
		shown.Error = problem.Errorf(problem.CodePoolAbsent, "the purge leaves out %s.", quantity.Count(int64(len(p.Skipped)), "pool")).
			Hint(hint.PoolList)
		for _, gap := range p.Skipped {
			shown.Error = shown.Error.Fact("%s", gap.Reason)
		}
	}
	return shown
}
