package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
)

// Scope selects the nested subvolumes that a command covers. The zero value demands all of them.
type Scope struct {
	NoNested     bool // only the given replica
	AllowMissing bool // in the test of a restore, a nested subvolume without a replica is no error
}

// treeSuffix ends the subject of an operation on a replica and its parts. That operation starts one for each
// replica in turn, so it joins a scheduled verification instead of repeating it.
const treeSuffix = "\x00tree"

// ReplicaOf returns the address of the replica that an operation with the given subject was started for.
// isTree reports whether it covers nested replicas too.
func ReplicaOf(subject string) (address string, isTree bool) {
	return strings.CutSuffix(strings.TrimSuffix(subject, copiesSuffix), treeSuffix)
}

// IsOfCopies reports whether an operation with the given subject only starts and follows those on single replicas.
func IsOfCopies(subject string) bool { return strings.HasSuffix(subject, copiesSuffix) }

// check checks a replica and its parts without reading their files. It fails if a newest snapshot is
// modified or is known to be damaged.
func (svc *Service) check(ctx context.Context, r inventory.Replica, scope Scope) (*Result, error) {
	return svc.eachReplica(ctx, r, scope, compareOnly, func(one inventory.Replica) (*Result, error) { return Quick(one, svc.writerOf(one)) })
}

// startTree starts the work of m on a replica and its parts.
func (svc *Service) startTree(ctx context.Context, r inventory.Replica, m mode, scope Scope) (*operation.Handle[*Result], error) {
	parts, err := svc.partsIn(ctx, r, scope, m)
	if err != nil {
		return nil, err
	}
	if len(parts) == 0 && m != testRestore {
		return svc.start(ctx, r, m)
	}
	job := jobFor(r, m)
	job.Subject += treeSuffix
	job.Options = scope
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, tree *operation.Operation) (*Result, error) {
		if m == testRestore {
			return svc.testTree(ctx, tree, r, scope)
		}
		return svc.eachReplica(ctx, r, scope, m, func(one inventory.Replica) (*Result, error) {
			return svc.runWithin(ctx, tree, one, m)
		})
	})
}

// testTree assembles the share of a replica as a restore does, and then compares each subvolume with its source.
func (svc *Service) testTree(ctx context.Context, tree *operation.Operation, r inventory.Replica, scope Scope) (*Result, error) {
	var test restore.ReplicaTest
	var assemblyErr error
	if !scope.NoNested { // first, because retention may delete these snapshots during the comparisons
		test, assemblyErr = svc.Restores.TestReplica(ctx, r, scope.AllowMissing, tree)
	}
	result, err := svc.eachReplica(ctx, r, scope, testRestore, func(one inventory.Replica) (*Result, error) {
		if one.Pool.IsVault() && test.IsAssembled {
			return svc.runWithin(ctx, tree, one, testDownloaded)
		}
		return svc.runWithin(ctx, tree, one, testRestore)
	})
	total := *cmp.Or(result, &Result{}) // the step shares its result with its followers
	total.Restore = test.Outcome
	return &total, cmp.Or(err, assemblyErr)
}

// partsIn returns the parts that the work of m covers. Only a restore needs those that have no replica.
func (svc *Service) partsIn(ctx context.Context, r inventory.Replica, scope Scope, m mode) ([]part, error) {
	if scope.NoNested {
		return nil, nil
	}
	parts, err := svc.partsOf(ctx, r)
	if err != nil {
		return nil, err
	}
	needsAll := m == testRestore && !scope.AllowMissing
	return seq.Filter(parts, func(p part) bool { return p.State == nesting.Found || needsAll }), nil
}

// runWithin does the work of m on one replica as a step of tree. Ending ctx cancels it.
func (svc *Service) runWithin(ctx context.Context, tree *operation.Operation, r inventory.Replica, m mode) (*Result, error) {
	step, err := svc.start(ctx, r, m)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, step.Cancel)()
	before := tree.Status().DoneBytes
	tree.SetStep(r.Address)
	tree.CountWith(func() int64 { return before + step.Status().DoneBytes })
	var result *Result
	err = step.Follow(context.WithoutCancel(ctx), func(status operation.Status, final *Result) error {
		result = final
		return status.Err
	})
	return result, err
}

// eachReplica calls do for r and then for its parts, and adds up the results. One failure does not keep
// the others from being examined.
func (svc *Service) eachReplica(
	ctx context.Context, r inventory.Replica, scope Scope, m mode, do func(inventory.Replica) (*Result, error),
) (*Result, error) {
	parts, err := svc.partsIn(ctx, r, scope, m)
	if err != nil {
		return nil, err
	}
	outer, err := do(r)
	if len(parts) == 0 || endsTree(err) {
		return outer, err
	}
	var total Result
	var failures []*problem.Error
	if err != nil {
		failures = append(failures, problem.AsError(err))
	} else {
		total = *outer
	}

	var missing []string
	for _, p := range parts {
		if ctx.Err() != nil {
			return nil, svc.explain(r, context.Cause(ctx))
		}
		if p.NeverHadCopy(svc.Inventory.Current().IsReplicated) {
			continue
		}
		inner, found, err := svc.reread(ctx, p)
		if err != nil {
			return nil, err
		}
		if !found {
			missing = append(missing, p.Path)
			continue
		}
		if m == testRestore && inner.NewestEntry().Share != p.Snapshot.Share {
			failures = append(failures, fail.PartReplaced(r.Address, p.Path, r.From, r.Newest().Task))
			continue
		}
		result, err := do(inner)
		if err == nil {
			total.add(inner.Address, *result)
			continue
		}
		failures = append(failures, naming(err, inner.Address))
		if endsTree(err) {
			return nil, combine(failures)
		}
	}
	if len(missing) > 0 {
		failures = append(failures, fail.PartsUnverified(r.Address, r.Newest().Dir, len(missing), btrfs.Some(missing)))
	}
	if len(failures) > 0 {
		return nil, combine(failures)
	}
	return &total, nil
}

// reread returns the replica of a part as it is now. Its source keeps only recent snapshots to compare with.
func (svc *Service) reread(ctx context.Context, p part) (r inventory.Replica, found bool, err error) {
	all, err := svc.Inventory.List(ctx)
	if err != nil {
		return inventory.Replica{}, false, fmt.Errorf("list replicas: %w", err)
	}
	i := slices.IndexFunc(all.Items, func(r inventory.Replica) bool { return r.ID == p.replica })
	if i < 0 {
		return inventory.Replica{}, false, nil
	}
	return all.Items[i], true, nil
}

// endsTree reports whether err makes it pointless to examine further replicas.
func endsTree(err error) bool {
	e, isExplained := errors.AsType[*problem.Error](err)
	return isExplained && (e.Code == problem.CodeRunCancelled || e.Code == problem.CodePeerUnreachable)
}

// naming returns a copy of err whose message names a replica.
func naming(err error, address string) *problem.Error {
	e := *problem.AsError(err)
	if !strings.Contains(e.Msg.String(), address) {
		e.Msg = phrase.Sprintf("%s: %s", address, e.Msg)
	}
	return &e
}

// combine returns the first failure that is damage, or else the first, with the messages of the others.
// Their facts are left out, because they name files that not every client may see.
func combine(failures []*problem.Error) *problem.Error {
	first := max(0, slices.IndexFunc(failures, func(e *problem.Error) bool { return e.Code == problem.CodeReplicaDamaged }))
	combined := *failures[first]
	combined.Facts = slices.Clone(combined.Facts)
	for i, other := range failures {
		if i != first {
			combined.Facts = append(combined.Facts, "also: "+other.Msg)
		}
	}
	return &combined
}
