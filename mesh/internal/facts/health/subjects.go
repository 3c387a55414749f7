package health

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/shares"
)

// subjectKey identifies a share. Names serve only where a legacy report has no UUID.
type subjectKey struct {
	id         inventory.ShareID
	pool, name string
}

// subjectSet collects shares in the order in which they are found.
type subjectSet struct {
	list  []Protection
	index map[subjectKey]int
}

// add returns the entry of a share. The pointer is valid until the next call.
func (s *subjectSet) add(id inventory.ShareID, pool, name string) *Protection {
	key := subjectKey{id: id}
	if id.Subvolume.IsZero() {
		key.pool, key.name = pool, name
	}
	i, ok := s.index[key]
	if !ok {
		i = len(s.list)
		s.index[key] = i
		s.list = append(s.list, Protection{Share: id, PoolName: pool, Name: name})
	}
	return &s.list[i]
}

// subjects lists the shares to assess: those with a running task or a policy, those made by
// a promotion, and those known only from a replica that no task accounts for.
func subjects(inv *inventory.Inventory) []Protection {
	set := subjectSet{index: map[subjectKey]int{}}
	hasTask, hasRunningTask := map[btrfs.UUID]bool{}, map[btrfs.UUID]bool{}
	tasks := seq.Filter(inv.Tasks(), func(t inventory.Task) bool { return t.Kind == lifecycle.Replicate })
	for _, t := range tasks {
		hasTask[t.Share.Subvolume] = true
		if t.Phase.Runs() {
			hasRunningTask[t.Share.Subvolume] = true
		}
	}
	for _, t := range tasks {
		needsAttention := t.Drift == inventory.Diverged || t.Drift == inventory.Reverting
		if t.Phase.Runs() || (needsAttention && (!hasRunningTask[t.Share.Subvolume] || shares.HasMoved(t.Role))) {
			p := set.add(t.Share, t.PoolName, t.ShareName)
			p.Tasks = append(p.Tasks, t)
		}
	}

	for _, g := range inv.Goals() {
		set.add(g.Share, g.PoolName, g.Name).Goal = g
	}
	for _, c := range inv.Copies() {
		_, hasWriter := inv.Writer(c.Route())
		if hasWriter && c.State != inventory.Promoted {
			continue
		}
		promotions := seq.Filter(inv.CopiesOf(c.Share), func(other inventory.Copy) bool {
			return other.State == inventory.Promoted && other.ID != c.ID
		})
		switch {
		case c.State == inventory.Promoted:
			id, known := promotedShare(tasks, c)
			if hasRunningTask[id.Subvolume] || (!known && !isExcludedPart(inv, c)) {
				p := set.add(id, c.PoolName, c.Promotion.Name)
				p.PromotedFrom, p.Rivals = &c, promotions
			}
		case c.Archived: // it was not assessed before its source was replaced either
		case !hasTask[c.Share] && len(promotions) == 0 && !c.ID.Source.IsZero():
			set.add(inventory.ShareID{Appliance: c.ID.Source, Subvolume: c.Share}, "", string(c.ID.Key))
		}
	}
	return withoutReplaced(inv, set.list)
}

// withoutReplaced drops the shares for which another in the list stands in, so that no share counts twice. One that may be
// in use, or has work of its own, stays.
func withoutReplaced(inv *inventory.Inventory, list []Protection) []Protection {
	replaced := map[btrfs.UUID]bool{}
	for _, p := range list {
		if p.PromotedFrom != nil {
			replaced[p.PromotedFrom.Share] = true
		}
	}
	return slices.DeleteFunc(list, func(p Protection) bool {
		if !replaced[p.Share.Subvolume] || p.PromotedFrom != nil || len(p.Tasks) == 0 {
			return false
		}
		source, _ := inv.Member(p.Share.Appliance)
		hasDrifted := slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Drift != "" })
		return !hasDrifted && (shares.HasMoved(p.Tasks[0].Role) || !source.Online)
	})
}

// promotedShare identifies the share that c became and reports whether it has a task, or had one that
// moved on to its successor.
func promotedShare(tasks []inventory.Task, c inventory.Copy) (inventory.ShareID, bool) {
	id := inventory.ShareID{Appliance: c.ID.Holder, Subvolume: c.Promotion.Subvolume}
	for _, t := range tasks {
		same := t.Share == id
		if id.Subvolume.IsZero() {
			same = t.Share.Appliance == id.Appliance && t.PoolName == c.PoolName && t.ShareName == c.Promotion.Name
		}
		if same {
			return t.Share, true
		}
	}
	return id, slices.ContainsFunc(tasks, func(t inventory.Task) bool {
		return t.Share.Appliance == id.Appliance && slices.Contains(t.Former, id.Subvolume)
	})
}

// isExcludedPart reports whether c was promoted to a part that the policy of the share around it leaves out.
func isExcludedPart(inv *inventory.Inventory, c inventory.Copy) bool {
	holder, _ := inv.Member(c.ID.Holder)
	return slices.ContainsFunc(holder.Tasks, func(outer inventory.Task) bool {
		isAround := outer.Pool == c.ID.Pool && nesting.Contains(outer.ShareName, c.Promotion.Name)
		return isAround && outer.Phase.Runs() && holder.LeavesOut(outer, c.Promotion.Name)
	})
}
