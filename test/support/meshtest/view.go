package meshtest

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
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/state"
)

// RunLog returns the runs of a task, oldest first, as "1 full ok".
func (m *Member) RunLog(task string) []string {
	m.T.Helper()
	runs, err := m.TaskHistory(m.Ctx(), control.HistoryRequest{Task: task, Limit: 1000})
	return oldestFirst(m.T, runs, err)
}

// Received returns the runs of a replica in the same format as history.
func (m *Member) Received(replica string) []string {
	m.T.Helper()
	runs, err := m.ReceiveHistory(m.Ctx(), control.HistoryRequest{Replica: replica, Limit: 1000})
	return oldestFirst(m.T, runs, err)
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

// WantReplicaOf checks that the newest snapshot of the replica on m matches the current share on source.
func (m *Member) WantReplicaOf(source *Member, share string) {
	m.T.Helper()
	want, err := source.Fake.Files(share)
	if err != nil {
		m.T.Fatal(err)
	}
	replica, ok, err := m.Fake.Find(m.Ctx(), source.Identity.ID().String(), share)
	if err != nil || !ok {
		m.T.Fatalf("%s has no replica of %s: %v", m.Name, share, err)
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	got, err := m.Fake.Files(replica.Path + "/" + newest.Dir + "/data")
	if err != nil {
		m.T.Fatal(err)
	}
	if !maps.Equal(want, got) {
		m.T.Errorf("replica %s@%s on %s holds %v, the share %v", share, source.Name, m.Name, got, want)
	}
}

// Shown returns the status of a task.
func (m *Member) Shown(task string) control.Task {
	m.T.Helper()
	t, err := m.API.Task(m.Ctx(), control.TaskRequest{Task: task})
	if err != nil {
		m.T.Fatal(err)
	}
	return t
}

// Last returns the newest run in a task's history.
func (m *Member) Last(task string) control.Run {
	m.T.Helper()
	runs, err := m.TaskHistory(m.Ctx(), control.HistoryRequest{Task: task, Limit: 1})
	if err != nil || len(runs) == 0 {
		m.T.Fatalf("%s has no run: %v", task, err)
	}
	return runs[0]
}

// SnapshotsOf lists the source snapshots on m, oldest first.
func (m *Member) SnapshotsOf() []btrfs.Snapshot {
	m.T.Helper()
	var all []btrfs.Snapshot
	for _, disk := range m.Disks() {
		list, err := disk.Snapshots(m.Ctx())
		if err != nil {
			m.T.Fatal(err)
		}
		all = append(all, list...)
	}
	return all
}

// Committed returns the snapshots of a share that m received from source, oldest first.
func (m *Member) Committed(source *Member, share string) []receive.Received {
	m.T.Helper()
	for _, disk := range m.Disks() {
		replica, found, err := disk.Find(context.WithoutCancel(m.Ctx()), source.ID(), share)
		if err != nil {
			m.T.Error(err)
		}
		if found {
			return replica.Snapshots
		}
	}
	return nil
}

// WantHistory checks a task's runs, oldest first, as "1 full ok".
func (m *Member) WantHistory(task string, want ...string) {
	m.T.Helper()
	if got := m.RunLog(task); !slices.Equal(got, want) {
		m.T.Errorf("history of %s: %q, want %q", task, got, want)
	}
}

// WantState checks a task's state and that its reason contains why.
func (m *Member) WantState(task string, want control.State, why string) {
	m.T.Helper()
	if got := m.Shown(task); got.State != want || !strings.Contains(got.Reason.String(), why) {
		m.T.Errorf("%s is %s: %q, want %s: %q", task, got.State, got.Reason, want, why)
	}
}

// WantFailure checks that the newest run of task failed with code and a message containing words.
func (m *Member) WantFailure(task, code, words string) {
	m.T.Helper()
	got := m.Last(task)
	if got.Result != control.ResultFailed || got.Error == nil || got.Error.Code != code ||
		!strings.Contains(got.Error.Msg.String(), words) {
		m.T.Errorf("run %d of %s is %s: %+v, want failed with %s: %q", got.Number, task, got.Result, got.Error, code, words)
	}
}

// WantReceived is like WantHistory for a replica.
func (m *Member) WantReceived(replica string, want ...string) {
	m.T.Helper()
	if got := m.Received(replica); !slices.Equal(got, want) {
		m.T.Errorf("history of %s: %q, want %q", replica, got, want)
	}
}

// Run returns m's record of a run, or the zero Run if there is none.
func (m *Member) Run(side state.Side, task string, number uint64) state.Run {
	m.T.Helper()
	var runs []state.Run
	m.View(func(tx *state.Tx) (err error) {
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

// Overview returns m's status.
func (m *Member) Overview() control.Status {
	m.T.Helper()
	st, err := m.Status(m.Ctx(), control.StatusRequest{})
	if err != nil {
		m.T.Fatal(err)
	}
	m.wantDeclared(st.Warnings)
	return st
}

// WantWarning checks that m has a warning of the given level that starts with text.
func (m *Member) WantWarning(level, text string) {
	m.T.Helper()
	list := m.Overview().Warnings
	for _, w := range list {
		if w.Level == level && strings.HasPrefix(w.Text.String(), text) {
			return
		}
	}
	m.T.Errorf("warnings are %+v, want %s: %q", list, level, text)
}

// WantLate checks that m's only warning reports task as late because of cause.
func (m *Member) WantLate(task, level, cause string) {
	m.T.Helper()
	shown := m.Shown(task)
	late := fmt.Sprintf("; %s is late (lag %s, interval %s).",
		task, quantity.Duration(quantity.Seconds(*shown.LagSeconds).Round(time.Second)), input.SecondsText(shown.EverySeconds))
	list := m.Overview().Warnings
	if len(list) != 1 || list[0].Level != level || !strings.HasPrefix(list[0].Text.String(), cause) ||
		!strings.HasSuffix(list[0].Text.String(), late) {
		m.T.Errorf("warnings are %+v, want one, %s: %q%s", list, level, cause, late)
	}
}

// AsSent returns the source's record of a run, with live counters if the run is active.
func (m *Member) AsSent(task string, number uint64) state.Run {
	m.T.Helper()
	rec := m.Run(state.Send, task, number)
	if live, ok := m.Engine.Runs.Live(rec); ok {
		return live.Record()
	}
	return rec
}
