package recovery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/holder"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// finder knows the copies that one command can restore from. It lists the snapshots of a replica when
// they are first needed, and implements nesting.Library.
type finder struct {
	me      certs.ID
	tasks   []state.Task    // those that name histories and hold own
	own     []catalog.Entry // source snapshots in the destination pool, oldest first
	shelves []*shelf
	gaps    map[certs.ID][]model.Gap // of the lists of replicas

	list func(holder.Replica) model.Listing[holder.Snapshot]
	// wanted is a snapshot name to ask for where snapshots cannot be listed.
	wanted string
	// unreadable holds the source snapshots in which this command found damage, by local UUID.
	unreadable map[btrfs.UUID]bool
}

// shelf is one replica.
type shelf struct {
	holder.Replica
	stored *inventory.Replica // nil unless it is in the destination pool

	loaded    bool
	snapshots []holder.Snapshot // oldest first
	gaps      []model.Gap
	// unreadable holds the snapshots in which this command found damage, by origin.
	unreadable map[btrfs.UUID]bool
}

// storedCopy is a snapshot in one place.
type storedCopy struct {
	model.Snapshot
	shelf      *shelf        // nil for a source snapshot
	source     catalog.Entry // zero for a replica
	unreadable bool          // reading it, or another snapshot of its replica, has failed
	assumed    bool          // its holder cannot list snapshots
}

func (c storedCopy) isIntact() bool { return c.IsIntact() && !c.unreadable }

// isAtHand reports whether c is in the destination pool.
func (c storedCopy) isAtHand() bool { return c.shelf == nil || c.shelf.stored != nil }

func (svc *Service) newFinder(ctx context.Context) *finder {
	return &finder{
		me: svc.Me, gaps: map[certs.ID][]model.Gap{}, unreadable: map[btrfs.UUID]bool{},
		list: func(r holder.Replica) model.Listing[holder.Snapshot] {
			return svc.Holders.Of(r.Copy.ID.Holder).Snapshots(ctx, r)
		},
	}
}

// ask adds the replicas that some appliances let this one read.
func (svc *Service) ask(ctx context.Context, f *finder, appliances []certs.ID) {
	listings := make([]model.Listing[holder.Replica], len(appliances))
	var asking sync.WaitGroup
	for i, id := range appliances {
		asking.Go(func() { listings[i] = svc.Holders.Of(id).Replicas(ctx) })
	}
	asking.Wait()
	for i, listing := range listings {
		f.gaps[appliances[i]] = listing.Gaps
		for _, r := range listing.Items {
			f.add(r)
		}
	}
}

func (f *finder) add(r holder.Replica) *shelf {
	s := &shelf{Replica: r, unreadable: map[btrfs.UUID]bool{}}
	f.shelves = append(f.shelves, s)
	return s
}

// readOwn lists the source snapshots of the destination pool.
func (svc *Service) readOwn(ctx context.Context, f *finder, pool *pools.Pool) error {
	own, err := svc.Catalog.In(pool).SourceSnapshots(ctx)
	if err != nil {
		return fmt.Errorf("list the snapshots in pool %s: %w", pool.Name, err)
	}
	f.own = own
	return nil
}

// load returns the snapshots of a replica.
func (f *finder) load(s *shelf) []holder.Snapshot {
	if s.loaded {
		return s.snapshots
	}
	s.loaded = true
	listing := f.list(s.Replica)
	s.snapshots = listing.Items
	s.gaps = listing.Gaps
	if s.Unlisted && slices.ContainsFunc(f.tasks, s.isWrittenBy) {
		s.snapshots = f.assume(s)
		s.gaps = nil
	}
	return s.snapshots
}

// assume returns the snapshots that a holder which cannot list them should have: the last that it
// acknowledged, and the one that was asked for by name.
func (f *finder) assume(s *shelf) []holder.Snapshot {
	t := f.tasks[slices.IndexFunc(f.tasks, s.isWrittenBy)]
	var assumed []holder.Snapshot
	for _, name := range slices.Compact([]string{f.wanted, t.LastCommitted}) {
		taken, err := time.Parse("20060102T150405Z", name) // accepts milliseconds too
		if err != nil {
			continue
		}
		record := model.Snapshot{Origin: t.Base, Share: cmp.Or(s.Copy.Share, t.ShareUUID), Name: name, Taken: taken, Condition: model.Intact}
		if name != t.LastCommitted {
			record.Origin = f.originOf(t, name)
		}
		if s.Copy.State == inventory.Damaged {
			record.Condition = model.Suspect
		}
		assumed = append(assumed, holder.Snapshot{Snapshot: record})
	}
	return assumed
}

// originOf returns the origin of a task's snapshot, or a stand-in if no local copy tells it.
func (f *finder) originOf(t state.Task, name string) btrfs.UUID {
	for _, e := range f.own {
		if e.Name == name && e.Source.HeldBy(t.Name) {
			return e.Origin
		}
	}
	sum := sha256.Sum256([]byte(t.Name + "/" + name))
	return btrfs.UUID(sum[:len(btrfs.UUID{})])
}

func (s *shelf) isWrittenBy(t state.Task) bool {
	id := s.Copy.ID
	samePool := t.TargetPool == s.Copy.PoolName || (!id.Pool.IsZero() && t.TargetDisk == id.Pool)
	return !t.LocalOnly && t.Target == id.Holder && samePool && t.Replica() == string(id.Key)
}

// records returns the snapshots of a replica with the damage that this command has found.
func (f *finder) records(s *shelf) []model.Snapshot {
	var records []model.Snapshot
	for _, snap := range f.load(s) {
		record := snap.Snapshot
		if s.hasUnreadable(record) && record.IsIntact() {
			record.Condition = model.Suspect
		}
		records = append(records, record)
	}
	return records
}

// hasUnreadable reports whether a snapshot is likely to share damage that this command has found. Trying
// each snapshot of a remote replica in turn would take a transfer each.
func (s *shelf) hasUnreadable(snap model.Snapshot) bool {
	return s.unreadable[snap.Origin] || (s.stored == nil && len(s.unreadable) > 0)
}

// history merges the snapshots of a subvolume with those that the given tasks have taken, oldest first.
func (f *finder) history(share btrfs.UUID, tasks []state.Task) []model.Snapshot {
	shares := map[btrfs.UUID]bool{share: true}
	var own []model.Snapshot
	for _, e := range f.own {
		if e.Share != share && !slices.ContainsFunc(tasks, func(t state.Task) bool { return holds(t, e) }) {
			continue
		}
		if f.unreadable[e.Local] && e.IsUnmodified() {
			e.Condition = model.Damaged
		}
		own = append(own, e.Snapshot)
		shares[e.Share] = true
	}
	var histories [][]model.Snapshot
	var others []*shelf
	for _, s := range f.shelves {
		if !slices.ContainsFunc(tasks, s.isWrittenBy) {
			others = append(others, s)
			continue
		}
		records := f.records(s)
		for _, record := range records {
			shares[record.Share] = true
		}
		histories = append(histories, records)
	}
	for _, s := range others {
		isRelated := slices.ContainsFunc(slices.Collect(maps.Keys(shares)), s.HasShare)
		if isRelated {
			histories = append(histories, slices.DeleteFunc(f.records(s), func(r model.Snapshot) bool { return !shares[r.Share] }))
		}
	}
	return model.Merge(append(splitOwn(own), histories...)...)
}

// splitOwn separates the source snapshots that a restore fetched from those that were taken here. The
// former were stored in no particular order.
func splitOwn(own []model.Snapshot) [][]model.Snapshot {
	histories := [][]model.Snapshot{nil}
	for _, s := range own {
		if s.Origin == s.Local {
			histories[0] = append(histories[0], s)
		} else {
			histories = append(histories, []model.Snapshot{s})
		}
	}
	return histories
}

func holds(t state.Task, e catalog.Entry) bool {
	return e.Source.HeldBy(t.Name) || catalog.InBacklog(e.Source, t.Name)
}

// copiesOf returns the copies of a snapshot that an earlier history has listed, cheapest first.
func (f *finder) copiesOf(origin btrfs.UUID) []storedCopy {
	var copies []storedCopy
	for _, e := range f.own {
		if e.Origin == origin {
			copies = append(copies, storedCopy{Snapshot: e.Snapshot, source: e, unreadable: f.unreadable[e.Local]})
		}
	}
	for _, s := range f.shelves {
		for _, snap := range slices.Backward(s.snapshots) { // a repaired copy follows its original
			if snap.Origin == origin && snap.IsUnmodified() {
				copies = append(copies, storedCopy{Snapshot: snap.Snapshot, shelf: s, unreadable: s.hasUnreadable(snap.Snapshot), assumed: s.Unlisted})
				break
			}
		}
	}
	slices.SortStableFunc(copies, func(a, b storedCopy) int { return cmp.Compare(f.distance(a), f.distance(b)) })
	return slices.DeleteFunc(copies, func(c storedCopy) bool { return !c.IsUnmodified() })
}

// intactCopiesOf returns the intact copies of a snapshot, followed by those of other snapshots with the
// same content.
func (f *finder) intactCopiesOf(s model.Snapshot) []storedCopy {
	origins := []btrfs.UUID{s.Origin}
	consider := func(other model.Snapshot) {
		// Without a recorded provenance, the sequence is only a guess.
		isRecorded := s.Provenance.Version > 0 && other.Provenance.Version > 0 && s.Provenance.Sequence != 0
		isEqual := isRecorded && other.Share == s.Share && other.Provenance.Sequence == s.Provenance.Sequence
		if isEqual && !slices.Contains(origins, other.Origin) {
			origins = append(origins, other.Origin)
		}
	}
	for _, e := range f.own {
		consider(e.Snapshot)
	}
	for _, at := range f.shelves {
		for _, other := range at.snapshots {
			consider(other.Snapshot)
		}
	}
	var intact []storedCopy
	for _, origin := range origins {
		intact = append(intact, seq.Filter(f.copiesOf(origin), storedCopy.isIntact)...)
	}
	return intact
}

func (f *finder) distance(c storedCopy) int {
	switch {
	case c.isAtHand():
		return 0
	case c.shelf.Copy.ID.Holder == f.me:
		return 1
	case !c.shelf.IsRelayed():
		return 2
	default:
		return 3
	}
}

// noteUnreadable records that reading a copy has failed.
func (f *finder) noteUnreadable(c storedCopy) {
	if c.shelf == nil {
		f.unreadable[c.Local] = true
	} else {
		c.shelf.unreadable[c.Origin] = true
	}
}

// tasksOf returns the tasks whose history has a snapshot.
func (f *finder) tasksOf(s model.Snapshot) []state.Task {
	bound := map[btrfs.UUID]bool{s.Share: true}
	for _, c := range f.copiesOf(s.Origin) {
		for _, t := range f.tasks {
			if (c.shelf == nil && holds(t, c.source)) || (c.shelf != nil && c.shelf.isWrittenBy(t)) {
				bound[t.ShareUUID] = true
			}
		}
	}
	return f.tasksWhere(func(t state.Task) bool { return bound[t.ShareUUID] })
}

func (f *finder) tasksWhere(match func(state.Task) bool) []state.Task {
	return slices.DeleteFunc(slices.Clone(f.tasks), func(t state.Task) bool { return !match(t) })
}

// History implements nesting.Library.
func (f *finder) History(outer model.Snapshot, part model.Part) []model.Snapshot {
	name := path.Join(f.nameOf(outer), part.Path)
	return f.history(part.Share, f.tasksWhere(func(t state.Task) bool { return t.ShareUUID == part.Share || t.Share == name }))
}

// nameOf returns the present name of the share that a snapshot belongs to.
func (f *finder) nameOf(s model.Snapshot) string {
	if tasks := f.tasksOf(s); len(tasks) > 0 {
		return tasks[0].Share
	}
	for _, c := range f.copiesOf(s.Origin) {
		if c.shelf != nil {
			return c.shelf.ShareName()
		}
	}
	return ""
}

// Members implements nesting.Library.
func (f *finder) Members(outer model.Snapshot) []nesting.Member {
	name := f.nameOf(outer)
	var members []nesting.Member
	for _, t := range f.tasks {
		rel, isInside := inside(name, t.Share)
		if !isInside {
			continue
		}
		siblings := f.tasksWhere(func(other state.Task) bool { return other.ShareUUID == t.ShareUUID })
		history := func() []model.Snapshot { return f.history(t.ShareUUID, siblings) }
		members = append(members, nesting.Member{Path: rel, Current: t.Phase != task.Archived, History: history})
	}
	for _, s := range f.shelves {
		if slices.ContainsFunc(f.tasks, s.isWrittenBy) {
			continue
		}
		rel, isInside := inside(name, s.ShareName())
		if then, known := f.pathInSet(outer, s); known {
			rel = then
			isInside = true
		}
		if isInside {
			history := func() []model.Snapshot { return model.Merge(f.records(s), f.history(s.Copy.Share, nil)) }
			members = append(members, nesting.Member{Path: rel, Current: s.Task.Phase != task.Archived, History: history})
		}
	}
	return members
}

// pathInSet returns the place that the share of a replica had in a snapshot of the same set and time.
func (f *finder) pathInSet(outer model.Snapshot, s *shelf) (string, bool) {
	for _, c := range f.copiesOf(outer.Origin) {
		if c.shelf == nil || s.Set.IsZero() || s.Set != c.shelf.Set {
			continue
		}
		around := c.shelf.snapshots[slices.IndexFunc(c.shelf.snapshots, func(o holder.Snapshot) bool { return o.Origin == outer.Origin })]
		for _, snap := range f.load(s) {
			if rel, isInside := inside(around.SetPath, snap.SetPath); isInside && snap.Taken.Equal(outer.Taken) {
				return rel, true
			}
		}
	}
	return "", false
}

// inside returns the path of the share name within the share outer.
func inside(outer, name string) (string, bool) {
	rel, isInside := strings.CutPrefix(name, outer+"/")
	return rel, isInside && outer != "" && filepath.IsLocal(rel) && path.Clean(rel) == rel
}

// allGaps returns the gaps of everything that has been listed.
func (f *finder) allGaps() []model.Gap {
	var gaps []model.Gap
	for _, listed := range f.gaps {
		gaps = append(gaps, listed...)
	}
	for _, s := range f.shelves {
		gaps = append(gaps, s.gaps...)
	}
	return sortGaps(gaps)
}

func sortGaps(gaps []model.Gap) []model.Gap {
	slices.SortFunc(gaps, func(a, b model.Gap) int {
		return cmp.Or(cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Reason, b.Reason))
	})
	return slices.Compact(gaps)
}

// gapsAt returns the gaps that may hide snapshots in one pool of an appliance.
func (f *finder) gapsAt(appliance certs.ID, pool string) []model.Gap {
	gaps := slices.DeleteFunc(slices.Clone(f.gaps[appliance]), func(g model.Gap) bool { return g.Pool != "" && g.Pool != pool })
	for _, s := range f.shelves {
		if s.Copy.ID.Holder == appliance && s.Copy.PoolName == pool {
			gaps = append(gaps, s.gaps...)
		}
	}
	return gaps
}

// noteModified records that a source snapshot has changed since it was taken.
func (f *finder) noteModified(c storedCopy) {
	for i, e := range f.own {
		if e.Local == c.Local {
			f.own[i].Condition = model.Modified
		}
	}
}
