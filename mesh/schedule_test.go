package mesh

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/source"
	"btrmesh/state"
	"btrmesh/state/task"
)

// sentRuns returns the source's records of a task's runs, newest first.
func (m *member) sentRuns(task string) []state.Run {
	m.t.Helper()
	var runs []state.Run
	m.view(func(tx *state.Tx) (err error) {
		runs, err = tx.Runs(state.RunFilter{Side: state.Send, Task: task})
		return err
	})
	return runs
}

// changeFor changes the share "photos" every 30 s for the duration d.
func (m *member) changeFor(d time.Duration) {
	m.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(30*time.Second, time.Until(end))) {
		m.write("photos", map[string]string{"time": time.Now().String()})
	}
}

func TestSchedule_KeepsInterval(t *testing.T) {
	withPair(t, 120, func(f *cluster, a, _ *member, task string) {
		t := f.t
		a.changeFor(9 * time.Minute)
		runs := a.sentRuns(task)
		if len(runs) != 5 {
			t.Errorf("%d runs in 9 minutes, want 5", len(runs))
		}
		for i := range runs[1:] {
			if gap := runs[i].Started.Sub(runs[i+1].Started); gap < 2*time.Minute || gap > 2*time.Minute+time.Second {
				t.Errorf("run %d began %s after the one before", runs[i].Number, gap)
			}
		}
	})
}

func TestSchedule_LimitsRunsPerTarget(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.volume.slow(256 << 10)
		var tasks []string
		for i := range 4 {
			share := fmt.Sprintf("share%d", i)
			a.newShare(share, map[string]string{"a": blob(byte(i), 1<<19)})
			tasks = append(tasks, a.add(share, b, 60))
		}
		time.Sleep(time.Second)
		if got := a.shown(tasks[3]); got.State != control.StateWaiting ||
			got.Reason != "waits for runs of share0-nas-b, share1-nas-b to nas-b (2 at a time), 2nd in line" {
			t.Errorf("%s is %s: %q", tasks[3], got.State, got.Reason)
		}
		time.Sleep(20 * time.Second)
		if got := a.volume.atOnce(); got != source.MaxPerPeer {
			t.Errorf("%d runs at once, want %d", got, source.MaxPerPeer)
		}
		for i := range tasks {
			b.wantReplicaOf(a, fmt.Sprintf("share%d", i))
		}
	})
}

func TestSchedule_LimitsRunsPerPool(t *testing.T) {
	withCluster(t, 4, func(f *cluster) {
		t := f.t
		a := f.nodes[0]
		a.volume.slow(256 << 10)
		for i, to := range f.nodes[1:] {
			pairNodes(a, to)
			for j := range 2 {
				share := fmt.Sprintf("share%d%d", i, j)
				a.newShare(share, map[string]string{"a": blob(byte(2*i+j), 1<<19)})
				a.add(share, to, 60)
			}
		}
		time.Sleep(20 * time.Second)
		if got := a.volume.atOnce(); got != source.MaxPerPool {
			t.Errorf("%d runs at once, want %d", got, source.MaxPerPool)
		}
		for i, to := range f.nodes[1:] {
			for j := range 2 {
				to.wantReplicaOf(a, fmt.Sprintf("share%d%d", i, j))
			}
		}
	})
}

func TestSchedule_BacksOffWhileTargetIsOffline(t *testing.T) {
	withPair(t, 600, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.halt()
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(20 * time.Minute)
		runs := a.sentRuns(task)
		if n := len(runs); n < 4 || n > 30 {
			t.Errorf("%d runs in 20 minutes of silence", n)
		}
		if gap := runs[0].Started.Sub(runs[1].Started); gap > 11*time.Minute {
			t.Errorf("%s from one try to the next", gap)
		}
		a.wantFailure(task, control.CodePeerUnreachable, "nas-b did not answer at 10.0.0.2:7945 (timeout 5s).")
		a.wantState(task, control.StateLate, "nas-b did not answer at 10.0.0.2:7945 (timeout 5s)")
		a.wantWarning(control.Degraded, "nas-b has been offline for ")
		if got := len(a.snapshots()); got != 2 {
			t.Errorf("%d source snapshots, want the parent and one to send", got)
		}
		b.start()
		time.Sleep(20 * time.Second)
		b.wantReplicaOf(a, "photos")
		a.wantState(task, control.StateOK, "")
		if w := a.overview().Warnings; len(w) != 0 {
			t.Errorf("warnings: %+v", w)
		}
		if got := a.sentRuns(task)[0].Kind; got != state.Incremental {
			t.Errorf("the catch-up run is %s, want incremental", got)
		}
	})
}

func TestReplicate_RecoversFromPartition(t *testing.T) {
	const long = 10 * time.Minute // a day behaves the same but takes minutes to simulate
	withPair(t, 300, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		f.cut(a, b)
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(long)
		if got := control.Seconds(*a.shown(task).LagSeconds); got < long || got > long+5*time.Minute {
			t.Errorf("lag is %s during the partition", got)
		}
		f.dropPackets(nil)
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
		if got := *a.shown(task).LagSeconds; got > 61 {
			t.Errorf("lag is %g s after the partition", got)
		}
	})
}

func TestRun_SurvivesShortOutage(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		f.cut(a, b)
		time.Sleep(4 * time.Second)
		f.dropPackets(nil)
		time.Sleep(30 * time.Second)
		a.wantHistory(task, "1 full ok")
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_RecoversFromLongOutage(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, _ string) {
		t := f.t
		f.cut(a, b)
		time.Sleep(2 * time.Minute)
		f.dropPackets(nil)
		wantRecovered(t, a, b)
	})
}

func TestLag_GrowsUntilNextCommit(t *testing.T) {
	withPair(t, 600, func(f *cluster, a, b *member, task string) {
		t := f.t
		if got := a.shown(task).LagSeconds; got != nil {
			t.Errorf("lag before the first run is %g s, want none", *got)
		}
		time.Sleep(5 * time.Minute)
		here, there := *a.shown(task).LagSeconds, *b.overview().Receive[0].LagSeconds
		if here < 299 || here > 301 || there < 299 || there > 301 {
			t.Errorf("lag is %g s on the source, %g s on the target", here, there)
		}
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(5*time.Minute + 10*time.Second)
		here, there = *a.shown(task).LagSeconds, *b.overview().Receive[0].LagSeconds
		if here > 11 || there > 11 {
			t.Errorf("lag is %g s on the source, %g s on the target", here, there)
		}
	})
}

func TestStatus_WarnsOfClockSkew(t *testing.T) {
	for skew, want := range map[time.Duration]string{
		-3 * time.Hour:      "The clock of nas-a is 3h behind this appliance's clock.",
		30 * 24 * time.Hour: "The clock of nas-a is 30d ahead of this appliance's clock.",
	} {
		t.Run(skew.String(), func(t *testing.T) {
			withCluster(t, 2, func(f *cluster) {
				t := f.t
				a, b := f.nodes[0], f.nodes[1]
				a.halt()
				a.skew = skew
				a.start()
				pairNodes(a, b)
				time.Sleep(5 * time.Second) // let the peers exchange status
				a.newShare("photos", map[string]string{"one": "1"})
				a.add("photos", b, 600)
				time.Sleep(time.Minute)
				st := b.overview()
				if r := st.Receive[0]; r.State != control.StateOK || *r.LagSeconds < 59 || *r.LagSeconds > 61 {
					t.Errorf("the replica is %s: %q, with a lag of %g s", r.State, r.Reason, *r.LagSeconds)
				}
				if w := st.Warnings; len(w) != 1 || w[0].Text != want {
					t.Errorf("warnings are %+v", w)
				}
			})
		})
	}
}

func TestLag_RecoversFromFutureTimestamp(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.halt()
		a.update(func(tx *state.Tx) error { // simulate a clock that was a year ahead
			return tx.ChangeTask(task, func(t *state.Task) { t.FreshAt = time.Now().Add(365 * 24 * time.Hour) })
		})
		a.start()
		time.Sleep(2 * time.Minute)
		b.halt()
		time.Sleep(5 * time.Minute)
		if got := *a.shown(task).LagSeconds; got < 250 {
			t.Errorf("lag is %g s 5 minutes after the target went off", got)
		}
		b.start()
	})
}

func TestSchedule_FutureTimestampRunsImmediately(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, _ *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.halt()
		a.update(func(tx *state.Tx) error {
			run, _, err := tx.Run(state.Send, a.me, task, 1)
			if err != nil {
				return err
			}
			run.Started = time.Now().Add(365 * 24 * time.Hour)
			return tx.PutRun(run)
		})
		a.start()
		time.Sleep(2 * time.Second)
		if got := len(a.sentRuns(task)); got != 2 {
			t.Errorf("%d runs, want 2", got)
		}
	})
}

func TestLag_TaskStaysLateWhileSending(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		b.halt()
		a.write("photos", map[string]string{"big": blob(1, 1<<20)})
		time.Sleep(20 * time.Minute)
		a.volume.slow(16 << 10)
		b.start()
		time.Sleep(30 * time.Second)
		a.wantState(task, control.StateSending, "")
		late, err := a.Tasks(a.ctx(), control.TasksRequest{Late: true})
		if err != nil || len(late) != 1 {
			f.t.Errorf("late tasks = %+v, %v", late, err)
		}
		a.volume.slow(0)
		time.Sleep(2 * time.Minute)
	})
}

func TestHistory_OtherSourceDoesNotResolveFailure(t *testing.T) {
	now := time.Now()
	failed := state.Run{
		Record: task.Record{Task: "photos", Number: 1, Started: now}, Side: state.Receive, Peer: certs.ID{1},
		State: state.Failed,
	}
	done := state.Run{
		Record: task.Record{Task: "photos", Number: 2, Started: now.Add(time.Minute)}, Side: state.Receive,
		Peer: certs.ID{2}, State: state.Done,
	}
	withPair(t, 60, func(f *cluster, a, _ *member, _ string) {
		if err := a.store.Update(func(tx *state.Tx) error {
			return errors.Join(tx.PutRun(done), tx.PutRun(failed))
		}); err != nil {
			f.t.Fatal(err)
		}
		shown, err := a.History(a.ctx(), control.HistoryRequest{Receive: true})
		if err != nil || len(shown) != 2 || shown[1].MadeUpBy != 0 {
			f.t.Errorf("history is %+v, %v", shown, err)
		}
		time.Sleep(5 * time.Second)
	})
}
