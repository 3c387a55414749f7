package failover

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// reversal is a task that replicates a promoted share back to its source, with the settings of the source's own task.
type reversal struct {
	Replica inventory.Replica
	Ends    tasks.Ends
	Pool    string // on the source; empty if that no longer has a task for the share
}

// reverse calls add for a promoted share and for the subvolumes that were promoted inside it. The share comes last, so
// repeating an interrupted command completes it.
func (svc *Service) reverse(ctx context.Context, r inventory.Replica, source state.Peer, add func(reversal) error) error {
	nested, err := svc.promotedParts(ctx, r)
	if err != nil {
		return err
	}
	var set btrfs.UUID
	if len(nested) > 0 {
		set = r.Promoted.UUID
	}
	var reversals []reversal
	for _, one := range append(nested, r) {
		planned, err := svc.planReversal(ctx, one, source, set)
		if err != nil {
			return err
		}
		reversals = append(reversals, planned)
	}
	for _, inner := range reversals[:len(nested)] {
		if err := add(inner); err != nil && problem.AsError(err).Code != problem.CodeTaskExists {
			return err
		}
	}
	err = add(reversals[len(nested)])
	if err == nil || problem.AsError(err).Code != problem.CodeTaskExists {
		return err
	}
	// The first run of a part may just have bound the original task to the share.
	planned, err := svc.planReversal(ctx, r, source, set)
	if err != nil {
		return err
	}
	return add(planned)
}

// promotedParts returns the promoted replicas of the parts of a promoted replica.
func (svc *Service) promotedParts(ctx context.Context, r inventory.Replica) ([]inventory.Replica, error) {
	f, own, err := svc.Restores.FindBeside(ctx, r)
	if err != nil {
		return nil, err
	}
	history := f.Records(own)
	root := history[len(history)-1]
	if i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == r.Promoted.Snapshot }); i >= 0 {
		root = history[i]
	}
	var promoted []inventory.Replica
	for _, p := range nesting.Resolve(root, f, nesting.Options{Newest: true, AcceptDamage: true}).Parts {
		if inner, found := f.StoredReplica(r, p.Share); found && inner.Promoted != nil {
			promoted = append(promoted, inner)
		}
	}
	return promoted, nil
}

func (svc *Service) planReversal(ctx context.Context, r inventory.Replica, source state.Peer, set btrfs.UUID) (reversal, error) {
	ends, err := svc.promotedShare(ctx, r)
	if err != nil {
		return reversal{}, err
	}
	ends.Target = source
	ends.Home = source.ID
	ends.Settings = r.Settings()
	ends.Adjust = func(t *state.Task) { t.Set = set }
	planned := reversal{Replica: r, Ends: ends}
	originals := seq.Filter(svc.Inventory.ReportOf(source.ID).Tasks, func(t inventory.Task) bool { return t.Route() == r.Route() })
	if r.ID.Source != source.ID {
		originals = svc.tasksAtOrigin(r, source.ID)
	}
	for _, t := range originals {
		planned.Ends.Settings = t.Settings
		planned.Pool = t.PoolName
	}
	return planned, nil
}

// tasksAtOrigin returns the tasks with which an appliance sends the share of a relayed replica to other members.
func (svc *Service) tasksAtOrigin(r inventory.Replica, origin certs.ID) []inventory.Task {
	return seq.Filter(svc.Inventory.ReportOf(origin).Tasks, func(t inventory.Task) bool {
		return t.Share.Subvolume == r.Newest().ShareUUID && t.Kind == lifecycle.Replicate && t.Target != origin && t.Phase != task.Archived
	})
}

// promotedShare finds the share that was made from a replica, even if it was renamed.
func (svc *Service) promotedShare(ctx context.Context, r inventory.Replica) (tasks.Ends, error) {
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return tasks.Ends{}, err
	}
	defer leave()
	record, err := shares.OfSubvolume(svc.Store, r.Promoted.UUID)
	if err != nil {
		return tasks.Ends{}, err
	}
	share, err := pool.ShareByUUID(ctx, r.Promoted.UUID)
	if err != nil && !shares.IsGone(err) {
		return tasks.Ends{}, fmt.Errorf("find the promoted share: %w", err)
	}
	isLiveArchive := record.Role == "" || record.Role == shares.Live // a new stand-in has no record yet
	if err != nil || (share.ReadOnly && !isLiveArchive) {
		return tasks.Ends{}, svc.explainNotLive(r)
	}
	return tasks.Ends{Pool: pool, Share: share, Origin: share.UUID}, nil
}

// explainNotLive says why the share that was made from r is not live.
func (svc *Service) explainNotLive(r inventory.Replica) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range all {
		if t.ShareUUID != r.Promoted.UUID || !lifecycle.PhaseOf(t).InHandover() {
			continue
		}
		obsolete := r.Newest().Task
		fix := hint.TaskDisable.For(obsolete).On(r.From)
		if r.ID.Source == svc.Me {
			fix = hint.TaskDisable.For(obsolete)
		}
		return problem.Errorf(problem.CodeReplicaPromoted, "%s was handed over to %s, so there is nothing to send back.",
			t.Share, svc.Peers.NameOf(t.Target)).
			Fact("task %s on %s follows a share from before the promotion", obsolete, r.From).
			Hint(fix)
	}
	return fail.ShareGone(r.Promoted.Share, svc.Name())
}
