package restore

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
)

// Plan describes a restore of any kind, before or after it runs.
type Plan struct {
	Parts []PlannedPart // each share before its parts
	Space []Space
	Gaps  []model.Gap // places that have copies of these shares and were not searched
}

// PartAction says what a restore does with a subvolume.
type PartAction string

// The actions, as the API names them.
const (
	Create  PartAction = "create"
	Revert  PartAction = "in_place"
	Keep    PartAction = "keep"    // the live subvolume stays as it is
	Empty   PartAction = "empty"   // it was excluded
	Missing PartAction = "missing" // no copy was found
)

// PlannedPart is a share or a subvolume inside it.
type PlannedPart struct {
	Name, Pool string
	Action     PartAction
	Gap        nesting.Gap
	Snapshot   string
	Taken      time.Time
	From       string // APPLIANCE:POOL
	Bytes      int64  // zero if unknown

	Alarm     bool // the snapshot follows a mass change
	Damage    bool // it or a newer one is damaged
	NewerWork bool // another snapshot has, or may have, work that it lacks
}

// Space compares the data that a restore brings into a pool with its free space, in bytes.
type Space struct {
	Pool       string
	Need, Free int64
}

// Fits reports whether the pool has room. If not, it may still take the data by compressing it.
func (s Space) Fits() bool { return s.Need <= s.Free }

// Add includes the plan of another share.
func (p *Plan) Add(other Plan) {
	p.Parts = append(p.Parts, other.Parts...)
	p.Gaps = SortGaps(slices.Concat(p.Gaps, other.Gaps))
	for _, space := range other.Space {
		if i := slices.IndexFunc(p.Space, func(s Space) bool { return s.Pool == space.Pool }); i >= 0 {
			p.Space[i].Need += space.Need
		} else {
			p.Space = append(p.Space, space)
		}
	}
}

// Planned is a choice with all that the owner should know about it.
type Planned struct {
	Choice
	Checks  []model.Check // when each subvolume into which files can have moved was last known to be current
	Plan    Plan
	Notices []finding.Notice
}

// Prepare chooses and describes the snapshots of o. If they fall short in a way that the owner has not accepted, the
// description accompanies the error.
func (o *Order) Prepare(ctx context.Context) (Planned, error) {
	c, err := o.Choose(ctx)
	if err != nil {
		return Planned{}, err
	}
	p, err := o.Describe(ctx, c, nil)
	if err != nil {
		return Planned{}, err
	}
	return p, o.Finder.Check(c, o.Subject, o.Accept)
}

// Describe returns the plan of a choice. used has the copies that a finished restore has read, by path.
func (o *Order) Describe(ctx context.Context, c Choice, used map[string]StoredCopy) (Planned, error) {
	room, err := o.Pool.Space()
	if err != nil {
		return Planned{}, fmt.Errorf("read the free space of pool %s: %w", o.Pool.Name, err)
	}
	space := Space{Pool: o.Pool.Name, Free: int64(room.Free - min(pools.Reserve(room), room.Free))}
	p := Planned{Choice: c}
	for _, part := range c.Subvolumes() {
		row := PlannedPart{Name: path.Join(o.As, part.Path), Pool: o.Pool.Name, Action: Empty, Gap: part.Gap()}
		switch {
		case part.State == nesting.Found:
			from, isUsed := used[part.Path]
			if !isUsed {
				from = o.Finder.bestCopyOf(part.Snapshot)
			}
			notices := o.findings(c, part, from)
			row = o.describeFound(ctx, row, part, from, notices)
			p.Notices = append(p.Notices, notices...)
			p.Plan.Gaps = append(p.Plan.Gaps, o.unsearched(part.Snapshot)...)
			if !from.IsAtHand() {
				space.Need += row.Bytes
			}
		case part.Tentative:
			continue
		case part.State == nesting.Missing:
			row.Action = Missing
			fallthrough
		default:
			p.Notices = append(p.Notices, o.findingsOfEmpty(c, part)...)
		}
		p.Plan.Parts = append(p.Plan.Parts, row)
	}
	p.Checks = o.Finder.checksOf(c)
	p.Plan.Space = []Space{space}
	p.Plan.Gaps = SortGaps(p.Plan.Gaps)
	return p, nil
}

func (o *Order) describeFound(ctx context.Context, row PlannedPart, part nesting.Part, from StoredCopy, notices []finding.Notice) PlannedPart {
	part.Snapshot.Provenance.Ignored = from.Provenance.Ignored // each copy of a snapshot has its own filter
	row.Action = Create
	row.Gap = part.Gap()
	row.Snapshot = part.Snapshot.Name
	row.Taken = part.Snapshot.Taken
	row.From = o.placeOfCopy(from)
	switch {
	case o.Purpose != ForRollback || !operation.IsQuickPreview(ctx):
		row.Bytes = o.sizeOf(ctx, from)
	case from.Shelf != nil:
		row.Bytes = from.Shelf.Bytes
	}
	row.Alarm = slices.ContainsFunc(notices, finding.Is[finding.AfterMassChange])
	row.Damage = slices.ContainsFunc(notices, finding.Is[finding.PassedOver]) || !from.isIntact()
	row.NewerWork = slices.ContainsFunc(notices, finding.Is[finding.WorkElsewhere])
	return row
}

// PlaceOf returns the place of a copy as APPLIANCE:POOL.
func (svc *Service) PlaceOf(c inventory.Copy) string {
	return svc.Peers.NameOf(c.ID.Holder) + ":" + c.PoolName
}

func (x Fetcher) placeOfCopy(c StoredCopy) string {
	if c.Shelf == nil {
		return x.Name() + ":" + x.Pool.Name
	}
	return x.PlaceOf(c.Shelf.Copy)
}

// maxLocalMeasuring limits the time that one command spends on the sizes of snapshots that need no space.
const maxLocalMeasuring = time.Second

// sizeOf returns the bytes in the files of a snapshot. If they cannot be counted quickly, it returns the estimate that
// the replica has recorded, or zero.
func (x Fetcher) sizeOf(ctx context.Context, c StoredCopy) int64 {
	f := x.Finder
	if size, isKnown := f.sizes[c.Origin]; isKnown {
		return size
	}
	var size int64
	var err error
	if c.IsAtHand() {
		started := time.Now()
		size, err = places.Measure(ctx, x.Pool, c.Local, maxLocalMeasuring-f.measuring)
		f.measuring += time.Since(started)
	} else {
		size, err = c.Shelf.Holder.Size(ctx, c.Shelf.Replica, c.Origin)
	}
	if err != nil && c.Shelf != nil {
		x.Log.Debug("snapshot not measured", "snapshot", c.Name, "err", err)
		size = c.Shelf.Bytes
	}
	f.sizes[c.Origin] = size
	return size
}
