package loss

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
)

// Survey answers whether a state exists anywhere else. Only the places that were read for the survey count, whatever has
// become of the tasks that wrote them. Any other place is unknown, and unknown never permits a deletion.
type Survey struct {
	inv    *inventory.Inventory
	asked  time.Time
	doomed []inventory.ReplicaID
}

// Elsewhere returns the survey for which the members were asked at the given time. Older reports are no evidence.
func Elsewhere(inv *inventory.Inventory, asked time.Time) Survey {
	return Survey{inv: inv, asked: asked}
}

// Without returns s without the copies that are about to be deleted, which cannot stand in for each other.
func (s Survey) Without(doomed ...inventory.ReplicaID) Survey {
	s.doomed = slices.Concat(s.doomed, doomed)
	return s
}

// wasRead reports whether the holder of c has read it for s.
func (s Survey) wasRead(c inventory.Copy) bool { return !c.Offline && !c.ObservedAt.Before(s.asked) }

// counts reports whether c is known to be intact, and stays.
func (s Survey) counts(c inventory.Copy) bool {
	return c.State == inventory.Intact && s.wasRead(c) && !slices.Contains(s.doomed, c.ID)
}

// sees reports whether the appliance of t has found the subvolume of t for s.
func (s Survey) sees(t inventory.Task) bool {
	exists := t.Drift == "" || t.Drift == inventory.Displaced || t.Drift == inventory.Diverged
	if t.Phase == task.Archived {
		exists = t.ShareExists
	}
	source, _ := s.inv.Member(t.Share.Appliance)
	return exists && !source.At.Before(s.asked)
}

// Has reports whether a subvolume exists, was promoted, or has an intact copy that accepts takes.
func (s Survey) Has(subvolume btrfs.UUID, accepts func(inventory.Copy) bool) bool {
	isEvidence := func(c inventory.Copy) bool {
		isPromoted := c.State == inventory.Promoted && s.wasRead(c) // its share outlives the replica
		return isPromoted || (s.counts(c) && accepts(c))
	}
	isOriginal := func(t inventory.Task) bool {
		return t.Kind == lifecycle.Replicate && t.Share.Subvolume == subvolume && s.sees(t)
	}
	return slices.ContainsFunc(s.inv.CopiesOf(subvolume), isEvidence) || slices.ContainsFunc(s.inv.Tasks(), isOriginal)
}

// Outlives reports whether a subvolume, or the newest state of it that the doomed copies have, survives their deletion.
func (s Survey) Outlives(subvolume btrfs.UUID, doomed []inventory.Copy) bool {
	return s.Has(subvolume, func(c inventory.Copy) bool {
		return !slices.ContainsFunc(doomed, func(d inventory.Copy) bool {
			mayLackWork := d.Share == subvolume && !s.inv.Covers(c, s.inv.Position(d))
			return d.ID == c.ID || mayLackWork
		})
	})
}

// IsPresent reports whether a share, and each part of it that has a copy, is known to exist on its appliance.
func (s Survey) IsPresent(whole *sharetree.Share) bool {
	return !slices.ContainsFunc(whole.WithParts(), func(part *sharetree.Share) bool {
		hasBackup := part == whole || len(part.Copies()) > 0
		isSeen := !part.IsGone() && slices.ContainsFunc(part.Tasks, s.sees)
		return hasBackup && !isSeen
	})
}

// successors returns the positions of the copies of other subvolumes that have the work of a state.
func (s Survey) successors(state model.Position) (found []model.Position) {
	for _, c := range s.inv.Copies() {
		if c.Share != state.Subvolume && s.counts(c) && continues(s.inv.Position(c), state) {
			found = append(found, s.inv.Position(c))
		}
	}
	return found
}

// continues reports whether next, which is of another subvolume, has the work of state.
func continues(next, state model.Position) bool {
	if !leavesWholly(next, state.Subvolume) {
		// A failback that changes no file keeps the sequence at which the stand-in began. Each state then descends from the
		// other, which means that they are equal, but leaves them without an order.
		state.Forks = nil
	}
	return model.Compare(next, state).Covers()
}

// leavesWholly reports whether the history of p gives up all states of a subvolume, without naming the last one that it has.
func leavesWholly(p model.Position, subvolume btrfs.UUID) bool {
	return slices.ContainsFunc(p.Forks, func(f model.Fork) bool { return f.Share == subvolume && f.IsByHand() })
}
