package tidy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Forget stops copying a share of this appliance, and deletes its local snapshots and its copies on this appliance's disks and
// vaults. If name is that of another appliance's share, it deletes the copies that are here. It never deletes a share.
// The loss includes the copies on the following members, which the caller has them delete next.
func (svc *Service) Forget(ctx context.Context, name string, following []certs.ID, dry bool) (Result, error) {
	return svc.accounted(ctx, dry, func(dry bool) (Result, error) {
		result, err := svc.forget(ctx, name, dry)
		result.remote = seq.Filter(result.remote, func(c inventory.Copy) bool { return slices.Contains(following, c.ID.Holder) })
		return result, err
	})
}

func (svc *Service) forget(ctx context.Context, name string, dry bool) (Result, error) {
	defer svc.Inventory.Expire()
	asked := svc.Now()
	tree, err := svc.survey(ctx)
	if err != nil {
		return Result{}, err
	}
	elsewhere := loss.Elsewhere(tree.Inventory, asked)
	replicas, err := svc.Inventory.List(ctx)
	if err != nil {
		return Result{}, fmt.Errorf("list replicas: %w", err)
	}
	sets := groupReplicas(tree, replicas.Items)
	own := seq.Filter(sharetree.Select(tree.On(svc.Me), name), func(s *sharetree.Share) bool {
		isTidied := s.HasMoved() && s.IsGone()
		return len(s.Tasks) > 0 && !isTidied
	})
	if present := seq.Filter(own, func(s *sharetree.Share) bool { return !s.IsGone() }); len(present) > 0 {
		own = present // and not an earlier share of that name
	}
	switch {
	case len(own) == 0:
		return svc.forgetCopies(ctx, tree, elsewhere, sets, name, dry)
	case slices.ContainsFunc(own, func(s *sharetree.Share) bool { return s.Address() != own[0].Address() }):
		var addresses []string
		for _, s := range own {
			addresses = append(addresses, s.Address())
		}
		return Result{}, fail.AmbiguousShare(name, addresses)
	}
	return svc.forgetOwn(ctx, own[0], elsewhere, sets, dry)
}

// forgetCopies deletes the copies of another appliance's share.
func (svc *Service) forgetCopies(
	ctx context.Context, tree *sharetree.Tree, elsewhere loss.Survey, sets []copySet, name string, dry bool,
) (Result, error) {
	sets = seq.Filter(sets, func(set copySet) bool {
		root := set[0]
		return slices.Contains([]string{root.ShareName(), root.ShareName() + "@" + root.From, root.Name, root.Address}, name)
	})
	if len(sets) == 0 {
		return Result{}, problem.Errorf(problem.CodeShareNotFound, "no share called %.80q has been copied from or to this appliance.", name).
			Hint(hint.ShareList).Hint(hint.ReplicaList)
	}
	if slices.ContainsFunc(sets, func(set copySet) bool { return set[0].Name != sets[0][0].Name }) {
		var addresses []string
		for _, set := range sets {
			addresses = append(addresses, set[0].Address)
		}
		return Result{}, fail.AmbiguousName(name, "replica", addresses)
	}
	var result Result
	for _, set := range sets {
		if err := checkUnused(tree, set[0]); err != nil {
			return Result{}, err
		}
		item, err := svc.deleteCopy(ctx, set, dry)
		if err != nil {
			return Result{}, err
		}
		result.Items = append(result.Items, item)
	}
	markLeftOut(tree, elsewhere, result.Items)
	return result, nil
}

// markLeftOut sets LeftOutElsewhere.
func markLeftOut(tree *sharetree.Tree, elsewhere loss.Survey, items []Item) {
	for _, item := range seq.Filter(items, func(item Item) bool { return item.Kept == nil }) {
		for _, r := range item.replicas {
			elsewhere = elsewhere.Without(r.ID)
		}
	}
	for i, item := range items {
		for _, r := range item.replicas {
			if c, found := tree.Copy(r.Route()); found {
				items[i].LeftOutElsewhere = cmp.Or(items[i].LeftOutElsewhere, elsewhere.LeftOut(c))
			}
		}
	}
}

// checkUnused fails if the source of a replica still sends to it, or has handed its share over to it.
func checkUnused(tree *sharetree.Tree, r inventory.Replica) error {
	writer, _ := tree.Writer(r.Route())
	c, _ := tree.Copy(r.Route())
	link, isOfShare := tree.LinkOf(writer)
	switch {
	case isOfShare && link.IsInHandover() && tree.HeirOfCarrier(c) == nil:
		return problem.Errorf(problem.CodeReplicaNeeded, "%s has handed %s over, and this copy has its last state.", r.From, r.ShareName()).
			Hint(hint.Status)
	case writer.Phase.Runs() && writer.Kind.OfShare():
		return problem.Errorf(problem.CodeReplicaNeeded, "%s still copies %s here.", r.From, r.ShareName()).
			Hint(hint.TaskArchive.For(writer.Name).On(r.From).Intro("to stop only this copy,")).
			Hint(hint.ShareForget.For(writer.ShareName).On(r.From).Intro("to stop all its copies,"))
	}
	return nil
}

// forgetOwn is Forget for a share of this appliance.
func (svc *Service) forgetOwn(
	ctx context.Context, whole *sharetree.Share, elsewhere loss.Survey, sets []copySet, dry bool,
) (Result, error) {
	if err := checkForgettable(whole); err != nil {
		return Result{}, err
	}
	var tasks []inventory.Task
	for _, part := range whole.WithParts() {
		tasks = append(tasks, part.Tasks...)
	}
	result := Result{Share: whole.Name}
	if err := svc.stop(ctx, whole, tasks, dry, &result); err != nil {
		return Result{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, whole.Pool, whole.PoolName)
	if err != nil {
		return Result{}, err
	}
	defer leave()
	if result.Items, err = svc.releaseSnapshots(ctx, pool, whole, dry); err != nil {
		return Result{}, err
	}
	writes := func(route inventory.Route) bool {
		writer, _ := whole.Tree().Writer(route)
		return writer.Share.Appliance == svc.Me && slices.ContainsFunc(tasks, func(t inventory.Task) bool { return t.Name == writer.Name })
	}
	for _, set := range seq.Filter(sets, func(set copySet) bool { return writes(set[0].Route()) }) {
		item, err := svc.deleteOwnCopy(ctx, set, dry)
		if err != nil {
			return Result{}, err
		}
		result.Items = append(result.Items, item)
	}
	for _, c := range whole.Tree().Copies() {
		switch {
		case !writes(c.Route()):
		case c.ID.Holder != svc.Me:
			result.noteElsewhere(c.ID.Holder)
			result.remote = append(result.remote, c)
		case c.Offline && c.Share == whole.Subvolume:
			away := problem.Errorf(problem.CodePoolAbsent, "it cannot be reached; forget the share again when it is back.")
			result.Items = append(result.Items, Item{Kind: Copy, Name: whole.Name, Pool: c.PoolName, Kept: away})
		}
	}
	for i := range result.Items {
		result.Items[i].LastCopy = !elsewhere.IsPresent(whole)
	}
	markLeftOut(whole.Tree(), elsewhere, result.Items)
	return result, nil
}

// checkForgettable fails for a part, and for a share whose failover is open.
func checkForgettable(s *sharetree.Share) error {
	if s.Parent != nil && len(s.Root().Tasks) > 0 {
		refusal := problem.Usage("%s is a part of %s, whose snapshots need it.", s.Name, s.Root().Name)
		if !slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return t.Phase.Runs() }) {
			return refusal.Fact("no task copies it, so it has only the snapshots that were taken before")
		}
		return refusal.Fact("exclude it from its policy instead, and let its snapshots expire").Hint(hint.PolicyList)
	}
	isMoving := func(part *sharetree.Share) bool {
		return shares.MayBeFrozen(part.Role) || part.Role == shares.Superseded
	}
	if slices.ContainsFunc(s.WithParts(), isMoving) && !s.IsArchived() {
		return problem.Errorf(problem.CodeShareInUse, "%s takes part in a failover.", s.Name).
			Hint(hint.Status).Hint(hint.Tidy.Intro("once it has ended"))
	}
	return nil
}

// stop excludes a share from the policies, archives its tasks, and prepares them for the loss of their snapshots.
func (svc *Service) stop(ctx context.Context, whole *sharetree.Share, tasks []inventory.Task, dry bool, result *Result) (err error) {
	if !whole.IsGone() { // a later share of that name should be copied
		if result.Policies, err = svc.Policies.Exclude(ctx, placement.Share{Name: whole.Name, PoolName: whole.PoolName}, dry); err != nil {
			return err
		}
	}
	for _, t := range seq.Filter(tasks, func(t inventory.Task) bool { return t.Phase != task.Archived }) {
		if _, err := svc.Tasks.Archive(ctx, t.Name, dry); err != nil {
			return err
		}
		result.Tasks = append(result.Tasks, t.Name)
	}
	if dry {
		return nil
	}
	isRunning := func(t inventory.Task) bool {
		_, isLive := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
		return isLive
	}
	const pollInterval = 100 * time.Millisecond
	for slices.ContainsFunc(tasks, isRunning) {
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	for _, t := range tasks {
		if err := svc.Tasks.ForgetBase(t.Name); err != nil {
			return err
		}
	}
	return nil
}

// deleteOwnCopy is like deleteCopy. A dry run assumes that the tasks which write the copy have been archived.
func (svc *Service) deleteOwnCopy(ctx context.Context, set copySet, dry bool) (Item, error) {
	if !dry {
		return svc.deleteCopy(ctx, set, false)
	}
	item := itemOf(set)
	item.Kept = svc.Recovery.CheckUnprotected(ctx, set)
	if item.Kept != nil && !isRefusal(item.Kept) {
		return Item{}, item.Kept
	}
	return item, nil
}
