package health

import (
	"maps"
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// maxNestingDepth ends the search for parts in a report whose snapshots contain each other.
const maxNestingDepth = 16

// partsOf returns the nested subvolumes that c needs to be whole: those that its snapshot lists and, if it passes
// for up to date, those that the share has gained since. If its snapshot has no such list, they
// are those that the source has now.
func partsOf(c Copy, tasks []inventory.Task) []inventory.Part {
	if len(tasks) == 0 {
		return c.Parts
	}
	if !c.ListsParts {
		return tasks[0].Parts
	}
	if c.Offline || c.Lateness != OK {
		return c.Parts
	}
	gained := seq.Filter(tasks[0].Parts, func(live inventory.Part) bool { return !slices.Contains(c.Parts, live) })
	return slices.Concat(c.Parts, gained)
}

// excusedParts returns a function that reports whether c is whole without a part, given its path in the share.
// The owner may have excluded it since the snapshot was taken. A relayed copy has the exclusions of its relay.
func excusedParts(inv *inventory.Inventory, p Protection, c inventory.Copy) func(inventory.Part) bool {
	return func(part inventory.Part) bool {
		source, _ := inv.Member(p.Share.Appliance)
		return inv.Excludes(p.Share.Appliance, part.Share) || slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool {
			feedsCopy := t.Route() == c.Route() || (t.Target == c.ID.Source && !isDirect(inv, p.Share, c))
			return feedsCopy && source.LeavesOut(t, p.Name+"/"+part.Path)
		})
	}
}

// missingParts returns the paths of those parts of c, at any depth, of which its pool has no intact copy.
func missingParts(
	inv *inventory.Inventory, isExcused func(inventory.Part) bool, c inventory.Copy, parts []inventory.Part, depth int,
) []string {
	var missing []string
	for _, part := range parts {
		if isExcused(part) {
			continue
		}
		if slices.Contains(missing, part.Path) { // a replaced subvolume and its successor have one path
			continue
		}
		held, found := inv.IntactCopyIn(c.ID.Holder, c.ID.Pool, part.Share)
		if !found || depth == 0 {
			missing = append(missing, part.Path)
			continue
		}
		inner := slices.Clone(held.Parts)
		for i := range inner {
			inner[i].Path = part.Path + "/" + inner[i].Path
		}
		missing = append(missing, missingParts(inv, isExcused, held, inner, depth-1)...)
		if len(missing) > 0 && depth < maxNestingDepth { // one is enough, and a cycle must not multiply the work
			break
		}
	}
	return missing
}

// judgeNesting marks a share without a problem as incomplete if a share inside it has one, and as away if one inside it is.
func judgeNesting(all []Protection) {
	faultless := byNode(all)
	maps.DeleteFunc(faultless, func(_ *sharetree.Share, p *Protection) bool { return p.Severity != OK })
	unsafe := seq.Filter(all, func(p Protection) bool {
		isWanted := len(p.Tasks) > 0 || p.Goal.Wanted > 0
		return isWanted && p.Status != Safe
	})
	for _, inner := range unsafe {
		for _, node := range inner.Node.Around() {
			switch outer := faultless[node]; {
			case outer == nil:
			case inner.Status != Away:
				outer.Status = Incomplete
				outer.Severity = Degraded
				outer.UnsafeNested = append(outer.UnsafeNested, inner.Name)
			case outer.Status == Safe:
				outer.Status = Away
			}
		}
	}
}
