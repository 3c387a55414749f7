package mesh

import (
	"slices"

	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// wantConsistent checks the invariants that hold after every scenario: source and target record the same outcome
// for each run, both have the newest replicated snapshot, and staging is empty.
func (f *cluster) wantConsistent() {
	f.t.Helper()
	for _, source := range f.nodes {
		for _, task := range source.recorded().tasks {
			for _, target := range f.nodes {
				if target.identity.ID() == task.Target {
					f.sameRuns(source, target, task)
					f.sameBase(source, target, task)
				}
			}
		}
		if left, err := source.fake.Sweep(source.ctx()); err != nil || len(left) > 0 && len(source.runs.All()) == 0 {
			f.t.Errorf("staging of %s holds %v, %v", source.name, left, err)
		}
	}
}

// sameRuns compares a task's history on the source and the target. Only the source records runs that
// were refused, failed before the transfer or had nothing to send.
func (f *cluster) sameRuns(source, target *member, task state.Task) {
	f.t.Helper()
	here := source.finished(state.RunFilter{Side: state.Send, Task: task.Name})
	there := target.finished(state.RunFilter{Side: state.Receive, Task: task.Name})
	there = slices.DeleteFunc(there, func(r state.Run) bool { return r.Peer != source.identity.ID() })
	for _, sent := range here {
		if sent.Kind == state.Unchanged {
			continue // a target run with this number is reported below, unless the database was lost
		}
		i := slices.IndexFunc(there, func(r state.Run) bool { return r.Number == sent.Number })
		if i < 0 {
			if sent.State == state.Done && !target.lost {
				f.t.Errorf("run %d of %s: done on %s, unknown on %s", sent.Number, task.Name, source.name, target.name)
			}
			continue
		}
		f.sameRun(sent, there[i])
		there = slices.Delete(there, i, i+1)
	}
	for _, r := range there {
		if source.lost {
			continue
		}
		f.t.Errorf("run %d of %s: %s on %s, unknown on %s", r.Number, task.Name, r.State, target.name, source.name)
	}
}

// finished returns the finished runs that match which. It fails the test if a run is recorded as open
// but is not active.
func (m *member) finished(which state.RunFilter) []state.Run {
	m.t.Helper()
	var all []state.Run
	m.view(func(tx *state.Tx) (err error) {
		all, err = tx.Runs(which)
		return err
	})
	return slices.DeleteFunc(all, func(r state.Run) bool {
		if r.State.Final() {
			return false
		}
		if _, ok := m.runs.Live(r); !ok {
			m.t.Errorf("run %d of %s on %s is still %s", r.Number, r.Task, m.name, r.State)
		}
		return true
	})
}

// sameRun compares the two records of one run.
func (f *cluster) sameRun(sent, got state.Run) {
	f.t.Helper()
	if sent.State != got.State {
		f.t.Errorf("run %d of %s is %s (%s) on the source, %s (%s) on the target",
			sent.Number, sent.Task, sent.State, runs.ReasonOf(sent), got.State, runs.ReasonOf(got))
	}
	if sent.State != state.Done || got.State != state.Done {
		return
	}
	if sent.Kind != got.Kind || sent.Snapshot != got.Snapshot || sent.SnapshotUUID != got.SnapshotUUID ||
		sent.Parent != got.Parent {
		f.t.Errorf("run %d of %s is %s %s on the source, %s %s on the target",
			sent.Number, sent.Task, sent.Kind, sent.Snapshot, got.Kind, got.Snapshot)
	}
	if sent.StreamBytes != got.StreamBytes || sent.AppliedBytes != got.AppliedBytes {
		f.t.Errorf("run %d of %s moved %d, %d bytes on the source, %d, %d on the target", sent.Number, sent.Task,
			sent.StreamBytes, sent.AppliedBytes, got.StreamBytes, got.AppliedBytes)
	}
	if sent.DataBytes != got.DataBytes {
		f.t.Errorf("run %d of %s: %d data bytes on the source, %d on the target",
			sent.Number, sent.Task, sent.DataBytes, got.DataBytes)
	}
	if empty := got.Kind == state.Unchanged; empty != (got.DataBytes == 0) || empty != (got.StreamBytes == 0) {
		f.t.Errorf("run %d of %s, %s, moved %d data bytes", got.Number, got.Task, got.Kind, got.DataBytes)
	}
}

// sameBase checks that both sides still have the newest committed snapshot.
func (f *cluster) sameBase(source, target *member, task state.Task) {
	f.t.Helper()
	if task.Base.IsZero() || !task.Returns.IsZero() { // a restore leaves a share, not a replica
		return
	}
	there := target.committed(source, task.Replica())
	if len(there) == 0 {
		f.t.Errorf("%s has no snapshot of %s, but %s records a base", target.name, task.Share, source.name)
		return
	}
	newest := there[len(there)-1].Snapshot
	for _, s := range source.snapshots() {
		if s.Origin == newest {
			return
		}
	}
	f.t.Errorf("the newest snapshot of %s on %s is not on %s any more", task.Share, target.name, source.name)
}
