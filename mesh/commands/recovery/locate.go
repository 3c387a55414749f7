package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

var errNameTaken = errors.New("another share has its name")

// locate chooses the pool of s and looks for the share in it. It returns the obstacle, if there is one.
func (svc *Service) locate(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	fallback := p.options.Pool
	if s.outer = p.restorerOf(s); s.outer != nil {
		s.pool = s.outer.pool
		s.as = s.nameIn(s.outer)
		return nil
	}
	if returned, found := svc.returnedCopy(s); found {
		s.pool = svc.Pools.Of(returned.ID.Pool, returned.PoolName)
		s.name = returned.Promotion.Name
		s.present = returned.Promotion.Subvolume
		return nil
	}
	candidates := seq.Filter(svc.Pools.List(), func(v pools.View) bool {
		return !slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return at.Copy.ID.Pool == v.UUID })
	})
	names := []string{s.shelves[0].Task.PoolName, fallback}
	if s.shelves[0].IsRelayed() { // its task names the pool of the relay
		slices.Reverse(names)
	}
	for _, t := range s.tasks { // a recovery that has begun stays in its pool
		names = append([]string{t.PoolName}, names...)
	}
	if len(candidates) == 1 && fallback == "" {
		names = append(names, candidates[0].Name)
	}
	indexOf := func(name string) int {
		return slices.IndexFunc(candidates, func(v pools.View) bool { return v.Name == name })
	}
	for _, name := range seq.Filter(names, func(name string) bool { return indexOf(name) >= 0 }) {
		s.pool = candidates[indexOf(name)]
		err := svc.findPresent(ctx, p, s)
		isRedirected := name != fallback && fallback != "" && p.isNamed(s) && s.present.IsZero()
		if !isRedirected {
			return err
		}
		s.vacant = false
	}
	if fallback != "" {
		return problem.Usage("pool %s holds its replica; choose another pool%s", fallback, phrase.ForTerminal(" with --pool"))
	}
	return problem.Usage("choose a pool for it%s", phrase.ForTerminal(" with --pool"))
}

// returnedCopy returns the local replica through which a failback has brought s here.
func (svc *Service) returnedCopy(s *lostShare) (inventory.Copy, bool) {
	for _, c := range svc.Inventory.ReportOf(svc.Me).Copies {
		if c.State == inventory.Promoted && c.ID.Source != svc.Me && c.ShareID == s.chosen.ShareID() {
			return c, true
		}
	}
	return inventory.Copy{}, false
}

// restorerOf returns the planned share that has s as a part, or nil.
func (p *recoveryPlan) restorerOf(s *lostShare) *lostShare {
	for _, outer := range p.shares {
		for _, part := range outer.planned.Parts {
			isOwn := s.task != nil || slices.ContainsFunc(s.history, func(snap model.Snapshot) bool { return snap.Origin == part.Snapshot.Origin })
			if part.State == nesting.Found && isOwn && path.Join(outer.name, part.Path) == s.name {
				return outer
			}
		}
	}
	return nil
}

func (svc *Service) findPresent(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	pool, leave, err := svc.lookAt(ctx, s.pool)
	if err != nil {
		return err
	}
	defer leave()
	if s.as, err = svc.recoveredName(ctx, p, s, pool); err != nil {
		return err
	}
	named, nameErr := pool.Share(ctx, s.as)
	s.elsewhere = nameErr == nil && named.Elsewhere
	if nameErr == nil && len(s.tasks) > 0 {
		id, err := svc.Catalog.In(pool).ShareID(ctx, named.UUID)
		if err != nil {
			return fmt.Errorf("identify %s: %w", s.name, err)
		}
		if id == s.chosen.ShareID() {
			s.present = named.UUID
		}
	}
	for _, t := range s.tasks {
		if _, err := pool.ShareByUUID(ctx, t.ShareUUID); err == nil {
			s.present = t.ShareUUID
		} else if nameErr == nil && shares.WasRestoredFor(t.Task, named) {
			s.present = named.UUID
		}
	}
	if nameErr == nil && len(s.tasks) > 0 && (s.present.IsZero() || s.present == named.UUID) {
		if s.vacant, err = svc.awaitsContent(ctx, pool, s, named); err != nil {
			return err
		}
	}
	switch {
	case s.vacant:
		s.present = btrfs.UUID{}
	case !s.present.IsZero():
	case !filepath.IsLocal(s.name) || errors.Is(nameErr, fs.ErrInvalid):
		return problem.Usage("its name is not valid")
	case nameErr == nil:
		return nameTaken(named)
	}
	return nil
}

func nameTaken(by btrfs.Share) error {
	return fmt.Errorf("%w; %s", errNameTaken, makeRoom(by))
}

func makeRoom(namesake btrfs.Share) string {
	if namesake.Top {
		return "move the files and plain folders of " + namesake.Path + " away, so that they are recovered in place"
	}
	return "rename or delete " + namesake.Path + ", or move its files away so that it is recovered in place"
}

// replacementOf returns the disk that a recovery offers to adopt for an unusable pool: an unused one in its place, one whose
// adoption was interrupted, or its own if an earlier installation last used it.
func (svc *Service) replacementOf(ctx context.Context, v pools.View) (pools.Place, bool) {
	if v.Usable(false) {
		return pools.Place{}, false
	}
	disk, found := svc.Pools.Instead(v)
	if !found || disk.ReadOnly || disk.Err != nil {
		return pools.Place{}, false
	}
	place := pools.Place{Name: v.Name, Path: disk.Path}
	isForeign := disk.IsForeign(svc.Me.String())
	switch {
	case disk.UUID == v.UUID:
		return place, isForeign
	case !disk.Used:
		return place, true
	case isForeign:
		return place, false
	}
	isOnlyClaimed, err := svc.isOnlyClaimed(ctx, place)
	if err != nil { // the pool remains a gap of the plan
		svc.Log.Warn("replacement disk not read", "pool", v.Name, "err", err)
	}
	return place, isOnlyClaimed
}

// isOnlyClaimed reports whether a disk has no snapshot or replica, and no task or grant refers to it. An adoption leaves
// a new disk like that if it is interrupted, because it claims the disk before it moves the tasks.
func (svc *Service) isOnlyClaimed(ctx context.Context, disk pools.Place) (bool, error) {
	pool, err := svc.Pools.Open(disk)
	if err != nil {
		return false, fmt.Errorf("open %s: %w", disk.Path, err)
	}
	defer pool.Close() //nolint:errcheck // opened for reading
	if slices.ContainsFunc(svc.Pools.Meant(), func(m pools.Meant) bool { return m.ID == pool.UUID }) {
		return false, nil
	}
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return false, fmt.Errorf("list the snapshots at %s: %w", disk.Path, err)
	}
	replicas, err := pool.Replicas.Replicas(ctx)
	if err != nil {
		return false, fmt.Errorf("list the replicas at %s: %w", disk.Path, err)
	}
	return len(snapshots) == 0 && len(replicas) == 0, nil
}

// lookAt opens a pool for reading, or the disk that would replace it.
func (svc *Service) lookAt(ctx context.Context, v pools.View) (pool *pools.Pool, leave func(), err error) {
	disk, isReplaced := svc.replacementOf(ctx, v)
	if !isReplaced {
		return svc.Pools.Look(ctx, v)
	}
	if pool, err = svc.Pools.Open(disk); err != nil {
		return nil, nil, fmt.Errorf("open %s: %w", disk.Path, err)
	}
	return pool, func() { _ = pool.Close() }, nil // it was only read
}

// poolsToAdopt returns the pools that need their replacementOf, for a planned share, a failback or a grant.
func (svc *Service) poolsToAdopt(ctx context.Context, p *recoveryPlan) []pools.View {
	return seq.Filter(svc.Pools.List(), func(v pools.View) bool {
		_, isReplaced := svc.replacementOf(ctx, v)
		receivesShare := slices.ContainsFunc(p.shares, func(s *lostShare) bool { return s.pool.Name == v.Name })
		receivesCopies := slices.ContainsFunc(p.grants, func(g state.Grant) bool { return g.PoolName == v.Name })
		return isReplaced && (receivesShare || receivesCopies || slices.Contains(p.vacated, v.UUID))
	})
}

// formerStateSuffix ends the name of a recovered share whose own name the state directory has.
const formerStateSuffix = "-recovered"

// isNewState reports whether a subvolume is the state directory, and not s itself. The owner cannot make room for s there.
func (svc *Service) isNewState(namesake btrfs.Share, s *lostShare) bool {
	isItself := slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return t.ShareUUID == namesake.UUID })
	return svc.Keys.IsStateDir(namesake.UUID) && !isItself && s.chosen.Share != namesake.UUID
}

// recoveredName returns the name that s has or gets in a pool. It does not avoid the subvolumes in that pool, so a repeated
// recovery finds its earlier work.
func (svc *Service) recoveredName(ctx context.Context, p *recoveryPlan, s *lostShare, pool *pools.Pool) (string, error) {
	if namesake, err := pool.Share(ctx, s.name); err == nil && svc.isNewState(namesake, s) {
		return s.name + formerStateSuffix, nil
	}
	if !svc.Rockstor {
		return s.name, nil
	}
	for _, t := range s.tasks {
		if present, err := pool.ShareByUUID(ctx, t.ShareUUID); err == nil {
			return present.Name, nil
		}
	}
	if _, exists, err := restore.FindSubvolume(ctx, pool, s.name); err != nil || exists {
		return s.name, err
	}
	for _, outer := range outlineOf(p.shares).At(s.name).Around() {
		if outer.pool.Name == s.pool.Name {
			return s.nameIn(outer), nil
		}
	}
	names, err := svc.Restores.Namespace(ctx, pool, s.name)
	if err != nil || names.IsZero() {
		return s.name, err
	}
	others := slices.DeleteFunc(slices.Clone(p.finder.Shelves), func(at *restore.Shelf) bool { return slices.Contains(s.shelves, at) })
	return names.Pick(s.name, func(name string) bool {
		isPlanned := slices.ContainsFunc(p.shares, func(other *lostShare) bool { return other.localName() == name })
		return !isPlanned && (name == s.name || !restore.HasShareCalled(others, name))
	}), nil
}
