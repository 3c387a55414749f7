package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/pools"
)

// A new system may have an empty share under the name of a lost one, such as a mounted home. That subvolume is
// vacant: it stays, and gets the lost share's state as in a rollback.

// awaitsContent reports whether the subvolume with the name of s is vacant, or half filled by an interrupted recovery.
func (svc *Service) awaitsContent(ctx context.Context, pool *pools.Pool, s *lostShare, named btrfs.Share) (bool, error) {
	if s.present.IsZero() {
		return isEmpty(ctx, pool, named)
	}
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return false, err
	}
	isBound := slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return (t.Recovering || t.isUsurped()) && t.ShareUUID == named.UUID })
	isOriginal := slices.ContainsFunc(s.history, func(snap model.Snapshot) bool { return snap.Share == named.UUID })
	if !isBound || isOriginal {
		return false, nil
	}
	if _, isPending := reversions.Pending(named.UUID); isPending {
		return true, nil
	}
	_, isFilled := reversions.Last(named.UUID)
	_, isRestored, err := svc.Catalog.In(pool).Restoration(named)
	if err != nil || isFilled || isRestored {
		return false, err
	}
	return isEmpty(ctx, pool, named)
}

// isEmpty reports whether a writable share has nothing but directories.
func isEmpty(ctx context.Context, pool *pools.Pool, share btrfs.Share) (bool, error) {
	root, err := pool.OpenUUID(share.UUID)
	if err != nil {
		return false, fmt.Errorf("open %s: %w", share.Name, err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	hasFile, err := containsFile(ctx, root)
	if err != nil {
		return false, fmt.Errorf("read %s: %w", share.Name, err)
	}
	return !hasFile && !share.ReadOnly, nil
}

func containsFile(ctx context.Context, dir *os.File) (bool, error) {
	entries, err := dir.ReadDir(0)
	if err := cmp.Or(err, context.Cause(ctx)); err != nil {
		return false, err
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			return true, nil
		}
		inner, err := btrfs.OpenBeneath(dir, entry.Name(), os.O_RDONLY|syscall.O_DIRECTORY)
		if err != nil {
			return false, err
		}
		found, err := containsFile(ctx, inner)
		if err := errors.Join(err, inner.Close()); err != nil || found {
			return found, err
		}
	}
	return false, nil
}

// fill carries out an order in the vacant share with its name, whose tasks must be stored.
func (o *order) fill(ctx context.Context) (built, error) {
	done, err := o.takeTurn(ctx, o.progress, false)
	if err != nil {
		return built{}, err
	}
	defer done()
	o.Accept.Damage = false // salvaged files cannot be restored in place
	chosen, err := o.plan(ctx)
	if err != nil {
		return built{}, err
	}
	p, err := o.planFilling(ctx, chosen)
	if err != nil {
		return built{}, err
	}
	s := &staging{Service: o.Service, progress: o.progress}
	defer s.close()
	if err := s.stage(ctx, p); err != nil {
		return built{}, err
	}
	var filled []placed
	for _, step := range seq.Filter(p.steps, (*revertStep).changes) {
		filled = append(filled, placed{path: step.path, snapshot: step.snapshot, madeFrom: step.to})
	}
	p.notices = append(p.notices, o.continueReplicas(ctx, filled)...)
	if err := p.checkStillVacant(ctx); err != nil {
		return built{}, err
	}
	begun, err := o.begin(ctx, p)
	if err != nil {
		return built{}, err
	}
	if err := o.finish(ctx, &begun, o.progress); err != nil {
		return built{}, err
	}
	for i, one := range filled {
		live, err := o.pool.Share(ctx, path.Join(o.As, one.path))
		if err != nil {
			return built{}, fmt.Errorf("find the recovered share: %w", err)
		}
		filled[i].uuid = live.UUID
	}
	chosen.plan = p.inPlace()
	chosen.notices = slices.Concat(p.notices, begun.notices())
	hadFiles := func(saved btrfs.Snapshot) bool {
		empty, err := isEmpty(ctx, o.pool, btrfs.Share{UUID: saved.UUID})
		return err != nil || !empty
	}
	if slices.ContainsFunc(begun.saved, hadFiles) {
		chosen.notices = append(chosen.notices, Notice{Kind: InterimPins, Names: []string{begun.saved[0].Name}, Snapshot: begun.Saved})
	}
	return built{planned: chosen, placed: filled}, nil
}

// checkStillVacant fails if clients have saved files during the transfer, because the reversion would remove them.
func (p *revertPlan) checkStillVacant(ctx context.Context) error {
	if p.replaces != nil { // it has begun, and pins what it finds
		return nil
	}
	share := p.root().live.Share
	empty, err := isEmpty(ctx, p.pool, share)
	if err != nil || empty {
		return err
	}
	return fmt.Errorf("files were saved in %s meanwhile; stop its clients and move those files away. The fetched data is kept", share.Path)
}

// isUsurped reports whether t was added for another share of the same name, before its replica was passed to this appliance.
func (t recoveredTask) isUsurped() bool {
	return !t.Recovering && t.shelf != nil && t.shelf.Copy.Inherited && shares.Lineage(t.Task) != t.shelf.Lineage
}

func (o *order) planFilling(ctx context.Context, chosen planned) (*revertPlan, error) {
	bound, err := o.boundShares(ctx, o.pool)
	if err != nil {
		return nil, err
	}
	live, exists := bound[o.As]
	if !exists {
		return nil, fail.ShareGone(o.As, o.Name())
	}
	p := &revertPlan{fetcher: o.fetcher, kind: model.RolledBack, isVacant: true}
	return p, o.planRevert(ctx, p, bound, live, chosen)
}
