package replicate

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// dropCommitAck drops b's acknowledgement of its next commit, and all its later packets.
func dropCommitAck(f *meshtest.Cluster, a, b *meshtest.Member) {
	before := len(b.Committed(a, "photos"))
	f.MuteWhen(b, func() bool { return len(b.Committed(a, "photos")) > before })
}

func TestLostAck_ResolvedWithoutResending(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		dropCommitAck(f, a, b)
		time.Sleep(12 * time.Second) // the watchdog gives up after 10 s
		b.WantReceived("photos@nas-a", "1 full ok")
		a.WantHistory(task, "1 full running")
		f.DropPackets(nil)
		time.Sleep(time.Minute)
		a.WantHistory(task, "1 full ok")
		if got := len(b.Committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica, want 1", got)
		}
	})
}

func TestLostAck_ResolvedAfterShareChanged(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Write("photos", map[string]string{"two": "changed"})
		dropCommitAck(f, a, b)
		time.Sleep(68 * time.Second)
		a.WantHistory(task, "1 full ok", "2 incremental running")
		f.DropPackets(nil)
		a.Write("photos", map[string]string{"two": "changed again"})
		time.Sleep(time.Minute)
		a.WantHistory(task, "1 full ok", "2 incremental ok", "3 incremental ok")
		b.WantReplicaOf(a, "photos")
		if s := b.Committed(a, "photos"); s[2].Parent != s[1].Snapshot {
			t.Error("the snapshot whose answer was lost was not the base of the next")
		}
	})
}

// testLostAckWithCrash crashes one side after a lost commit acknowledgement and checks that the run is
// eventually recorded as successful.
func testLostAckWithCrash(t *testing.T, who func(a, b *meshtest.Member) *meshtest.Member) {
	t.Helper()
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		dropCommitAck(f, a, b)
		time.Sleep(5 * time.Second)
		a.WantHistory(task, "1 full running")
		m := who(a, b)
		m.Crash()
		f.DropPackets(nil)
		m.Start()
		time.Sleep(2 * time.Minute)
		if got := a.RunLog(task); got[0] != "1 full ok" || a.Last(task).Result != control.ResultUnchanged {
			f.T.Errorf("history: %q", got)
		}
	})
}

func TestLostAck_ResolvedAfterSourceCrash(t *testing.T) {
	testLostAckWithCrash(t, theSource)
}

func TestLostAck_ResolvedAfterTargetCrash(t *testing.T) {
	testLostAckWithCrash(t, theTarget)
}

func TestRun_FailsWhenEndMessageIsLost(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		f.MuteWhen(a, func() bool { return a.AsSent(task, 1).State == state.Committing })
		time.Sleep(20 * time.Second) // long enough for the connection to time out
		f.DropPackets(nil)
		time.Sleep(2 * time.Minute)
		if got := a.RunLog(task); got[0] != "1 full failed" || a.Last(task).Result != control.ResultOK {
			t.Errorf("history: %q", got)
		}
		b.WantReplicaOf(a, "photos")
	})
}

func TestLostAck_UnchangedRunStaysConsistent(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(30 * time.Second)
		f.MuteWhen(b, func() bool { return b.Run(state.Receive, task, 2).State == state.Done })
		time.Sleep(50 * time.Second)
		f.DropPackets(nil)
		time.Sleep(2 * time.Minute)
		a.WantState(task, control.StateOK, "")
	})
}

func TestLostAck_ShownInProgress(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		dropCommitAck(f, a, b)
		time.Sleep(20 * time.Second)
		p, err := a.RunAt(task, 1)
		if err != nil || p.Result != control.ResultRunning ||
			p.Reason.String() != "the answer of nas-b was lost; the next run asks for it" {
			t.Errorf("progress is %+v, %v", p, err)
		}
		if _, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		if p, err = a.RunAt(task, 1); err != nil || p.Result != control.ResultFailed {
			t.Errorf("run of the disabled task = %+v, %v; want failed", p, err)
		}
		if _, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		f.DropPackets(nil)
		time.Sleep(time.Minute)
	})
}

// testLostAckAfterRetry interrupts a half-sent run, drops the commit acknowledgement of the retry and changes the
// share. It checks that both snapshots reach the target.
func testLostAckAfterRetry(f *meshtest.Cluster, a, b *meshtest.Member) {
	f.T.Helper()
	a.Crash()
	before := len(b.Committed(a, "photos"))
	dropCommitAck(f, a, b)
	a.Start()
	for range 60 {
		time.Sleep(time.Second)
		if len(b.Committed(a, "photos")) > before {
			break
		}
	}
	time.Sleep(20 * time.Second) // the source stops waiting for the acknowledgement
	a.Write("photos", map[string]string{"new": "since"})
	f.DropPackets(nil)
	time.Sleep(3 * time.Minute)
	b.WantReplicaOf(a, "photos")
	if got := len(b.Committed(a, "photos")); got != before+2 {
		f.T.Errorf("received %d snapshots, want the interrupted one and a new one: %q",
			got-before, a.RunLog("photos-nas-b"))
	}
}

func TestResume_LostCommitAck(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) { testLostAckAfterRetry(f, a, b) })
}

func TestResume_LostCommitAckOfIncrementalRun(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(30 * time.Second)
		a.Volume.Slow(256 << 10)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 2<<20)})
		time.Sleep(35 * time.Second)
		testLostAckAfterRetry(f, a, b)
	})
}
