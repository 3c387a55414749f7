package tidy

import (
	"context"

	"btrmesh/mesh/commands/snapshots"
)

// accounted runs a job with the account of what it deletes. That account needs the snapshots, so a dry run comes first.
func (svc *Service) accounted(ctx context.Context, dry bool, job func(dry bool) (Result, error)) (Result, error) {
	result, err := job(true)
	if err != nil {
		return Result{}, err
	}
	var doomed []snapshots.Doomed
	for _, item := range result.Items {
		if item.Kept != nil {
			continue
		}
		doomed = append(doomed, item.local...)
		for _, r := range item.replicas {
			doomed = append(doomed, snapshots.Doomed{Subject: snapshots.OfReplica(r)})
		}
	}
	for _, c := range result.remote {
		doomed = append(doomed, snapshots.Doomed{Remote: &c})
	}
	account, err := svc.Snapshots.Deleting(ctx, doomed...)
	if err != nil {
		return Result{}, err
	}
	if !dry {
		if result, err = job(false); err != nil {
			return Result{}, err
		}
	}
	result.Loss = account
	return result, nil
}
