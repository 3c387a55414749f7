// Package convert turns folders into shares, and settles the conversions that were interrupted.
package convert

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// Kind is the kind of a conversion's operation.
const Kind = "convert"

// Deps are the dependencies of a Service.
type Deps struct {
	Store *state.Store
	Pools *pools.Set
	Log   *slog.Logger

	Inventory  *inventory.Service
	Operations *operation.Set
	Policies   *policy.Service
	Restores   *restore.Service
}

// Service converts the folders of an appliance. It is safe for concurrent use.
type Service struct {
	Deps

	turns operation.Turns // by pool

	mu         sync.Mutex
	unfinished map[btrfs.UUID][]Unfinished // by pool
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d, unfinished: map[btrfs.UUID][]Unfinished{}} }

// Result describes a conversion, or its plan.
type Result struct {
	Target
	inplace.Conversion

	Unchanged bool // it was a share already
	Resumed   bool // only the end of an earlier conversion was left, so the files are not counted
	HasTask   bool // an enabled task takes its snapshots; in the plan of a part, a policy would add one

	Lacking []state.Task // in a plan: the tasks of Outer whose places would get no copy of the part
}

// Convert turns a folder into a share. The work continues if ctx ends.
func (svc *Service) Convert(ctx context.Context, name string, dry bool) (Result, error) {
	target, err := svc.find(ctx, name)
	if err != nil {
		return Result{}, err
	}
	if dry {
		return svc.plan(ctx, target)
	}
	job := operation.Job{Kind: Kind, Subject: target.Address(), Description: "the conversion of " + target.Name}
	started, err := operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) (Result, error) {
		return svc.run(ctx, target, func(step inplace.ConvertStep) { o.SetStep(string(step)) })
	})
	if err != nil {
		return Result{}, err
	}
	var result Result
	err = started.Follow(ctx, func(status operation.Status, r Result) error {
		result = r
		return status.Err
	})
	return result, err
}

func (svc *Service) plan(ctx context.Context, target Target) (Result, error) {
	pool, leave, err := svc.Pools.Look(ctx, target.Pool)
	if err != nil {
		return Result{}, err
	}
	defer leave()
	result := Result{Target: target}
	if target.IsShare {
		pending, err := pool.PendingConversions()
		result.Resumed = slices.ContainsFunc(pending, target.isMadeBy)
		result.Unchanged = !result.Resumed
		return result, err
	}
	disk, err := converterOf(pool)
	if err != nil {
		return Result{}, err
	}
	if err := svc.check(ctx, pool, target); err != nil {
		return Result{}, err
	}
	result.Conversion, err = disk.PlanConversion(ctx, target.Folder)
	if err != nil || target.Outer == "" {
		return result, target.explain(err)
	}
	part := placement.Share{Pool: pool.UUID, PoolName: pool.Name, Name: target.Name, Path: target.Path, Size: result.Bytes}
	result.Lacking, result.HasTask, err = svc.Policies.PlacesWithout(ctx, target.Outer, part)
	return result, err
}

func converterOf(pool *pools.Pool) (pools.Converter, error) {
	disk, ok := pool.Converter()
	if !ok {
		return nil, fmt.Errorf("convert a folder in pool %s: %w", pool.Name, errors.ErrUnsupported)
	}
	return disk, nil
}

// enter waits until no other conversion runs in a pool, and opens it.
func (svc *Service) enter(ctx context.Context, v pools.View) (_ *pools.Pool, leave func(), _ error) {
	done, err := svc.turns.Take(ctx, v.UUID)
	if err != nil {
		return nil, nil, err
	}
	pool, release, err := svc.Pools.Writable(ctx, v.UUID, v.Name)
	if err != nil {
		done()
		return nil, nil, err
	}
	return pool, func() {
		release()
		done()
	}, nil
}

func (svc *Service) run(ctx context.Context, target Target, report func(inplace.ConvertStep)) (Result, error) {
	result, err := svc.convertOrResume(ctx, target, report)
	svc.Inventory.Expire()
	if err != nil {
		return result, target.explain(err)
	}
	if err := svc.Policies.Reconcile(ctx); err != nil { // the result then says that the share has no task
		svc.Log.Warn("policies not applied to a converted folder", "share", target.Name, "err", err)
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return result, fmt.Errorf("read tasks: %w", err)
	}
	result.HasTask = slices.ContainsFunc(tasks, func(t state.Task) bool {
		return t.Enabled && t.Pool == target.Pool.UUID && t.Share == target.Name
	})
	return result, nil
}

func (svc *Service) convertOrResume(ctx context.Context, target Target, report func(inplace.ConvertStep)) (Result, error) {
	pool, leave, err := svc.enter(ctx, target.Pool)
	if err != nil {
		return Result{}, err
	}
	defer leave()
	disk, err := converterOf(pool)
	if err != nil {
		return Result{}, err
	}
	pending, err := disk.PendingConversions()
	if err != nil {
		return Result{}, err
	}
	result := Result{Target: target}
	if i := slices.IndexFunc(pending, target.isMadeBy); i >= 0 {
		result.Conversion, err = svc.settle(ctx, pool, disk, pending[i], report)
		if err != nil {
			return Result{}, err
		}
		result.Resumed = target.IsShare
	}
	if target.IsShare {
		result.Unchanged = !result.Resumed
		return result, nil
	}
	if err := svc.check(ctx, pool, target); err != nil {
		return Result{}, err
	}
	result.Conversion, err = disk.Convert(ctx, target.Folder, report)
	svc.remember(pool, target.Name, result.Conversion, err)
	return result, err
}

func (t Target) isMadeBy(c inplace.PendingConversion) bool { return c.IsOf(t.Folder) }

// Address returns the name of the share as POOL:NAME.
func (t Target) Address() string { return t.Pool.Name + ":" + t.Name }

// sibling returns the path of an entry beside the folder.
func (t Target) sibling(name string) string { return path.Join(path.Dir(t.Path), path.Base(name)) }
