package meshtest

import (
	"slices"

	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// WantConsistent checks the invariants that hold after every scenario: source and target record the same outcome
// for each run, both have the newest replicated snapshot, and staging is empty.
func (f *Cluster) WantConsistent() {
	f.T.Helper()
	for _, source := range f.Nodes {
		for _, task := range source.Recorded().Tasks {
			for _, target := range f.Nodes {
				if target.Identity.ID() == task.Target {
					f.sameRuns(source, target, task)
					f.sameBase(source, target, task)
				}
			}
		}
		if left, err := source.Fake.Sweep(source.Ctx()); err != nil || len(left) > 0 && len(source.Engine.Runs.All()) == 0 {
			f.T.Errorf("staging of %s holds %v, %v", source.Name, left, err)
		}
	}
}

// sameRuns compares a task's history on the source and the target. Only the source records runs that
// were refused, failed before the transfer or had nothing to send.
func (f *Cluster) sameRuns(source, target *Member, task state.Task) {
	f.T.Helper()
	here := source.Finished(state.RunFilter{Side: state.Send, Task: task.Name})
	there := target.Finished(state.RunFilter{Side: state.Receive, Task: task.Name})
	there = slices.DeleteFunc(there, func(r state.Run) bool { return r.Peer != source.Identity.ID() })
	for _, sent := range here {
		if sent.Kind == state.Unchanged {
			continue // a target run with this number is reported below, unless the database was lost
		}
		i := slices.IndexFunc(there, func(r state.Run) bool { return r.Number == sent.Number })
		if i < 0 {
			if sent.State == state.Done && !target.Lost {
				f.T.Errorf("run %d of %s: done on %s, unknown on %s", sent.Number, task.Name, source.Name, target.Name)
			}
			continue
		}
		f.sameRun(sent, there[i])
		there = slices.Delete(there, i, i+1)
	}
	for _, r := range there {
		if source.Lost {
			continue
		}
		f.T.Errorf("run %d of %s: %s on %s, unknown on %s", r.Number, task.Name, r.State, target.Name, source.Name)
	}
}

// Finished returns the finished runs that match which. It fails the test if a run is recorded as open
// but is not active.
func (m *Member) Finished(which state.RunFilter) []state.Run {
	m.T.Helper()
	var all []state.Run
	m.View(func(tx *state.Tx) (err error) {
		all, err = tx.Runs(which)
		return err
	})
	return slices.DeleteFunc(all, func(r state.Run) bool {
		if r.State.Final() {
			return false
		}
		if _, ok := m.Engine.Runs.Live(r); !ok {
			m.T.Errorf("run %d of %s on %s is still %s", r.Number, r.Task, m.Name, r.State)
		}
		return true
	})
}

// sameRun compares the two records of one run.
func (f *Cluster) sameRun(sent, got state.Run) {
	f.T.Helper()
	if sent.State != got.State {
		f.T.Errorf("run %d of %s is %s (%s) on the source, %s (%s) on the target",
			sent.Number, sent.Task, sent.State, runs.ReasonOf(sent), got.State, runs.ReasonOf(got))
	}
	if sent.State != state.Done || got.State != state.Done {
		return
	}
	if sent.Kind != got.Kind || sent.Snapshot != got.Snapshot || sent.SnapshotUUID != got.SnapshotUUID ||
		sent.Parent != got.Parent {
		f.T.Errorf("run %d of %s is %s %s on the source, %s %s on the target",
			sent.Number, sent.Task, sent.Kind, sent.Snapshot, got.Kind, got.Snapshot)
	}
	if sent.StreamBytes != got.StreamBytes || sent.AppliedBytes != got.AppliedBytes {
		f.T.Errorf("run %d of %s moved %d, %d bytes on the source, %d, %d on the target", sent.Number, sent.Task,
			sent.StreamBytes, sent.AppliedBytes, got.StreamBytes, got.AppliedBytes)
	}
	if sent.DataBytes != got.DataBytes {
		f.T.Errorf("run %d of %s: %d data bytes on the source, %d on the target",
			sent.Number, sent.Task, sent.DataBytes, got.DataBytes)
	}
	if empty := got.Kind == state.Unchanged; empty != (got.DataBytes == 0) || empty != (got.StreamBytes == 0) {
		f.T.Errorf("run %d of %s, %s, moved %d data bytes", got.Number, got.Task, got.Kind, got.DataBytes)
	}
}

// sameBase checks that both sides still have the newest committed snapshot.
func (f *Cluster) sameBase(source, target *Member, task state.Task) {
	f.T.Helper()
	if task.Base.IsZero() || !task.Returns.IsZero() { // a restore leaves a share, not a replica
		return
	}
	there := target.Committed(source, task.Replica())
	if len(there) == 0 {
		f.T.Errorf("%s has no snapshot of %s, but %s records a base", target.Name, task.Share, source.Name)
		return
	}
	newest := there[len(there)-1].Snapshot
	for _, s := range source.SnapshotsOf() {
		if s.Origin == newest {
			return
		}
	}
	f.T.Errorf("the newest snapshot of %s on %s is not on %s any more", task.Share, target.Name, source.Name)
}
