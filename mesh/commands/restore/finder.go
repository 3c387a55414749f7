package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// Finder knows the copies that one command can restore from. It lists the snapshots of a replica when
// they are first needed, and implements nesting.Library.
type Finder struct {
	me      certs.ID
	tasks   []state.Task    // those that name histories and hold own
	Own     []catalog.Entry // source snapshots in the destination pool, oldest first
	Shelves []*Shelf
	Gaps    map[certs.ID][]model.Gap // of the lists of replicas

	nameOfPeer func(certs.ID) string

	Reported func() *inventory.Inventory
	list     func(*Shelf) model.Listing[places.Snapshot]
	askLate  func() bool // see AwaitLate; may be nil

	// IsOnHolder means that the other places of the share are not searched.
	IsOnHolder     bool
	hasAskedRelays bool
	// unreadable holds the source snapshots in which this command found damage, by local UUID.
	unreadable map[btrfs.UUID]bool
	saved      map[btrfs.UUID]bool // see SkipSavedStates; by local UUID

	sizes     map[btrfs.UUID]int64 // by origin
	measuring time.Duration        // spent on the sizes of snapshots that need no transfer
}

// NewFinder returns a Finder that knows no copies yet. It lists snapshots under ctx.
func (svc *Service) NewFinder(ctx context.Context) *Finder {
	return &Finder{
		me: svc.Me, Gaps: map[certs.ID][]model.Gap{}, unreadable: map[btrfs.UUID]bool{}, Reported: sync.OnceValue(svc.Inventory.Current),
		nameOfPeer: svc.Peers.NameOf, sizes: map[btrfs.UUID]int64{},
		list: func(s *Shelf) model.Listing[places.Snapshot] { return s.Holder.Snapshots(ctx, s.Replica) },
	}
}

// ReadOwn lists the source snapshots of the destination pool.
func (svc *Service) ReadOwn(ctx context.Context, f *Finder, pool *pools.Pool) error {
	own, err := svc.Catalog.In(pool).SourceSnapshots(ctx)
	if err != nil {
		return fmt.Errorf("list the snapshots in pool %s: %w", pool.Name, err)
	}
	f.Own = own
	return nil
}

// ownSnapshots returns the source snapshots of a subvolume and those that the given tasks hold.
func (f *Finder) ownSnapshots(share btrfs.UUID, tasks []state.Task) []model.Snapshot {
	var own []model.Snapshot
	for _, e := range f.Own {
		if e.Share != share && !slices.ContainsFunc(tasks, func(t state.Task) bool { return holds(t, e) }) {
			continue
		}
		if f.saved[e.Local] {
			continue
		}
		if f.unreadable[e.Local] && e.IsUnmodified() {
			e.Condition = model.Damaged
		}
		own = append(own, e.Snapshot)
	}
	return own
}

// HistoryOf merges the snapshots of a subvolume with those that the given tasks have taken, oldest first.
func (f *Finder) HistoryOf(share btrfs.UUID, tasks []state.Task) []model.Snapshot {
	shares := map[btrfs.UUID]bool{share: true}
	own := f.ownSnapshots(share, tasks)
	for _, s := range own {
		shares[s.Share] = true
	}
	var histories [][]model.Snapshot
	var others []*Shelf
	for _, s := range f.Shelves {
		if !slices.ContainsFunc(tasks, s.isHistoryOf) {
			others = append(others, s)
			continue
		}
		records := f.Records(s)
		for _, record := range records {
			shares[record.Share] = true
		}
		histories = append(histories, records)
	}
	for _, s := range others {
		isRelated := slices.ContainsFunc(slices.Collect(maps.Keys(shares)), s.HasShare)
		if isRelated {
			histories = append(histories, slices.DeleteFunc(f.Records(s), func(r model.Snapshot) bool { return !shares[r.Share] }))
		}
	}
	live := share
	if len(tasks) > 0 {
		live = tasks[0].ShareUUID
	}
	return model.MergeFor(live, append(splitOwn(own), histories...)...)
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

// HistoryIn merges the snapshots of a share in some of its replicas.
func (f *Finder) HistoryIn(shelves []*Shelf) []model.Snapshot {
	var histories [][]model.Snapshot
	for _, s := range shelves {
		isEarlierShare := func(snap model.Snapshot) bool { return snap.Lineage != s.Lineage && snap.Share != s.Copy.Share }
		histories = append(histories, slices.DeleteFunc(f.Records(s), isEarlierShare))
	}
	return model.Merge(histories...)
}

// OwnByLocal returns the source snapshot with a local UUID.
func (f *Finder) OwnByLocal(local btrfs.UUID) (catalog.Entry, bool) {
	i := slices.IndexFunc(f.Own, func(e catalog.Entry) bool { return e.Local == local })
	if i < 0 {
		return catalog.Entry{}, false
	}
	return f.Own[i], true
}

// HasOwn reports whether the pool has a source snapshot of a share with the given name.
func (f *Finder) HasOwn(share btrfs.UUID, name string) bool {
	return slices.ContainsFunc(f.Own, func(e catalog.Entry) bool { return e.Share == share && e.Name == name })
}

// TakenOf returns the intact local snapshots that were taken of a subvolume, oldest first.
func (f *Finder) TakenOf(share btrfs.UUID) []model.Snapshot {
	var taken []model.Snapshot
	for _, e := range f.Own {
		if e.Share == share && e.Origin == e.Local && e.IsIntact() && !e.Provenance.Unfinished {
			taken = append(taken, e.Snapshot)
		}
	}
	return taken
}

// DescendsFrom reports whether a snapshot continues the history of a subvolume.
func DescendsFrom(s model.Snapshot, subvolume btrfs.UUID) bool {
	isFork := func(fork model.Fork) bool { return fork.Share == subvolume }
	return s.Lineage == subvolume || slices.ContainsFunc(s.Provenance.Forks, isFork)
}
