package replicate

import (
	"errors"
	"slices"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// changeFor changes the share "photos" every 30 s for the duration d.
func changeFor(m *meshtest.Member, d time.Duration) {
	m.T.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(30*time.Second, time.Until(end))) {
		m.Write("photos", map[string]string{"time": time.Now().String()})
	}
}

func TestSchedule_KeepsInterval(t *testing.T) {
	meshtest.WithPair(t, 120, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		t := f.T
		changeFor(a, 9*time.Minute)
		runs := a.SentRuns(task)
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

func TestSchedule_BacksOffWhileTargetIsOffline(t *testing.T) {
	meshtest.WithPair(t, 600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Halt()
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(20 * time.Minute)
		runs := a.SentRuns(task)
		if n := len(runs); n < 4 || n > 30 {
			t.Errorf("%d runs in 20 minutes of silence", n)
		}
		if gap := runs[0].Started.Sub(runs[1].Started); gap > 11*time.Minute {
			t.Errorf("%s from one try to the next", gap)
		}
		a.WantFailure(task, problem.CodePeerUnreachable, "nas-b did not answer at 10.0.0.2:7945 (timeout 5s).")
		a.WantState(task, control.StateLate, "nas-b did not answer at 10.0.0.2:7945 (timeout 5s)")
		a.WantWarning(control.Degraded, "nas-b has been offline for ")
		if got := len(a.SnapshotsOf()); got != 2 {
			t.Errorf("%d source snapshots, want the parent and one to send", got)
		}
		b.Start()
		time.Sleep(20 * time.Second)
		b.WantReplicaOf(a, "photos")
		a.WantState(task, control.StateOK, "")
		if w := a.Overview().Warnings; len(w) != 0 {
			t.Errorf("warnings: %+v", w)
		}
		if got := a.SentRuns(task)[0].Kind; got != state.Incremental {
			t.Errorf("the catch-up run is %s, want incremental", got)
		}
	})
}

func TestReplicate_RecoversFromPartition(t *testing.T) {
	const long = 10 * time.Minute // a day behaves the same but takes minutes to simulate
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		f.Cut(a, b)
		a.Write("photos", map[string]string{"two": "changed"})
		f.Advance(long)
		if got := quantity.Seconds(*a.Shown(task).LagSeconds); got < long || got > long+5*time.Minute {
			t.Errorf("lag is %s during the partition", got)
		}
		f.DropPackets(nil)
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
		if got := *a.Shown(task).LagSeconds; got > 61 {
			t.Errorf("lag is %g s after the partition", got)
		}
	})
}

func TestRun_SurvivesShortOutage(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		f.Cut(a, b)
		time.Sleep(4 * time.Second)
		f.DropPackets(nil)
		time.Sleep(30 * time.Second)
		a.WantHistory(task, "1 full ok")
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_RecoversFromLongOutage(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		f.Cut(a, b)
		time.Sleep(2 * time.Minute)
		f.DropPackets(nil)
		meshtest.WantRecovered(t, a, b)
	})
}

func TestLag_GrowsUntilNextCommit(t *testing.T) {
	meshtest.WithPair(t, 600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		if got := a.Shown(task).LagSeconds; got != nil {
			t.Errorf("lag before the first run is %g s, want none", *got)
		}
		time.Sleep(5 * time.Minute)
		here, there := *a.Shown(task).LagSeconds, *b.Overview().Receive[0].LagSeconds
		if here < 299 || here > 301 || there < 299 || there > 301 {
			t.Errorf("lag is %g s on the source, %g s on the target", here, there)
		}
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(5*time.Minute + 10*time.Second)
		here, there = *a.Shown(task).LagSeconds, *b.Overview().Receive[0].LagSeconds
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
			meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
				t := f.T
				a, b := f.Nodes[0], f.Nodes[1]
				a.Halt()
				a.SetSkew(skew)
				a.Start()
				meshtest.PairNodes(a, b)
				time.Sleep(5 * time.Second) // let the peers exchange status
				a.NewShare("photos", map[string]string{"one": "1"})
				a.Add("photos", b, 600)
				time.Sleep(time.Minute)
				st := b.Overview()
				if r := st.Receive[0]; r.State != control.StateOK || *r.LagSeconds < 59 || *r.LagSeconds > 61 {
					t.Errorf("the replica is %s: %q, with a lag of %g s", r.State, r.Reason, *r.LagSeconds)
				}
				if w := st.Warnings; len(w) != 1 || w[0].Text.String() != want {
					t.Errorf("warnings are %+v", w)
				}
			})
		})
	}
}

func TestLag_RecoversFromFutureTimestamp(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Halt()
		a.Update(func(tx *state.Tx) error { // simulate a clock that was a year ahead
			return tx.ChangeTask(task, func(t *state.Task) { t.FreshAt = time.Now().Add(365 * 24 * time.Hour) })
		})
		a.Start()
		time.Sleep(2 * time.Minute)
		b.Halt()
		time.Sleep(5 * time.Minute)
		if got := *a.Shown(task).LagSeconds; got < 250 {
			t.Errorf("lag is %g s 5 minutes after the target went off", got)
		}
		b.Start()
	})
}

func TestSchedule_FutureTimestampRunsImmediately(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Halt()
		a.Update(func(tx *state.Tx) error {
			run, _, err := tx.Run(state.Send, a.Me, task, 1)
			if err != nil {
				return err
			}
			run.Started = time.Now().Add(365 * 24 * time.Hour)
			return tx.PutRun(run)
		})
		a.Start()
		time.Sleep(2 * time.Second)
		if got := len(a.SentRuns(task)); got != 2 {
			t.Errorf("%d runs, want 2", got)
		}
	})
}

func TestLag_TaskStaysLateWhileSending(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		b.Halt()
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		f.Advance(20 * time.Minute)
		a.Volume.Slow(16 << 10)
		b.Start()
		time.Sleep(30 * time.Second)
		a.WantState(task, control.StateSending, "")
		late, err := a.Tasks(a.Ctx(), control.TasksRequest{Late: true})
		if err != nil || len(late) != 1 {
			f.T.Errorf("late tasks = %+v, %v", late, err)
		}
		a.Volume.Slow(0)
		time.Sleep(2 * time.Minute)
	})
}

func TestHistory_OtherSourceDoesNotResolveFailure(t *testing.T) {
	now := time.Now()
	failed := state.Run{
		Task: "photos", Number: 1, Started: now, Side: state.Receive, Peer: certs.ID{1},
		State: state.Failed,
	}
	done := state.Run{
		Task: "photos", Number: 2, Started: now.Add(time.Minute), Side: state.Receive,
		Peer: certs.ID{2}, State: state.Done,
	}
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		if err := a.Store.Update(func(tx *state.Tx) error {
			return errors.Join(tx.PutRun(done), tx.PutRun(failed))
		}); err != nil {
			f.T.Fatal(err)
		}
		shown, err := a.History(a.Ctx(), control.HistoryRequest{Receive: true})
		if err != nil || len(shown) != 2 || shown[1].MadeUpBy != 0 {
			f.T.Errorf("history is %+v, %v", shown, err)
		}
		time.Sleep(5 * time.Second)
	})
}

func TestHistory_TrimKeepsNewestRuns(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		changeFor(a, 5*time.Minute+5*time.Second)
		for _, m := range []*meshtest.Member{a, b} {
			if err := m.Store.TrimRuns(2); err != nil {
				f.T.Fatal(err)
			}
		}
		sent, received := a.RunLog(task), b.Received("photos@nas-a")
		if len(sent) != 2 || !slices.Equal(sent, received) || sent[1] != "6 incremental ok" {
			f.T.Errorf("source history = %q, target history = %q", sent, received)
		}
	})
}
