package recovery

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// finder knows the copies that one command can restore from. It lists the snapshots of a replica when
// they are first needed, and implements nesting.Library.
type finder struct {
	me      certs.ID
	tasks   []state.Task    // those that name histories and hold own
	own     []catalog.Entry // source snapshots in the destination pool, oldest first
	shelves []*shelf
	gaps    map[certs.ID][]model.Gap // of the lists of replicas

	nameOfPeer func(certs.ID) string

	reported func() *inventory.Inventory
	list     func(*shelf) model.Listing[places.Snapshot]
	askLate  func() bool // see awaitLate; may be nil

	// isOnHolder means that the other places of the share are not searched.
	isOnHolder     bool
	hasAskedRelays bool
	// wanted is a snapshot name to ask for where snapshots cannot be listed.
	wanted string
	// unreadable holds the source snapshots in which this command found damage, by local UUID.
	unreadable map[btrfs.UUID]bool

	sizes     map[btrfs.UUID]int64 // by origin
	measuring time.Duration        // spent on the sizes of snapshots that need no transfer
}

func (svc *Service) newFinder(ctx context.Context) *finder {
	return &finder{
		me: svc.Me, gaps: map[certs.ID][]model.Gap{}, unreadable: map[btrfs.UUID]bool{}, reported: sync.OnceValue(svc.Inventory.Current),
		nameOfPeer: svc.Peers.NameOf, sizes: map[btrfs.UUID]int64{},
		list: func(s *shelf) model.Listing[places.Snapshot] { return s.holder.Snapshots(ctx, s.Replica) },
	}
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

// ownSnapshots returns the source snapshots of a subvolume and those that the given tasks hold.
func (f *finder) ownSnapshots(share btrfs.UUID, tasks []state.Task) []model.Snapshot {
	var own []model.Snapshot
	for _, e := range f.own {
		if e.Share != share && !slices.ContainsFunc(tasks, func(t state.Task) bool { return holds(t, e) }) {
			continue
		}
		if f.unreadable[e.Local] && e.IsUnmodified() {
			e.Condition = model.Damaged
		}
		own = append(own, e.Snapshot)
	}
	return own
}

// history merges the snapshots of a subvolume with those that the given tasks have taken, oldest first.
func (f *finder) history(share btrfs.UUID, tasks []state.Task) []model.Snapshot {
	shares := map[btrfs.UUID]bool{share: true}
	own := f.ownSnapshots(share, tasks)
	for _, s := range own {
		shares[s.Share] = true
	}
	var histories [][]model.Snapshot
	var others []*shelf
	for _, s := range f.shelves {
		if !slices.ContainsFunc(tasks, s.isHistoryOf) {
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
