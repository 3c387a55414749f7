package web

import (
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
)

// sortSilences separates the places that deserve a warning from the disks that are away as planned. It drops the places
// that await their first copy, because they have nothing to show.
func sortSilences(family []subject, all []problem.Silence) (unexpected, away []problem.Silence) {
	for _, one := range all {
		copies := copiesIn(family, one)
		isExpected := func(c control.Copy) bool { return c.Health.State != copystate.Away }
		isTroubled := func(c control.Copy) bool { return c.Health.State.IsProblem() }
		switch {
		case one.Incomplete:
			unexpected = append(unexpected, one)
		case len(copies) > 0 && !slices.ContainsFunc(copies, isExpected):
			away = append(away, one)
		case awaitsFirstCopy(family, one) && !slices.ContainsFunc(copies, isTroubled):
		default:
			unexpected = append(unexpected, one)
		}
	}
	return unexpected, away
}

// covers reports whether a silence is about a pool, or about its whole appliance.
func covers(one problem.Silence, appliance, pool string) bool {
	return one.Appliance == appliance && (one.Pool == "" || one.Pool == pool)
}

// copiesIn returns the reported copies of some subjects in a silent place.
func copiesIn(family []subject, place problem.Silence) (copies []control.Copy) {
	for _, of := range family {
		if of.Protection == nil {
			continue
		}
		for _, c := range of.Protection.Copies {
			if covers(place, c.Appliance, c.Pool) {
				copies = append(copies, c)
			}
		}
	}
	return copies
}

// awaitsFirstCopy reports whether a task has yet to bring one of some subjects to a silent place.
func awaitsFirstCopy(family []subject, place problem.Silence) bool {
	isFirst := func(t control.Task) bool { return covers(place, t.Target, t.TargetPool) && t.Base == "" }
	return slices.ContainsFunc(family, func(of subject) bool { return slices.ContainsFunc(of.currentTasks(), isFirst) })
}
