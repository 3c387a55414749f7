package tidy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
)

// Failovers deletes the shares that are live on another appliance again, and the replicas that their stand-ins have left on this
// one. With names, it takes only those, and accepts that they may have files that exist nowhere else.
func (svc *Service) Failovers(ctx context.Context, names []string, dry bool) (Result, error) {
	return svc.accounted(ctx, dry, func(dry bool) (Result, error) { return svc.failovers(ctx, names, dry) })
}

func (svc *Service) failovers(ctx context.Context, names []string, dry bool) (Result, error) {
	done, err := svc.Reverts.TakeTurn(ctx, restore.Progress{}, dry) // a failover would reuse the shares
	if err != nil {
		return Result{}, err
	}
	defer done()
	defer svc.Inventory.Expire()
	asked := svc.Now()
	tree, err := svc.survey(ctx)
	if err != nil {
		return Result{}, err
	}
	if err := svc.checkNames(tree, names); err != nil {
		return Result{}, err
	}
	job := failoverJob{Service: svc, tree: tree, asked: asked, elsewhere: loss.Elsewhere(tree.Inventory, asked), names: names, dry: dry}
	var result Result
	for _, whole := range tree.Leftovers(svc.Me) {
		isUnplugged := !svc.Pools.Of(whole.Pool, whole.PoolName).IsOpen() && len(names) == 0
		if !job.selects(whole) || isUnplugged {
			continue
		}
		if err := job.deleteShare(ctx, whole, &result); err != nil {
			return Result{}, fmt.Errorf("delete %s: %w", whole.Name, err)
		}
	}
	if err := job.deleteCarriers(ctx, &result); err != nil {
		return Result{}, err
	}
	for member := range tree.MemberIDs() {
		if member != svc.Me && job.elsewhere.HasSpareLeftovers(tree, member) {
			result.noteElsewhere(member)
		}
	}
	return result, nil
}

func (svc *Service) checkNames(tree *sharetree.Tree, names []string) error {
	for _, name := range names {
		isOfStandIn := func(c inventory.Copy) bool {
			heir := tree.HeirOfCarrier(c)
			return c.ID.Holder == svc.Me && heir != nil && heir.IsCalled(name)
		}
		if len(sharetree.Select(tree.On(svc.Me), name)) == 0 && !slices.ContainsFunc(tree.Copies(), isOfStandIn) {
			return problem.Errorf(problem.CodeShareNotFound, "no share called %.80q has been copied from this appliance.", name).
				Hint(hint.Tidy.Switch("--dry-run"))
		}
	}
	return nil
}

// failoverJob is a call of Failovers.
type failoverJob struct {
	*Service
	tree  *sharetree.Tree
	asked time.Time // older reports are no evidence
	names []string
	dry   bool

	elsewhere loss.Survey
}

func (j failoverJob) selects(s *sharetree.Share) bool {
	return len(j.names) == 0 || slices.ContainsFunc(j.names, s.IsCalled)
}

// deleteShare deletes a leftover share with its parts and their local snapshots. Their tasks stay stopped,
// so that the next failover resumes them under their names.
func (j failoverJob) deleteShare(ctx context.Context, whole *sharetree.Share, result *Result) error {
	pool, leave, err := j.Pools.Writable(ctx, whole.Pool, whole.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	subvolumes, err := subvolumesOf(ctx, pool, whole.Subvolume)
	if err != nil {
		return err
	}
	item := Item{Kind: Share, Name: whole.Name, Pool: pool.Name}
	if len(subvolumes) == 0 {
		item.Kind = Snapshots
		if remaining, err := j.releaseSnapshots(ctx, pool, whole, true); err != nil || len(remaining) == 0 {
			return err
		}
		item.LastCopy = !j.elsewhere.ShareLivesOn(whole)
	} else if item.LastCopy, err = hasFiles(ctx, pool, j.elsewhere.Unproven(whole, subvolumes)); err != nil {
		return err
	}
	if item.Kept, err = j.objection(ctx, pool, whole, subvolumes, item.LastCopy); err != nil {
		return err
	}
	if item.Kept != nil {
		result.Items = append(result.Items, item)
		return nil
	}
	if len(subvolumes) > 0 {
		result.Items = append(result.Items, item)
		if !j.dry {
			if err := pool.DiscardShare(ctx, subvolumes); err != nil {
				return err
			}
		}
	}
	snapshots, err := j.releaseSnapshots(ctx, pool, whole, j.dry)
	if err != nil {
		return err
	}
	result.Items = append(result.Items, snapshots...)
	return nil
}

// subvolumesOf returns a subvolume and all that are inside it, outer ones first. It returns none if that is gone.
func subvolumesOf(ctx context.Context, pool *pools.Pool, root btrfs.UUID) ([]btrfs.Share, error) {
	share, err := pool.ShareByUUID(ctx, root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	all := []btrfs.Share{share}
	for i := 0; i < len(all); i++ {
		paths, err := pool.Inside(ctx, all[i])
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			inner, err := pool.Share(ctx, all[i].Name+"/"+path)
			if err != nil {
				return nil, err
			}
			all = append(all, inner)
		}
	}
	return all, nil
}

// hasFiles reports whether one of some subvolumes has anything but directories.
func hasFiles(ctx context.Context, pool *pools.Pool, subvolumes []btrfs.Share) (bool, error) {
	for _, subvolume := range subvolumes {
		if found, err := shares.HasFiles(ctx, pool, subvolume); err != nil || found {
			return found, err
		}
	}
	return false, nil
}

// objection returns the reason to keep a leftover share, or nil.
func (j failoverJob) objection(
	ctx context.Context, pool *pools.Pool, whole *sharetree.Share, subvolumes []btrfs.Share, isLastCopy bool,
) (reason, err error) {
	twin := whole.LiveTwin()
	home := j.Peers.NameOf(twin.Appliance)
	if report, _ := j.tree.Member(twin.Appliance); report.At.Before(j.asked) {
		return problem.Errorf(problem.CodePeerUnreachable, "%s, where it is live, does not answer.", home), nil
	}
	if isLastCopy && len(j.names) == 0 {
		anyway := hint.Tidy.For(whole.Operand()).Intro("to delete it anyway")
		if len(subvolumes) > 0 && !subvolumes[0].ReadOnly { // no sync can prove that clients have stayed away
			return problem.Errorf(problem.CodeSnapshotProtected, "it is writable, so it may have files that exist nowhere else.").Hint(anyway), nil
		}
		return problem.Errorf(problem.CodeSnapshotProtected, "it may have files that exist nowhere else.").
			Hint(hint.Sync.On(home).Intro("if you have just failed back,")).Hint(anyway), nil
	}
	if len(subvolumes) == 0 {
		return nil, nil
	}
	if reason, err := checkUnmounted(pool, subvolumes); reason != nil || err != nil {
		return reason, err
	}
	for _, subvolume := range subvolumes {
		part := j.tree.Find(inventory.ShareID{Appliance: j.Me, Subvolume: subvolume.UUID})
		if part != nil && slices.ContainsFunc(part.Tasks, func(t inventory.Task) bool { return t.Phase.Runs() }) {
			return problem.Errorf(problem.CodeShareInUse, "%s inside it is still copied from here.", part.Name), nil
		}
		if subvolume.ReadOnly {
			continue
		}
		err := pool.CheckIdle(ctx, subvolume)
		if busy, isBusy := errors.AsType[*btrfs.InUseError](err); isBusy {
			return revert.ExplainInUse(subvolume.Name, busy), nil
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// checkUnmounted returns a reason if a mount would show an empty share after the deletion.
func checkUnmounted(pool *pools.Pool, subvolumes []btrfs.Share) (reason, err error) {
	mounted, err := pool.MountedSubvolumes()
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(subvolumes, func(s btrfs.Share) bool { return mounted[s.ID] }) {
		return nil, nil
	}
	points, err := inventory.MountsOf(subvolumes[0].Path)
	if err != nil {
		return nil, err
	}
	e := problem.Errorf(problem.CodeShareInUse, "it is mounted.")
	if len(points) > 0 {
		e = e.Hint(hint.Shell("sudo umount", points...))
	}
	return e, nil
}

// deleteCarriers deletes the replicas of the stand-ins whose shares have gone home.
func (j failoverJob) deleteCarriers(ctx context.Context, result *Result) error {
	replicas, err := j.Inventory.ListInPools(ctx)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	for _, set := range groupReplicas(j.tree, replicas.Items) {
		c, _ := j.tree.Copy(set[0].Route())
		heir := j.tree.HeirOfCarrier(c)
		if heir == nil || !j.selects(heir) {
			continue
		}
		item, err := j.deleteCopy(ctx, set, true)
		if err != nil {
			return err
		}
		if item.LastCopy, err = j.hasUnprovenFiles(ctx, set); err != nil {
			return err
		}
		switch {
		case item.Kept != nil:
		case item.LastCopy && len(j.names) == 0:
			sync := hint.Sync.Intro("if you have just failed back")
			if heir.Appliance != j.Me {
				sync = hint.Sync.On(j.Peers.NameOf(heir.Appliance)).Intro("if you have just failed back,")
			}
			item.Kept = problem.Errorf(problem.CodeSnapshotProtected, "it may have files that no other copy has.").
				Hint(sync).
				Hint(hint.Tidy.For(heir.Operand()).Intro("to delete it anyway"))
		case !j.dry:
			deleted, err := j.deleteCopy(ctx, set, false)
			if err != nil {
				return err
			}
			item.Kept = deleted.Kept
		}
		result.Items = append(result.Items, item)
	}
	return nil
}

// hasUnprovenFiles reports whether a replica in the set that is not proven to live on has files in its newest snapshot.
func (j failoverJob) hasUnprovenFiles(ctx context.Context, set copySet) (bool, error) {
	pool, leave, err := j.Pools.Look(ctx, set[0].Pool)
	if err != nil {
		return false, err
	}
	defer leave()
	var unproven []btrfs.Share
	for _, r := range set {
		if c, _ := j.tree.Copy(r.Route()); !j.elsewhere.ReplicaLivesOn(c) {
			unproven = append(unproven, btrfs.Share{UUID: r.Newest().UUID, Name: r.Address})
		}
	}
	return hasFiles(ctx, pool, unproven)
}
