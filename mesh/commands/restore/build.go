package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/mesh/core/finding"
)

// Placed is one subvolume of a built share.
type Placed struct {
	Path     string // "." for the share itself
	Snapshot model.Snapshot
	copy     StoredCopy
	MadeFrom btrfs.UUID // zero if its files were copied
	UUID     btrfs.UUID

	clonedFrom btrfs.UUID     // see model.Restoration
	completion model.Snapshot // the whole one from which it has got its ignored files, or zero
}

// WithAddedFiles returns the forks of p, given those that its snapshot alone would have.
func (p Placed) WithAddedFiles(forks model.Forks) model.Forks {
	if p.completion.Origin.IsZero() {
		return forks
	}
	return forks.Joining(p.completion)
}

// Built describes a new share.
type Built struct {
	Planned
	Placed   []Placed // outer ones first
	Skipped  browse.Skipped
	unplaced []string // parts that were left out without the owner's consent
}

// errChooseAgain means that the conditions of the snapshots have changed.
var errChooseAgain = errors.New("a chosen snapshot is damaged")

// PrepareNew is like plan for a share that does not exist yet.
func (o *Order) PrepareNew(ctx context.Context) (Planned, error) {
	if o.IsInPlannedShare {
		return o.Prepare(ctx)
	}
	err := o.underName(ctx, func() error {
		if o.MakesFolders {
			return nil
		}
		return CheckParent(o.Pool, o.As)
	})
	if err != nil {
		return Planned{}, err
	}
	return o.Prepare(ctx)
}

// create carries out p as a new share. It assembles the tree out of sight and publishes it in one step, so an
// interrupted command leaves nothing and can simply be repeated.
func (o *Order) create(ctx context.Context, p Planned) (Built, error) {
	return o.Assemble(ctx, p, func(a *Assembling) error { return a.Publish(ctx) })
}

// Assemble puts the tree of p together and calls finish, which may publish it. It plans again whenever a chosen
// snapshot turns out to be damaged.
func (o *Order) Assemble(ctx context.Context, p Planned, finish func(*Assembling) error) (Built, error) {
	for {
		assembly, err := o.Pool.Assemble()
		if err != nil {
			return Built{}, fmt.Errorf("prepare the restore: %w", err)
		}
		a := &Assembling{Order: o, assembly: assembly, Choice: p.Choice}
		err = a.addAll(ctx)
		if err == nil {
			a.Built.Plan.Space = p.Plan.Space // as it was before the transfers
			a.Notices = append(a.Notices, o.AddLacking(ctx, a.Planned, a.Placed, assembly.Open)...)
			a.Notices = append(a.Notices, o.PinAttacked(ctx, a.Choice)...)
			err = finish(a)
		}
		err = errors.Join(err, assembly.Close())
		if err == nil {
			return a.Built, nil
		}
		if !errors.Is(err, errChooseAgain) {
			return Built{}, err
		}
		if p, err = o.Prepare(ctx); err != nil {
			return Built{}, err
		}
	}
}

// Assembling is one attempt to put a share together.
type Assembling struct {
	*Order
	Built
	assembly receive.Assembly
}

// addAll creates all subvolumes, and describes the result.
func (a *Assembling) addAll(ctx context.Context) error {
	if err := a.addRoot(ctx); err != nil {
		return err
	}
	var certain []nesting.Part
	for _, p := range a.Parts {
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
	a.Parts = certain
	a.addFormerFolders(ctx)
	used := map[string]StoredCopy{}
	for _, one := range a.Placed {
		used[one.Path] = one.copy
		a.Skipped.Add(browse.SkippedGaps(one.Snapshot.Provenance.Gaps).Below(one.Path))
	}
	described, err := a.Describe(ctx, a.Choice, used)
	described.Notices = append(described.Notices, a.Notices...)
	a.Planned = described
	return err
}

// Publish gives the tree its name.
func (a *Assembling) Publish(ctx context.Context) error {
	if err := a.noteRestorations(); err != nil {
		return err
	}
	if a.MakesFolders && CheckParent(a.Pool, a.As) != nil {
		if err := btrfs.MakeFolders(a.Pool.Path, a.As, a.Root.Provenance.Folders); err != nil {
			return fmt.Errorf("create the directories above %s: %w", a.As, err)
		}
	}
	return a.underName(ctx, func() error { return a.assembly.Publish(ctx, a.As) })
}

func (a *Assembling) addRoot(ctx context.Context) error {
	if a.modified == nil {
		return a.add(ctx, a.Root, ".")
	}
	defer a.Catalog.InUse.Acquire(a.modified.UUID)()
	return a.snapshot(ctx, StoredCopy{Snapshot: a.Root}, *a.modified, ".")
}

func (a *Assembling) addPart(ctx context.Context, p nesting.Part) error {
	switch {
	case p.State == nesting.Found:
		return a.addFound(ctx, p)
	case a.Finder.lacks(p, a.Accept):
		return WithGaps(fail.PartsMissing(a.Subject, a.Root.Name, []string{p.Path}), a.Finder.AllGaps())
	case !p.HasExactPath(): // its stub has become an ordinary directory
		return nil
	case p.State == nesting.Excluded && !a.RestoresFolder(p.Path):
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
func (a *Assembling) addFound(ctx context.Context, p nesting.Part) error {
	isFree, err := nesting.MakePlace(a.assembly, p.Path)
	if err != nil {
		return err
	}
	if isFree && a.Purpose == ForTest {
		return a.add(ctx, a.Finder.stillKept(p.Snapshot), p.Path)
	}
	if isFree {
		return a.add(ctx, p.Snapshot, p.Path)
	}
	a.Notices = append(a.Notices, finding.Notice{Part: p.Path, Finding: finding.PartNotPlaced{}})
	if !a.Accept.Missing {
		a.unplaced = append(a.unplaced, p.Path)
	}
	return nil
}

// add creates one subvolume from the cheapest intact copy of a snapshot.
func (a *Assembling) add(ctx context.Context, s model.Snapshot, at string) error {
	if at != "." {
		a.Progress.Step("%s", path.Join(a.Subject, at))
	}
	copies := a.Finder.SourcesOf(s)
	err := a.Obtain(ctx, copies, InFull, func(c StoredCopy, subvolume receive.Received) error { return a.addCopy(ctx, c, subvolume, at) })
	switch {
	case !errors.Is(err, ErrNoIntactCopy): // while an intact copy exists, a salvage would lose files needlessly
		return err
	case a.Accept.Damage:
		return a.salvage(ctx, s, at)
	case len(copies) > 0:
		return errChooseAgain
	default:
		return a.Finder.DamageError(s, path.Join(a.Subject, at))
	}
}

func (a *Assembling) addCopy(ctx context.Context, c StoredCopy, subvolume receive.Received, at string) error {
	// A source snapshot shares its extents with the share, so damage to one usually affects both, and no
	// verification has marked it. A replica is read only on request, because its restore is immediate.
	if c.IsAtHand() && (c.Shelf == nil || a.Accept.Damage || a.Purpose == ForTest) {
		if err := a.ReadAll(ctx, c.Local); err != nil {
			return err
		}
	}
	if keepers := a.keepersOf(c.Snapshot); len(keepers) > 0 && !c.IsAtHand() {
		if _, err := a.Hold(ctx, c, subvolume, keepers...); err != nil {
			return err
		}
	}
	return a.snapshot(ctx, c, subvolume, at)
}

// snapshot creates a subvolume of the share from one in the pool.
func (a *Assembling) snapshot(ctx context.Context, c StoredCopy, from receive.Received, at string) error {
	name := path.Join(a.As, at)
	if a.isDiscarded {
		name = path.Join(btrfs.DirName, at)
	}
	uuid, clonedFrom, err := a.AddSubvolume(ctx, a.Pool, a.assembly, from, at, name)
	if err != nil {
		return err
	}
	a.Placed = append(a.Placed, Placed{Path: at, Snapshot: c.Snapshot, copy: c, MadeFrom: from.UUID, UUID: uuid, clonedFrom: clonedFrom})
	return nil
}

// noteRestorations records in the pool where each new subvolume branches off its history.
func (a *Assembling) noteRestorations() error {
	for _, one := range a.Placed {
		var declined []model.Snapshot
		if a.isDeliberate(one.Path) {
			declined = a.Finder.HistoryOf(one.Snapshot.Share, a.Finder.TasksOf(one.Snapshot))
		}
		restoration := model.Restoration{
			ID: one.Snapshot.ShareID(), Of: one.Snapshot.Share, Lineage: one.Snapshot.Lineage,
			Forks: one.WithAddedFiles(model.ForksOfRestore(one.Snapshot, declined)), Promoted: a.Purpose != ForCopy, ClonedFrom: one.clonedFrom,
		}
		i := slices.IndexFunc(a.Checks, func(c model.Check) bool { return c.Share == one.Snapshot.Share })
		if i >= 0 && len(a.Recovered) > 0 {
			restoration.RecoveredAt = a.Now()
			restoration.AsOf = a.Checks[i].AsOf
		}
		if err := a.Catalog.In(a.Pool).NoteRestore(one.UUID, restoration); err != nil {
			return err
		}
	}
	return nil
}
