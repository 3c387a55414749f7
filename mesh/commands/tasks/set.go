package tasks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// sendsAlong reports whether other replicates another share of the pool of t to the same place.
func sendsAlong(t, other state.Task) bool {
	samePlace := other.Pool == t.Pool && other.Target == t.Target && other.TargetPool == t.TargetPool
	isCurrent := other.Phase != task.Archived && lifecycle.KindOf(other) == lifecycle.Replicate
	return other.Name != t.Name && samePlace && isCurrent
}

// recordedParts returns the tasks that send the parts of the share of t along with it, as of their last runs. It needs no pool.
func recordedParts(all []state.Task, t state.Task) []state.Task {
	inside := sharetree.OfTasks(all, t.Pool).At(t.Share).Inside()
	return seq.Filter(inside, func(other state.Task) bool { return sendsAlong(t, other) })
}

// tree is a share and the subvolumes inside it that go to the same place.
type tree struct {
	root  btrfs.Share  // zero if it was deleted during a handover
	tasks []state.Task // outermost first
	names []string     // of their shares, as they are now
}

// treeOf finds the tree of t on the disk, however its tasks were made.
func (svc *Service) treeOf(ctx context.Context, t state.Task) (tree, error) {
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return tree{}, err
	}
	defer leave()
	root, err := svc.Catalog.In(pool).Find(ctx, t)
	if errors.Is(err, fs.ErrNotExist) && lifecycle.PhaseOf(t).InHandover() {
		return tree{tasks: []state.Task{t}}, nil
	}
	if err != nil {
		return tree{}, err
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return tree{}, fmt.Errorf("read tasks: %w", err)
	}
	byName := map[string]state.Task{root.Subvolume.Name: t}
	for _, other := range seq.Filter(all, func(other state.Task) bool { return sendsAlong(t, other) }) {
		found, err := svc.Catalog.In(pool).Find(ctx, other)
		if shares.IsGone(err) {
			continue
		}
		if err != nil {
			return tree{}, err
		}
		_, hasTask := byName[found.Subvolume.Name]
		onlyNamesake := !found.Relation.Continues() && (hasTask || !other.Enabled)
		isBeside := found.Subvolume.Elsewhere == root.Subvolume.Elsewhere && found.Subvolume.Name != root.Subvolume.Name
		if isBeside && !onlyNamesake {
			byName[found.Subvolume.Name] = other
		}
	}
	outline := sharetree.OfNames(slices.Collect(maps.Keys(byName)))
	result := tree{root: root.Subvolume, names: outline.At(root.Subvolume.Name).All()}
	for _, name := range result.names {
		result.tasks = append(result.tasks, byName[name])
	}
	return result, nil
}

// omittedFrom returns the subvolumes inside a tree that should have a copy and are no part of it.
func (svc *Service) omittedFrom(ctx context.Context, set tree) ([]string, error) {
	report, err := svc.Inventory.Ask(ctx, svc.Me)
	if err != nil {
		return nil, err
	}
	first := set.tasks[0]
	var wanted []string
	for _, t := range report.Tasks {
		// The tasks of the tree stop running as soon as they have handed over.
		isInTree := slices.ContainsFunc(set.tasks, func(own state.Task) bool { return own.Name == t.Name })
		isReplicating := t.Pool == first.Pool && t.Kind == lifecycle.Replicate && t.Phase.Runs()
		isRelevant := isInTree || isReplicating
		if !isRelevant || t.Drift == inventory.Deleted {
			continue
		}
		wanted = append(wanted, t.ShareName)
		for _, nested := range t.Omits {
			wanted = append(wanted, t.ShareName+"/"+nested)
		}
	}
	for _, goal := range report.Goals {
		if goal.PoolName == first.PoolName {
			wanted = append(wanted, goal.Name)
		}
	}
	wanted = slices.DeleteFunc(wanted, func(name string) bool { return report.LeavesOut(svc.Inventory.Task(first), name) })
	var omitted []string
	root := sharetree.OfNames(wanted).At(set.root.Name)
	for _, part := range root.Parts() {
		if !slices.Contains(set.names, part.Name) {
			omitted = append(omitted, root.PathTo(part))
		}
	}
	return omitted, nil
}

// changeAll reads tasks again, changes them and stores them in one transaction. It returns the changed tasks.
func (svc *Service) changeAll(tasks []state.Task, dry bool, change func(*state.Tx, []state.Task) error) ([]state.Task, error) {
	changed := make([]state.Task, len(tasks))
	err := svc.Store.Change(dry, func(tx *state.Tx) (err error) {
		for i, t := range tasks {
			if changed[i], err = tx.NamedTask(t.Name); err != nil {
				return err
			}
		}
		if err := change(tx, changed); err != nil {
			return err
		}
		for _, t := range changed {
			if err := tx.PutTask(t); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return changed, nil
}

func (svc *Service) read(name string) (state.Task, error) {
	return state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(name) })
}
