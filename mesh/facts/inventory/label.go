package inventory

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/state/task"
)

// Label returns the label that t gives its replica.
func (t Task) Label() model.Label { return model.Label{Name: t.ShareName, Keep: t.Settings.KeepTarget} }

// WriterAmong returns the task that sends along a route, or the zero value. It ignores the source of the route, and
// prefers a task that is not archived.
func WriterAmong(tasks []Task, route Route) (writer Task) {
	for _, t := range tasks {
		writes := t.Target == route.Target && t.TargetPool == route.Pool && t.Key == route.Key
		if writes && (writer.Name == "" || t.Phase != task.Archived) {
			writer = t
		}
	}
	return writer
}

// ShareNames returns the names by which the owner selects replicas. The result corresponds to replicas.
func (inv *Inventory) ShareNames(replicas []Replica) []browse.ShareName {
	claims := make([]browse.NameClaim, len(replicas))
	for i, r := range replicas {
		writer, _ := inv.Writer(r.Route())
		claims[i] = browse.NameClaim{Source: r.Source, Key: r.Share, Name: r.ShareName(), Ended: writer.IsGivenUp()}
	}
	return browse.ShareNames(claims)
}
