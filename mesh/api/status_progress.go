package api

import (
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/text/apiview"
)

// progress sums up the runs that this appliance sends or receives.
func (a *API) progress(st control.Status) *control.Progress {
	type taskID struct{ source, name string }
	tasks := map[taskID]control.Task{}
	for _, t := range st.Send {
		tasks[taskID{a.Name(), t.Name}] = t
	}
	for _, t := range st.MeshTasks {
		if t.AsOf.IsZero() { // an old answer may show a run that has ended
			tasks[taskID{t.Appliance, t.Name}] = t.Task
		}
	}
	var work []apiview.Work
	for _, reported := range a.svc.Inventory.Current().Tasks() {
		source := reported.Share.Appliance
		if source != a.Me && reported.Target != a.Me {
			continue
		}
		t := tasks[taskID{a.Peers.NameOf(source), reported.Name}]
		isAdvancing := reported.FirstCopy == inventory.Advancing
		work = append(work, apiview.Work{
			Active: t.Progress, Last: t.Last, InFirstBatch: isAdvancing,
			NeedsFirst: reported.CommittedAt.IsZero() && !t.LocalOnly && (isAdvancing || t.Progress != nil),
			ShareBytes: a.svc.Policies.KnownSize(reported.Share.Subvolume),
		})
	}
	return apiview.Progress(work)
}
