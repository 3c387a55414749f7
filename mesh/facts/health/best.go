package health

import (
	"cmp"
	"slices"

	"btrmesh/mesh/facts/inventory"
)

// BestCopy returns the newest intact copy, or else any copy, or else the zero Copy.
func (p Protection) BestCopy() (best Copy) {
	for _, c := range p.Copies {
		if best.State != inventory.Intact || (c.State == inventory.Intact && c.Age < best.Age) {
			best = c
		}
	}
	return best
}

// MainTask returns the task that hints should name: the one to the appliance that took over from a diverged share,
// the one that writes the best copy, or else the first.
func (p Protection) MainTask() inventory.Task {
	if len(p.Tasks) == 0 {
		return inventory.Task{}
	}
	if i := slices.IndexFunc(p.Tasks, func(t inventory.Task) bool { return t.Drift == inventory.Diverged }); i >= 0 {
		return p.Tasks[i]
	}
	route := p.BestCopy().Route()
	return p.Tasks[max(0, slices.IndexFunc(p.Tasks, func(t inventory.Task) bool { return t.Route() == route }))]
}

// DisplacedBy returns the name of the share that has taken the place of a Displaced one.
func (p Protection) DisplacedBy() (name string) {
	for _, t := range p.Tasks {
		name = cmp.Or(name, t.DisplacedBy)
	}
	return name
}

// OfflineCopy returns the best of the copies that cannot be confirmed. A disk that is away as planned is not the problem.
func (p Protection) OfflineCopy() Copy {
	unplanned := slices.DeleteFunc(slices.Clone(p.Copies), func(c Copy) bool { return !c.Offline || c.excused })
	if len(unplanned) > 0 {
		p.Copies = unplanned
	}
	return p.BestCopy()
}
