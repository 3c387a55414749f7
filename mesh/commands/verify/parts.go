package verify

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
)

// part is a nested subvolume that a restore of a replica would return.
type part struct {
	nesting.Part
	replica inventory.ReplicaID // that has its snapshot; zero if it is missing
}

// partsOf returns the parts of the newest snapshot of r, each before those inside it. Damaged snapshots are
// not passed over, because they are what a verification looks for.
func (svc *Service) partsOf(ctx context.Context, r inventory.Replica) ([]part, error) {
	all, err := svc.Inventory.List(ctx) // the parts in an unread pool are reported as missing
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	return partsAmong(all.Items, r, svc.Inventory.Current()), nil
}

// partsAmong is like partsOf with a list of the local replicas.
func partsAmong(all []inventory.Replica, r inventory.Replica, inv *inventory.Inventory) []part {
	siblings := seq.Filter(all, func(other inventory.Replica) bool { return other.ID.Source == r.ID.Source })
	library := replicaLibrary{siblings: siblings, pool: r.ID.Pool, inv: inv}
	var parts []part
	for _, p := range nesting.Resolve(r.NewestEntry().Snapshot, library, nesting.Options{Newest: true, AcceptDamage: true}).Parts {
		switch {
		case p.State == nesting.Found:
			parts = append(parts, part{Part: p, replica: library.holderOf(p.Snapshot).ID})
		case p.State == nesting.Missing && !p.Tentative:
			parts = append(parts, part{Part: p})
		}
	}
	return parts
}

// replicaLibrary implements nesting.Library for the local replicas of one source.
type replicaLibrary struct {
	siblings []inventory.Replica
	pool     btrfs.UUID // of the outer replica
	inv      *inventory.Inventory
}

// having returns the replicas with a snapshot that matches. Other pools count only if that of the outer
// replica has none.
func (l replicaLibrary) having(match func(model.Snapshot) bool) []inventory.Replica {
	found := seq.Filter(l.siblings, func(r inventory.Replica) bool { return slices.ContainsFunc(r.History(), match) })
	if beside := seq.Filter(found, func(r inventory.Replica) bool { return r.ID.Pool == l.pool }); len(beside) > 0 {
		return beside
	}
	return found
}

// holderOf returns a replica that has s, or the zero value.
func (l replicaLibrary) holderOf(s model.Snapshot) inventory.Replica {
	holders := l.having(func(other model.Snapshot) bool { return other.Origin == s.Origin })
	if len(holders) == 0 {
		return inventory.Replica{}
	}
	return holders[0]
}

// History implements nesting.Library.
func (l replicaLibrary) History(_ model.Snapshot, part model.Part) []model.Snapshot {
	var histories [][]model.Snapshot
	for _, r := range l.having(func(s model.Snapshot) bool { return s.Share == part.Share }) {
		histories = append(histories, r.History())
	}
	return model.Merge(histories...)
}

// Members implements nesting.Library.
func (l replicaLibrary) Members(outer model.Snapshot) []nesting.Member {
	around := l.holderOf(outer)
	var members []nesting.Member
	beside := seq.Filter(l.siblings, func(r inventory.Replica) bool { return r.ID.Pool == around.ID.Pool })
	for path, r := range sharetree.OfReplicas(beside).At(around.Share).ByPath() {
		writer, _ := l.inv.Writer(r.Route())
		members = append(members, nesting.Member{Path: path, Current: writer.Phase != task.Archived, History: r.History})
	}
	return members
}
