package mesh

import (
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// muteWhen drops all packets from m once done returns true.
func (f *cluster) muteWhen(m *member, done func() bool) {
	f.dropPackets(func(p simnet.Packet) bool { return m.sent(p) && done() })
}

// dropCommitAck drops b's acknowledgement of its next commit, and all its later packets.
func (f *cluster) dropCommitAck(a, b *member) {
	before := len(b.committed(a, "photos"))
	f.muteWhen(b, func() bool { return len(b.committed(a, "photos")) > before })
}

func TestLostAck_ResolvedWithoutResending(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		f.dropCommitAck(a, b)
		time.Sleep(12 * time.Second) // the watchdog gives up after 10 s
		b.wantReceived("photos@nas-a", "1 full ok")
		a.wantHistory(task, "1 full running")
		f.dropPackets(nil)
		time.Sleep(time.Minute)
		a.wantHistory(task, "1 full ok")
		if got := len(b.committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica, want 1", got)
		}
	})
}

func TestLostAck_ResolvedAfterShareChanged(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.write("photos", map[string]string{"two": "changed"})
		f.dropCommitAck(a, b)
		time.Sleep(68 * time.Second)
		a.wantHistory(task, "1 full ok", "2 incremental running")
		f.dropPackets(nil)
		a.write("photos", map[string]string{"two": "changed again"})
		time.Sleep(time.Minute)
		a.wantHistory(task, "1 full ok", "2 incremental ok", "3 incremental ok")
		b.wantReplicaOf(a, "photos")
		if s := b.committed(a, "photos"); s[2].Parent != s[1].Snapshot {
			t.Error("the snapshot whose answer was lost was not the base of the next")
		}
	})
}

// testLostAckWithCrash crashes one side after a lost commit acknowledgement and checks that the run is
// eventually recorded as successful.
func testLostAckWithCrash(t *testing.T, who func(a, b *member) *member) {
	t.Helper()
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		f.dropCommitAck(a, b)
		time.Sleep(5 * time.Second)
		a.wantHistory(task, "1 full running")
		m := who(a, b)
		m.crash()
		f.dropPackets(nil)
		m.start()
		time.Sleep(2 * time.Minute)
		if got := a.history(task); got[0] != "1 full ok" || a.last(task).Result != control.ResultUnchanged {
			f.t.Errorf("history: %q", got)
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
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		f.muteWhen(a, func() bool { return a.asSent(task, 1).State == state.Committing })
		time.Sleep(20 * time.Second) // long enough for the connection to time out
		f.dropPackets(nil)
		time.Sleep(2 * time.Minute)
		if got := a.history(task); got[0] != "1 full failed" || a.last(task).Result != control.ResultOK {
			t.Errorf("history: %q", got)
		}
		b.wantReplicaOf(a, "photos")
	})
}

func TestLostAck_UnchangedRunStaysConsistent(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(30 * time.Second)
		f.muteWhen(b, func() bool { return b.run(state.Receive, task, 2).State == state.Done })
		time.Sleep(50 * time.Second)
		f.dropPackets(nil)
		time.Sleep(2 * time.Minute)
		a.wantState(task, control.StateOK, "")
	})
}

func TestLostAck_ShownInProgress(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		f.dropCommitAck(a, b)
		time.Sleep(20 * time.Second)
		p, err := a.RunAt(task, 1)
		if err != nil || p.Result != control.ResultRunning ||
			p.Reason != "the answer of nas-b was lost; the next run asks for it" {
			t.Errorf("progress is %+v, %v", p, err)
		}
		if _, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		if p, err = a.RunAt(task, 1); err != nil || p.Result != control.ResultFailed {
			t.Errorf("run of the disabled task = %+v, %v; want failed", p, err)
		}
		if _, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		f.dropPackets(nil)
		time.Sleep(time.Minute)
	})
}

// testLostAckAfterRetry interrupts a half-sent run, drops the commit acknowledgement of the retry and changes the
// share. It checks that both snapshots reach the target.
func testLostAckAfterRetry(f *cluster, a, b *member) {
	f.t.Helper()
	a.crash()
	before := len(b.committed(a, "photos"))
	f.dropCommitAck(a, b)
	a.start()
	for range 60 {
		time.Sleep(time.Second)
		if len(b.committed(a, "photos")) > before {
			break
		}
	}
	time.Sleep(20 * time.Second) // the source stops waiting for the acknowledgement
	a.write("photos", map[string]string{"new": "since"})
	f.dropPackets(nil)
	time.Sleep(3 * time.Minute)
	b.wantReplicaOf(a, "photos")
	if got := len(b.committed(a, "photos")); got != before+2 {
		f.t.Errorf("received %d snapshots, want the interrupted one and a new one: %q",
			got-before, a.history("photos-nas-b"))
	}
}

func TestResume_LostCommitAck(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, _ string) { testLostAckAfterRetry(f, a, b) })
}

func TestResume_LostCommitAckOfIncrementalRun(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, _ string) {
		time.Sleep(30 * time.Second)
		a.volume.slow(256 << 10)
		a.write("photos", map[string]string{"big": blob(1, 2<<20)})
		time.Sleep(35 * time.Second)
		testLostAckAfterRetry(f, a, b)
	})
}
