package tasks

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// relayPlan holds the changes that make the tasks of a relay match the parts of its replica.
type relayPlan struct {
	add     []inventory.Replica
	resume  []state.Task // followers that have stopped, or that follow another relay
	archive []state.Task // followers whose part was deleted, excluded or moved out
	parts   []state.Task // the existing tasks of all parts, including the owner's
}

// planRelay compares the tasks of a relay with the replicas beside its own. It leaves alone the tasks that the
// owner has added or changed, and the parts inside theirs.
func planRelay(relay state.Task, tasks []state.Task, replicas []inventory.Replica) (plan relayPlan) {
	tasks = seq.Filter(tasks, func(t state.Task) bool { return lifecycle.RelaysAlong(relay, t) })
	replicas = seq.Filter(replicas, func(r inventory.Replica) bool { return r.ID.Source == relay.ReceivedFrom && r.ID.Pool == relay.Pool })
	root := slices.IndexFunc(replicas, func(r inventory.Replica) bool { return r.Share == relay.Received() })
	if root < 0 { // its runs report that
		return plan
	}
	isPart := map[string]bool{relay.Received(): true}
	var visit func(outer inventory.Replica, maintains bool)
	visit = func(outer inventory.Replica, maintains bool) {
		for _, part := range partsAmong(outer, replicas) {
			if isPart[part.Share] { // the records of a faulty source could form a cycle
				continue
			}
			isPart[part.Share] = true
			t, exists := relayOf(part.Share, tasks)
			isOwners := exists && t.RelayedWith == ""
			if exists {
				plan.parts = append(plan.parts, t)
			}
			switch {
			case !maintains, isOwners:
			case !exists:
				plan.add = append(plan.add, part)
			case t.Phase == task.Archived, t.Phase == task.Disabled, !lifecycle.Follows(relay, t):
				plan.resume = append(plan.resume, t)
			}
			visit(part, maintains && !isOwners)
		}
	}
	visit(replicas[root], relay.RelaysParts)
	plan.archive = seq.Filter(followers(relay, tasks), func(t state.Task) bool { return !isPart[t.Received()] })
	return plan
}

// followers returns the tasks that a relay maintains and has not archived.
func followers(relay state.Task, tasks []state.Task) []state.Task {
	return seq.Filter(tasks, func(t state.Task) bool { return t.Phase != task.Archived && lifecycle.Follows(relay, t) })
}

// relayOf returns the task of a replica, which is an archived one only if there is no other.
func relayOf(replica string, tasks []state.Task) (found state.Task, exists bool) {
	for _, t := range tasks {
		if t.Received() == replica && (!exists || t.Phase != task.Archived) {
			found = t
			exists = true
		}
	}
	return found, exists
}

// partsAmong returns the replicas of the subvolumes that are nested directly in the newest snapshot of outer.
// If that does not list its parts, the names of the replicas decide.
func partsAmong(outer inventory.Replica, replicas []inventory.Replica) []inventory.Replica {
	recorded := outer.NewestEntry().Provenance
	if !recorded.ListsParts {
		return sharetree.OfReplicas(replicas).At(outer.Share).Inside()
	}
	isOfWantedPart := func(e catalog.Entry) bool {
		part, isListed := recorded.PartFor(e.Share)
		return isListed && part.IsWanted()
	}
	return seq.Filter(replicas, func(r inventory.Replica) bool { return slices.ContainsFunc(r.Entries, isOfWantedPart) })
}
