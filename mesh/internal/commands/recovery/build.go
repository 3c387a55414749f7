package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/files/browse"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/text/fail"
)

// placed is one subvolume of a built share.
type placed struct {
	path     string // "." for the share itself
	snapshot model.Snapshot
	copy     storedCopy
	madeFrom btrfs.UUID // zero if its files were copied
	uuid     btrfs.UUID

	clonedFrom btrfs.UUID // see model.Restoration
}

// built describes a new share.
type built struct {
	planned
	placed   []placed // outer ones first
	skipped  browse.Skipped
	unplaced []string // parts that were left out without the owner's consent
}

// errChooseAgain means that the conditions of the snapshots have changed.
var errChooseAgain = errors.New("a chosen snapshot is damaged")

// planNew is like plan for a share that does not exist yet.
func (o *order) planNew(ctx context.Context) (planned, error) {
	if err := o.underName(ctx, func() error { return checkParent(o.pool, o.As) }); err != nil {
		return planned{}, err
	}
	return o.plan(ctx)
}

// create carries out p as a new share. It assembles the tree out of sight and publishes it in one step, so an
// interrupted command leaves nothing and can simply be repeated.
func (o *order) create(ctx context.Context, p planned) (built, error) {
	return o.assemble(ctx, p, func(a *assembling) error { return a.publish(ctx) })
}

// assemble puts the tree of p together and calls finish, which may publish it. It plans again whenever a chosen
// snapshot turns out to be damaged.
func (o *order) assemble(ctx context.Context, p planned, finish func(*assembling) error) (built, error) {
	for {
		assembly, err := o.pool.Assemble()
		if err != nil {
			return built{}, fmt.Errorf("prepare the restore: %w", err)
		}
		a := &assembling{order: o, assembly: assembly, built: built{planned: planned{choice: p.choice}}}
		err = a.addAll(ctx)
		if err == nil {
			a.built.plan.Space = p.plan.Space // as it was before the transfers
			err = finish(a)
		}
		err = errors.Join(err, assembly.Close())
		if err == nil {
			return a.built, nil
		}
		if !errors.Is(err, errChooseAgain) {
			return built{}, err
		}
		if p, err = o.plan(ctx); err != nil {
			return built{}, err
		}
	}
}

// assembling is one attempt to put a share together.
type assembling struct {
	*order
	built
	assembly receive.Assembly
}

// addAll creates all subvolumes, and describes the result.
func (a *assembling) addAll(ctx context.Context) error {
	if err := a.addRoot(ctx); err != nil {
		return err
	}
	var certain []nesting.Part
	for _, p := range a.parts {
		if p.Tentative {
			existed, err := a.assembly.IsPlaceholder(p.Path)
			if err != nil {
				return fmt.Errorf("inspect %s: %w", p.Path, err)
			}
			if !existed {
				continue
			}
		}
		if err := a.addPart(ctx, p); err != nil {
			return err
		}
		p.Tentative = false
		certain = append(certain, p)
	}
	a.parts = certain
	used := map[string]storedCopy{}
	for _, one := range a.placed {
		used[one.path] = one.copy
	}
	described, err := a.describe(ctx, a.choice, used)
	described.notices = append(described.notices, a.notices...)
	a.planned = described
	return err
}

// publish gives the tree its name.
func (a *assembling) publish(ctx context.Context) error {
	if err := a.noteRestorations(); err != nil {
		return err
	}
	return a.underName(ctx, func() error { return a.assembly.Publish(ctx, a.As) })
}

func (a *assembling) addRoot(ctx context.Context) error {
	if a.modified == nil {
		return a.add(ctx, a.root, ".")
	}
	defer a.Catalog.InUse.Acquire(a.modified.UUID)()
	return a.snapshot(ctx, storedCopy{Snapshot: a.root}, *a.modified, ".")
}

func (a *assembling) addPart(ctx context.Context, p nesting.Part) error {
	switch {
	case p.State == nesting.Found:
		return a.addFound(ctx, p)
	case a.finder.lacks(p, a.Accept):
		return withGaps(fail.PartsMissing(a.subject, a.root.Name, []string{p.Path}), a.finder.allGaps())
	case !p.HasExactPath(): // its stub has become an ordinary directory
		return nil
	case p.State == nesting.Excluded:
		_, err := a.assembly.AddEmpty(p.Path)
		return ignoreNoPlace(err)
	default:
		// A directory, unlike a subvolume, can be replaced by a later restore of the part.
		return ignoreNoPlace(a.assembly.AddDir(p.Path))
	}
}

// ignoreNoPlace drops the error for an empty part that has no place in the tree. No data is lost without it.
func ignoreNoPlace(err error) error {
	if errors.Is(err, fs.ErrNotExist) || nesting.IsOccupied(err) {
		return nil
	}
	return err
}

// addFound creates a part from its snapshot. If other data is in the way, the rest of the share is still restored.
func (a *assembling) addFound(ctx context.Context, p nesting.Part) error {
	isFree, err := nesting.MakePlace(a.assembly, p.Path)
	if err != nil {
		return err
	}
	if isFree && a.purpose == forTest {
		return a.add(ctx, a.finder.stillKept(p.Snapshot), p.Path)
	}
	if isFree {
		return a.add(ctx, p.Snapshot, p.Path)
	}
	a.notices = append(a.notices, Notice{Kind: PartNotPlaced, Part: p.Path})
	if !a.Accept.Missing {
		a.unplaced = append(a.unplaced, p.Path)
	}
	return nil
}

// add creates one subvolume from the cheapest intact copy of a snapshot.
func (a *assembling) add(ctx context.Context, s model.Snapshot, at string) error {
	if at != "." {
		a.progress.step("%s", path.Join(a.subject, at))
	}
	copies := a.finder.sourcesOf(s)
	err := a.obtain(ctx, copies, inFull, func(c storedCopy, subvolume receive.Received) error { return a.addCopy(ctx, c, subvolume, at) })
	switch {
	case !errors.Is(err, errNoIntactCopy): // while an intact copy exists, a salvage would lose files needlessly
		return err
	case a.Accept.Damage:
		return a.salvage(ctx, s, at)
	case len(copies) > 0:
		return errChooseAgain
	default:
		return a.finder.errDamaged(s, path.Join(a.subject, at))
	}
}

func (a *assembling) addCopy(ctx context.Context, c storedCopy, subvolume receive.Received, at string) error {
	// A source snapshot shares its extents with the share, so damage to one usually affects both, and no
	// verification has marked it. A replica is read only on request, because its restore is immediate.
	if c.isAtHand() && (c.shelf == nil || a.Accept.Damage || a.purpose == forTest) {
		if err := a.readAll(ctx, c.Local); err != nil {
			return err
		}
	}
	if keepers := a.keepersOf(c.Snapshot); len(keepers) > 0 && !c.isAtHand() {
		if _, err := a.hold(ctx, c, subvolume, keepers...); err != nil {
			return err
		}
	}
	return a.snapshot(ctx, c, subvolume, at)
}

// snapshot creates a subvolume of the share from one in the pool.
func (a *assembling) snapshot(ctx context.Context, c storedCopy, from receive.Received, at string) error {
	name := path.Join(a.As, at)
	if a.isDiscarded {
		name = path.Join(btrfs.DirName, at)
	}
	uuid, clonedFrom, err := a.addSubvolume(ctx, a.pool, a.assembly, from, at, name)
	if err != nil {
		return err
	}
	a.placed = append(a.placed, placed{path: at, snapshot: c.Snapshot, copy: c, madeFrom: from.UUID, uuid: uuid, clonedFrom: clonedFrom})
	return nil
}

// noteRestorations records in the pool where each new subvolume branches off its history.
func (a *assembling) noteRestorations() error {
	for _, one := range a.placed {
		var declined []model.Snapshot
		if a.named {
			declined = a.finder.history(one.snapshot.Share, a.finder.tasksOf(one.snapshot))
		}
		restoration := model.Restoration{
			ID: one.snapshot.ShareID(), Of: one.snapshot.Share, Lineage: one.snapshot.Lineage,
			Forks: model.ForksOfRestore(one.snapshot, declined), Promoted: a.purpose != forCopy, ClonedFrom: one.clonedFrom,
		}
		if err := a.Catalog.In(a.pool).NoteRestore(one.uuid, restoration); err != nil {
			return err
		}
	}
	return nil
}
