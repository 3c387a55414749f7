package sharetree

import (
	"slices"
	"strings"

	"btrmesh/internal/seq"
	"btrmesh/state"
	"btrmesh/state/task"
)

// TasksInside returns those of all that send a part of the share of t to the same place, under no policy.
func TasksInside(t state.Task, all []state.Task) []state.Task {
	return seq.Filter(all, func(other state.Task) bool { return other.Policy == "" && isInside(other, t) })
}

// TasksAround returns those of all that send a share around that of part to the same place, and bring the tasks of their parts.
func TasksAround(part state.Task, all []state.Task) []state.Task {
	return seq.Filter(all, func(other state.Task) bool { return other.Scope != task.Alone && isInside(part, other) })
}

// PathIn returns the path of a subvolume in the share outer, and whether it lies there.
func PathIn(outer, name string) (string, bool) { return strings.CutPrefix(name, outer+"/") }

// PathOf returns the path of the share of part in that of outer.
func PathOf(part, outer state.Task) string { return strings.TrimPrefix(part.Share, outer.Share+"/") }

// PartsFollowing returns the tasks that follow t, including archived ones. A task that the owner has changed leads those inside it.
func PartsFollowing(t state.Task, all []state.Task) []state.Task {
	if t.Scope == task.Alone {
		return nil
	}
	inside := TasksInside(t, all)
	leaders := seq.Filter(inside, func(other state.Task) bool { return other.Scope != task.AsPart })
	return seq.Filter(inside, func(part state.Task) bool {
		leads := func(leader state.Task) bool {
			return isInside(part, leader) && (leader.Phase != task.Archived || part.Phase == task.Archived)
		}
		isLeftOut := part.Phase == task.Archived && t.Exclusions.Covers(PathOf(part, t), part.ShareUUID)
		return part.Scope == task.AsPart && !isLeftOut && !slices.ContainsFunc(leaders, leads)
	})
}

func isInside(part, outer state.Task) bool {
	return part.Pool == outer.Pool && part.Place() == outer.Place() && slices.Contains(NamesAround(part.Share), outer.Share)
}
