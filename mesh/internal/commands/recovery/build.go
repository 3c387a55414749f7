package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/pools"
)

// builder creates a share with its nested subvolumes. It assembles the tree out of sight and publishes it
// in one step, so an interrupted command leaves nothing and can simply be repeated.
type builder struct {
	*Service
	finder  *finder
	pool    *pools.Pool
	as      string
	subject string // names the original in errors
	accept  Tolerance

	// choose selects the snapshots. It is called again when a chosen one turns out to be damaged.
	choose func() (choice, error)
	// changed is a modified snapshot in the pool that the owner asked for, or nil.
	changed *receive.Received
	// keepAncestry makes a salvaged subvolume a snapshot of the damaged one, even if other copies have more.
	keepAncestry bool
	isLive       bool // the result takes the place of its original, and is no copy beside it

	// These may be nil.
	fetched       func(context.Context, model.Snapshot, receive.Received) error // while the received copy exists
	beforePublish func(context.Context, []placed) error
	progress      func(part string, bytes func() int64)
}

// placed is one subvolume of a built share.
type placed struct {
	path     string // "." for the share itself
	snapshot model.Snapshot
	copy     storedCopy
	madeFrom btrfs.UUID // zero if its files were copied
	uuid     btrfs.UUID
}

// built is the result of a builder.
type built struct {
	choice
	placed   []placed // outer ones first
	notices  []Notice
	skipped  browse.Skipped
	unplaced []string // parts that were left out without the owner's consent
}

// errChooseAgain means that the conditions of the snapshots have changed.
var errChooseAgain = errors.New("a chosen snapshot is damaged")

// plan returns the snapshots that build would start with, or the error that it would return at once.
func (b *builder) plan(ctx context.Context) (choice, error) {
	if err := makeShare(ctx, b.pool, b.as, func() error { return checkParent(b.pool, b.as) }); err != nil {
		return choice{}, err
	}
	return b.chooseChecked(ctx)
}

func (b *builder) chooseChecked(ctx context.Context) (choice, error) {
	c, err := b.choose()
	if ctx.Err() != nil {
		return choice{}, context.Cause(ctx)
	}
	if err != nil {
		return choice{}, err
	}
	return c, b.finder.check(c, b.subject, b.accept)
}

// checkParent spares the transfer for a share whose parent directory is missing. Other faults show later.
func checkParent(pool *pools.Pool, as string) error {
	if _, err := os.Lstat(pool.Path); err != nil {
		return nil //nolint:nilerr // the pool has no path to look at
	}
	if _, err := os.Lstat(path.Join(pool.Path, path.Dir(as))); errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (b *builder) build(ctx context.Context) (built, error) {
	for {
		c, err := b.plan(ctx)
		if err != nil {
			return built{}, err
		}
		result, err := b.attempt(ctx, c)
		if !errors.Is(err, errChooseAgain) {
			return result, err
		}
	}
}

func (b *builder) attempt(ctx context.Context, c choice) (_ built, err error) {
	assembly, err := b.pool.Assemble()
	if err != nil {
		return built{}, fmt.Errorf("prepare the restore: %w", err)
	}
	defer func() { err = errors.Join(err, assembly.Close()) }()
	a := &assembling{builder: b, assembly: assembly, built: built{choice: c}}
	if err := a.addRoot(ctx); err != nil {
		return built{}, err
	}
	for _, p := range c.parts {
		if err := a.addPart(ctx, p); err != nil {
			return built{}, err
		}
	}
	if err := a.noteRestorations(); err != nil {
		return built{}, err
	}
	if b.beforePublish != nil {
		if err := b.beforePublish(ctx, a.placed); err != nil {
			return built{}, err
		}
	}
	if err := makeShare(ctx, b.pool, b.as, func() error { return assembly.Publish(ctx, b.as) }); err != nil {
		return built{}, err
	}
	a.notices = append(c.notices(a.placed, a.leftEmpty), a.notices...)
	return a.built, nil
}

// notices returns the shortfalls of a choice, of whose tentative parts only those in placed and leftEmpty count.
// Before anything is placed, all that were found count.
func (c choice) notices(subvolumes []placed, leftEmpty []string) []Notice {
	notices := slices.Clone(c.otherTips["."])
	if c.passed != "" {
		notices = append(notices, Notice{Kind: PassedOver, Snapshot: c.passed})
	}
	if before := c.massChanges["."]; before != "" {
		notices = append(notices, Notice{Kind: AfterMassChange, Snapshot: before})
	}
	for _, p := range c.parts {
		isPlanned := len(subvolumes) == 0 && p.State == nesting.Found
		wasPlaced := slices.ContainsFunc(subvolumes, func(one placed) bool { return one.path == p.Path })
		if p.Tentative && !isPlanned && !wasPlaced && !slices.Contains(leftEmpty, p.Path) {
			continue
		}
		notices = append(notices, c.otherTips[p.Path]...)
		if p.State == nesting.Missing || (p.Elsewhere && p.State == nesting.Excluded) {
			notices = append(notices, Notice{Kind: PartLeftEmpty, Part: p.Path})
		}
		if p.State == nesting.Found && !p.Exact {
			notices = append(notices, Notice{Kind: PartOfOtherTime, Part: p.Path, Snapshot: p.Snapshot.Name})
		}
		if before := c.massChanges[p.Path]; before != "" {
			notices = append(notices, Notice{Kind: AfterMassChange, Part: p.Path, Snapshot: before})
		}
		if p.Passed != "" {
			notices = append(notices, Notice{Kind: PassedOver, Part: p.Path, Snapshot: p.Passed})
		}
	}
	return notices
}

// assembling is one attempt of a builder.
type assembling struct {
	*builder
	built
	assembly  receive.Assembly
	leftEmpty []string
}

func (a *assembling) addRoot(ctx context.Context) error {
	if a.changed == nil {
		return a.add(ctx, a.root, ".")
	}
	defer a.Catalog.InUse.Acquire(a.changed.UUID)()
	a.notices = append(a.notices, Notice{Kind: Modified, Problem: a.changed.Problem})
	return a.snapshot(ctx, storedCopy{Snapshot: a.root}, *a.changed, ".")
}

func (a *assembling) addPart(ctx context.Context, p nesting.Part) error {
	if p.Tentative {
		existed, err := a.assembly.IsPlaceholder(p.Path)
		if err != nil {
			return fmt.Errorf("inspect %s: %w", p.Path, err)
		}
		if !existed {
			return nil
		}
	}
	switch {
	case p.State == nesting.Found:
		return a.addFound(ctx, p)
	case a.finder.lacks(p, a.accept):
		return withGaps(fail.PartsMissing(a.subject, a.root.Name, []string{p.Path}), a.finder.allGaps())
	case !p.HasExactPath(): // its stub has become an ordinary directory
		return nil
	case p.State == nesting.Excluded:
		_, err := a.assembly.AddEmpty(p.Path)
		return ignoreNoPlace(err)
	default:
		// A directory, unlike a subvolume, can be replaced by a later restore of the part.
		a.leftEmpty = append(a.leftEmpty, p.Path)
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
	if isFree {
		return a.add(ctx, p.Snapshot, p.Path)
	}
	a.notices = append(a.notices, Notice{Kind: PartNotPlaced, Part: p.Path})
	if !a.accept.Missing {
		a.unplaced = append(a.unplaced, p.Path)
	}
	return nil
}

// add creates one subvolume from the cheapest intact copy of a snapshot.
func (a *assembling) add(ctx context.Context, s model.Snapshot, at string) error {
	var failure error
	foundDamage := false
	for _, c := range a.finder.sourcesOf(a.Inventory.Current(), s) {
		count := len(a.placed)
		err := a.addCopy(ctx, c, at)
		switch {
		case err == nil, ctx.Err() != nil, len(a.placed) > count:
			return err
		case errors.Is(err, places.ErrUnreadable):
			a.finder.noteUnreadable(c)
			foundDamage = true
		case failure == nil:
			failure = err
		}
	}
	switch {
	case failure != nil: // an intact copy exists, so a salvage would lose files needlessly
		return failure
	case a.accept.Damage:
		return a.salvage(ctx, s, at)
	case foundDamage:
		return errChooseAgain
	default:
		return cmp.Or(a.finder.checkIntact(s, path.Join(a.subject, at)), error(fail.NoSnapshotsFound(path.Join(a.subject, at))))
	}
}

func (a *assembling) addCopy(ctx context.Context, c storedCopy, at string) error {
	if !c.isAtHand() {
		return a.fetch(ctx, c, at)
	}
	subvolume, release, err := a.open(ctx, c)
	if err != nil {
		return err
	}
	defer release()
	// A source snapshot shares its extents with the share, so damage to one usually affects both, and no
	// verification has marked it. A replica is read only on request, because its restore is immediate.
	if c.shelf == nil || a.accept.Damage {
		if err := a.checkReadable(ctx, c, at); err != nil {
			return err
		}
	}
	return a.snapshot(ctx, c, subvolume, at)
}

// open returns the subvolume of a copy in the pool, and protects it from deletion until release is called.
func (a *assembling) open(ctx context.Context, c storedCopy) (subvolume receive.Received, release func(), err error) {
	if c.shelf != nil {
		snapshots := c.shelf.stored.Snapshots
		i := slices.IndexFunc(snapshots, func(s receive.Received) bool { return s.UUID == c.Local })
		if i < 0 {
			return receive.Received{}, nil, fmt.Errorf("snapshot %s changed during the restore; repeat the command", c.Name)
		}
		return snapshots[i], a.Catalog.InUse.Acquire(c.Local), nil
	}
	snap := c.source.Source
	release, err = a.Catalog.HoldForReading(ctx, a.pool, snap)
	if err != nil {
		return receive.Received{}, nil, fmt.Errorf("hold snapshot %s: %w", snap.Name, err)
	}
	return receive.Received{ID: snap.ID, UUID: snap.UUID, Dir: snap.Name}, release, nil
}

// checkReadable reads a copy in the pool. It returns places.ErrUnreadable if that is modified or damaged.
func (a *assembling) checkReadable(ctx context.Context, c storedCopy, at string) error {
	if c.shelf == nil {
		unmodified, err := a.pool.IsAsTaken(ctx, c.source.Source)
		if err != nil {
			return fmt.Errorf("check local snapshot %s: %w", c.Name, err)
		}
		if !unmodified {
			a.finder.noteModified(c)
			return a.reportDamage(c)
		}
	}
	err := readAll(ctx, a.pool, c.Local, func(bytes func() int64) { a.report(at, bytes) })
	if errors.Is(err, syscall.EIO) {
		return a.reportDamage(c)
	}
	if err != nil {
		return fmt.Errorf("check local snapshot %s: %w", c.Name, err)
	}
	return nil
}

// readAll reads every file of a local snapshot. The error wraps syscall.EIO if one is damaged.
func readAll(ctx context.Context, pool *pools.Pool, snapshot btrfs.UUID, progress func(bytes func() int64)) error {
	root, err := pool.OpenUUID(snapshot)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	tree := digest.New(root, 0)
	progress(tree.Read)
	for dir, err := range tree.Directories(ctx, ".") {
		if err != nil {
			return err
		}
		if dir.Damaged {
			return syscall.EIO
		}
	}
	return nil
}

func (a *assembling) reportDamage(c storedCopy) error {
	if tasks := c.source.Source.Tasks; len(tasks) > 0 {
		event.SnapshotDamaged(tasks[0], c.Name).Publish(a.Log)
	}
	return places.ErrUnreadable
}

func (b *builder) report(at string, bytes func() int64) {
	if b.progress != nil {
		b.progress(at, bytes)
	}
}

func (b *builder) orderFor(c storedCopy, at string) places.Order {
	order := places.Order{
		Replica: c.shelf.Replica, Name: c.Name, Origin: c.Origin, Into: b.pool,
		Progress: func(bytes func() int64) { b.report(at, bytes) },
	}
	if c.assumed {
		order.Origin = btrfs.UUID{}
	}
	return order
}

func (a *assembling) fetch(ctx context.Context, c storedCopy, at string) error {
	return a.Holders.OfCopy(c.shelf.Copy).Fetch(ctx, a.orderFor(c, at), func(got receive.Received) error {
		if a.fetched != nil {
			if err := a.fetched(ctx, c.Snapshot, got); err != nil {
				return err
			}
		}
		return a.snapshot(ctx, c, got, at)
	})
}

// snapshot creates a subvolume of the share from one in the pool.
func (a *assembling) snapshot(ctx context.Context, c storedCopy, from receive.Received, at string) error {
	uuid, err := a.assembly.Add(ctx, from, at)
	if err != nil {
		return err
	}
	a.placed = append(a.placed, placed{path: at, snapshot: c.Snapshot, copy: c, madeFrom: from.UUID, uuid: uuid})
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
			Forks: model.ForksOfRestore(one.snapshot, declined), Promoted: a.isLive,
		}
		if err := a.Catalog.In(a.pool).NoteRestore(one.uuid, restoration); err != nil {
			return err
		}
	}
	return nil
}

// makeShare calls do to create a share if its name is free. It converts errors about the name
// to user errors.
func makeShare(ctx context.Context, pool *pools.Pool, as string, do func() error) error {
	_, err := pool.Share(ctx, as)
	entries, _ := os.ReadDir(path.Join(pool.Path, as)) // an empty directory may be replaced
	isDirectory := errors.Is(err, btrfs.ErrNotSubvolume)
	switch {
	case err == nil, isDirectory && len(entries) > 0:
		err = fs.ErrExist
	case isDirectory, errors.Is(err, fs.ErrNotExist):
		err = do()
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return shareExists(ctx, pool, as)
	case errors.Is(err, fs.ErrInvalid):
		return control.Usage("%q cannot be a share.", as)
	case errors.Is(err, fs.ErrNotExist):
		return control.Usage("the parent directory of share %q does not exist in pool %s.", as, pool.Name)
	}
	return err
}
