package mesh

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/input"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// history returns the runs of a task, oldest first, as "1 full ok".
func (m *member) history(task string) []string {
	m.t.Helper()
	runs, err := m.TaskHistory(m.ctx(), control.HistoryRequest{Task: task, Limit: 1000})
	return oldestFirst(m.t, runs, err)
}

// received returns the runs of a replica in the same format as history.
func (m *member) received(replica string) []string {
	m.t.Helper()
	runs, err := m.ReceiveHistory(m.ctx(), control.HistoryRequest{Replica: replica, Limit: 1000})
	return oldestFirst(m.t, runs, err)
}

// oldestFirst formats a newest-first list of runs in reverse order.
func oldestFirst(t *testing.T, runs []control.Run, err error) []string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, r := range slices.Backward(runs) {
		list = append(list, strings.Join(strings.Fields(fmt.Sprint(r.Number, " ", r.Kind, " ", r.Result)), " "))
	}
	return list
}

// wantReplicaOf checks that the newest snapshot of the replica on m matches the current share on source.
func (m *member) wantReplicaOf(source *member, share string) {
	m.t.Helper()
	want, err := source.fake.Files(share)
	if err != nil {
		m.t.Fatal(err)
	}
	replica, ok, err := m.fake.Find(m.ctx(), source.identity.ID().String(), share)
	if err != nil || !ok {
		m.t.Fatalf("%s has no replica of %s: %v", m.name, share, err)
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	got, err := m.fake.Files(replica.Path + "/" + newest.Dir + "/data")
	if err != nil {
		m.t.Fatal(err)
	}
	if !maps.Equal(want, got) {
		m.t.Errorf("replica %s@%s on %s holds %v, the share %v", share, source.name, m.name, got, want)
	}
}

// shown returns the status of a task.
func (m *member) shown(task string) control.Task {
	m.t.Helper()
	t, err := m.API.Task(m.ctx(), control.TaskRequest{Task: task})
	if err != nil {
		m.t.Fatal(err)
	}
	return t
}

// last returns the newest run in a task's history.
func (m *member) last(task string) control.Run {
	m.t.Helper()
	runs, err := m.TaskHistory(m.ctx(), control.HistoryRequest{Task: task, Limit: 1})
	if err != nil || len(runs) == 0 {
		m.t.Fatalf("%s has no run: %v", task, err)
	}
	return runs[0]
}

// snapshots lists the source snapshots on m, oldest first.
func (m *member) snapshots() []btrfs.Snapshot {
	m.t.Helper()
	var all []btrfs.Snapshot
	for _, disk := range m.disks() {
		list, err := disk.Snapshots(m.ctx())
		if err != nil {
			m.t.Fatal(err)
		}
		all = append(all, list...)
	}
	return all
}

// committed returns the snapshots of a share that m received from source, oldest first.
func (m *member) committed(source *member, share string) []receive.Received {
	m.t.Helper()
	for _, disk := range m.disks() {
		replica, found, err := disk.Find(context.WithoutCancel(m.ctx()), source.id(), share)
		if err != nil {
			m.t.Error(err)
		}
		if found {
			return replica.Snapshots
		}
	}
	return nil
}

// wantHistory checks a task's runs, oldest first, as "1 full ok".
func (m *member) wantHistory(task string, want ...string) {
	m.t.Helper()
	if got := m.history(task); !slices.Equal(got, want) {
		m.t.Errorf("history of %s: %q, want %q", task, got, want)
	}
}

// wantState checks a task's state and that its reason contains why.
func (m *member) wantState(task string, want control.State, why string) {
	m.t.Helper()
	if got := m.shown(task); got.State != want || !strings.Contains(got.Reason, why) {
		m.t.Errorf("%s is %s: %q, want %s: %q", task, got.State, got.Reason, want, why)
	}
}

// wantFailure checks that the newest run of task failed with code and a message containing words.
func (m *member) wantFailure(task, code, words string) {
	m.t.Helper()
	got := m.last(task)
	if got.Result != control.ResultFailed || got.Error == nil || got.Error.Code != code ||
		!strings.Contains(got.Error.Msg, words) {
		m.t.Errorf("run %d of %s is %s: %+v, want failed with %s: %q", got.Number, task, got.Result, got.Error, code, words)
	}
}

// wantReceived is like wantHistory for a replica.
func (m *member) wantReceived(replica string, want ...string) {
	m.t.Helper()
	if got := m.received(replica); !slices.Equal(got, want) {
		m.t.Errorf("history of %s: %q, want %q", replica, got, want)
	}
}

// run returns m's record of a run, or the zero Run if there is none.
func (m *member) run(side state.Side, task string, number uint64) state.Run {
	m.t.Helper()
	var runs []state.Run
	m.view(func(tx *state.Tx) (err error) {
		runs, err = tx.Runs(state.RunFilter{Side: side, Task: task})
		return err
	})
	for _, r := range runs {
		if r.Number == number {
			return r
		}
	}
	return state.Run{}
}

// overview returns m's status.
func (m *member) overview() control.Status {
	m.t.Helper()
	st, err := m.Status(m.ctx(), control.StatusRequest{})
	if err != nil {
		m.t.Fatal(err)
	}
	return st
}

// wantWarning checks that m has a warning of the given level that starts with text.
func (m *member) wantWarning(level, text string) {
	m.t.Helper()
	list := m.overview().Warnings
	for _, w := range list {
		if w.Level == level && strings.HasPrefix(w.Text, text) {
			return
		}
	}
	m.t.Errorf("warnings are %+v, want %s: %q", list, level, text)
}

// wantLate checks that m's only warning reports task as late because of cause.
func (m *member) wantLate(task, level, cause string) {
	m.t.Helper()
	shown := m.shown(task)
	late := fmt.Sprintf("; %s is late (lag %s, interval %s).",
		task, control.Duration(control.Seconds(*shown.LagSeconds).Round(time.Second)), input.SecondsText(shown.EverySeconds))
	list := m.overview().Warnings
	if len(list) != 1 || list[0].Level != level || !strings.HasPrefix(list[0].Text, cause) ||
		!strings.HasSuffix(list[0].Text, late) {
		m.t.Errorf("warnings are %+v, want one, %s: %q%s", list, level, cause, late)
	}
}

// asSent returns the source's record of a run, with live counters if the run is active.
func (m *member) asSent(task string, number uint64) state.Run {
	m.t.Helper()
	rec := m.run(state.Send, task, number)
	if live, ok := m.runs.Live(rec); ok {
		return live.Record()
	}
	return rec
}
