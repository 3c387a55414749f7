package meshtest

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// HalfSent calls test halfway through sending a first run of 2 MiB that takes 8 s.
func HalfSent(t *testing.T, every int64, test func(f *Cluster, a, b *Member, task string)) {
	t.Helper()
	WithActiveRun(t, every, state.Sending, func(a, _ *Member) { a.Volume.Slow(256 << 10) }, test)
}

func WithActiveRun(
	t *testing.T, every int64, want state.RunState, slow func(a, b *Member), test func(f *Cluster, a, b *Member, task string),
) {
	t.Helper()
	WithCluster(t, 2, func(f *Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		a.NewBigShare("photos")
		slow(a, b)
		task := a.Add("photos", b, every)
		time.Sleep(5 * time.Second)
		here, there := a.AsSent(task, 1).State, b.Run(state.Receive, task, 1).State
		if here != want || there != state.Sending {
			t.Fatalf("the run is %s on the source, %s on the target", here, there)
		}
		test(f, a, b, task)
	})
}

// WantRecovered waits up to two minutes for all open runs to resolve without operator action, then checks that
// b has exactly one, current snapshot of the share.
func WantRecovered(t *testing.T, a, b *Member) {
	t.Helper()
	for range 24 {
		if len(b.Committed(a, "photos")) > 0 && len(a.Recorded().open)+len(b.Recorded().open) == 0 {
			break
		}
		time.Sleep(5 * time.Second)
	}
	time.Sleep(time.Second)
	b.WantReplicaOf(a, "photos")
	if got := len(b.Committed(a, "photos")); got != 1 {
		t.Errorf("%d snapshots in the replica, want 1", got)
	}
}

// SentRuns returns the source's records of a task's runs, newest first.
func (m *Member) SentRuns(task string) []state.Run {
	m.T.Helper()
	var runs []state.Run
	m.View(func(tx *state.Tx) (err error) {
		runs, err = tx.Runs(state.RunFilter{Side: state.Send, Task: task})
		return err
	})
	return runs
}

func (m *Member) syncShares(names ...string) (result control.Sync) {
	m.T.Helper()
	m.Check(m.Sync(m.Ctx(), control.SyncShares{Shares: names}, func(progress control.Sync) error {
		result = progress
		return nil
	}))
	time.Sleep(time.Nanosecond) // sync returns at the commit, and the runs end in the same instant
	return result
}

func (m *Member) WantSynced(names ...string) control.Sync {
	m.T.Helper()
	result := m.syncShares(names...)
	if result.Error != nil || !result.Done {
		m.T.Fatalf("sync %v: %s", names, result.Error.Text())
	}
	return result
}

func (m *Member) WantSyncFailure(text string) control.Sync {
	m.T.Helper()
	began := time.Now()
	result := m.syncShares()
	if result.Error == nil || !strings.Contains(result.Error.Text(), text) || time.Since(began) > time.Minute {
		m.T.Fatalf("after %s, sync ended with %+v, want %q", time.Since(began), result, text)
	}
	return result
}

func (m *Member) WantLastRun(task, kind string, number uint64) {
	m.T.Helper()
	if last := m.Last(task); last.Kind != kind || last.Number != number || last.Result != control.ResultOK {
		m.T.Errorf("history of %s: %v", task, m.RunLog(task))
	}
}

// SyncDuring runs a sync, and calls event after delay. It returns the result and the time that the sync took.
func (m *Member) SyncDuring(delay time.Duration, event func()) (control.Sync, time.Duration) {
	m.T.Helper()
	done := make(chan struct{})
	time.AfterFunc(delay, func() {
		defer close(done)
		event()
	})
	began := time.Now()
	result := m.syncShares()
	took := time.Since(began)
	<-done
	return result, took
}
