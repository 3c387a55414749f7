package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// halfSent calls test halfway through sending a first run of 2 MiB that takes 8 s.
func halfSent(t *testing.T, every int64, test func(f *cluster, a, b *member, task string)) {
	t.Helper()
	withActiveRun(t, every, state.Sending, func(a, _ *member) { a.volume.slow(256 << 10) }, test)
}

// halfSentWith is like halfSent but first calls prepare on the target.
func halfSentWith(t *testing.T, every int64, prepare func(b *member), test func(f *cluster, a, b *member, task string)) {
	t.Helper()
	withActiveRun(t, every, state.Sending, func(a, b *member) {
		a.volume.slow(256 << 10)
		prepare(b)
	}, test)
}

// checkpointed makes b keep the data of interrupted receives.
func checkpointed(b *member) { b.volume.kept.most.Store(1 << 20) }

// allSent calls test when the first run is fully sent but only half applied.
func allSent(t *testing.T, every int64, test func(f *cluster, a, b *member, task string)) {
	t.Helper()
	withActiveRun(t, every, state.Committing, func(_, b *member) { b.volume.slow(256 << 10) }, test)
}

func withActiveRun(
	t *testing.T, every int64, want state.RunState, slow func(a, b *member), test func(f *cluster, a, b *member, task string),
) {
	t.Helper()
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newBigShare("photos")
		slow(a, b)
		task := a.add("photos", b, every)
		time.Sleep(5 * time.Second)
		here, there := a.asSent(task, 1).State, b.run(state.Receive, task, 1).State
		if here != want || there != state.Sending {
			t.Fatalf("the run is %s on the source, %s on the target", here, there)
		}
		test(f, a, b, task)
	})
}

// wantRecovered waits up to two minutes for all open runs to resolve without operator action, then checks that
// b has exactly one, current snapshot of the share.
func wantRecovered(t *testing.T, a, b *member) {
	t.Helper()
	for range 24 {
		if len(b.committed(a, "photos")) > 0 && len(a.recorded().open)+len(b.recorded().open) == 0 {
			break
		}
		time.Sleep(5 * time.Second)
	}
	time.Sleep(time.Second)
	b.wantReplicaOf(a, "photos")
	if got := len(b.committed(a, "photos")); got != 1 {
		t.Errorf("%d snapshots in the replica, want 1", got)
	}
}

func theSource(a, _ *member) *member { return a }

func theTarget(_, b *member) *member { return b }

// testRecovery calls happen during a run and checks that replication recovers.
func testRecovery(t *testing.T, every int64, happen func(a, b *member)) {
	t.Helper()
	halfSent(t, every, func(f *cluster, a, b *member, _ string) {
		happen(a, b)
		wantRecovered(f.t, a, b)
	})
}

// testCrashRecovery takes one side down for five seconds during a run. It checks that the run is recorded as
// failed and that replication recovers.
func testCrashRecovery(t *testing.T, who func(a, b *member) *member) {
	t.Helper()
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		m := who(a, b)
		m.crash()
		time.Sleep(5 * time.Second)
		m.start()
		wantRecovered(f.t, a, b)
		if got := a.history(task)[0]; got != "1 full failed" {
			f.t.Errorf("first run: %s", got)
		}
	})
}

func TestCrash_TargetDuringRun(t *testing.T) {
	testCrashRecovery(t, theTarget)
}

func TestCrash_SourceDuringRun(t *testing.T) {
	testCrashRecovery(t, theSource)
}

func TestCrash_BothSidesDuringRun(t *testing.T) {
	testRecovery(t, 60, func(a, b *member) {
		a.crash()
		b.crash()
		time.Sleep(5 * time.Second)
		a.start()
		time.Sleep(20 * time.Second)
		b.start()
	})
}

func TestCrash_SourceRecoversBeforeNextInterval(t *testing.T) {
	testRecovery(t, 86400, func(a, _ *member) {
		a.crash()
		a.start()
	})
}

func TestCrash_TargetRecoversBeforeNextInterval(t *testing.T) {
	testRecovery(t, 86400, func(_, b *member) {
		b.crash()
		b.start()
	})
}

func TestRestart_SourceRecoversBeforeNextInterval(t *testing.T) {
	testRecovery(t, 86400, func(a, _ *member) { a.restart() })
}

func TestRestart_TargetDuringRun(t *testing.T) {
	testRecovery(t, 60, func(_, b *member) { b.restart() })
}

func TestCrash_AfterStreamIsSent(t *testing.T) {
	for who, name := range []string{"source", "target"} {
		t.Run(name, func(t *testing.T) {
			allSent(t, 60, func(f *cluster, a, b *member, _ string) {
				t := f.t
				f.nodes[who].crash()
				f.nodes[who].start()
				wantRecovered(t, a, b)
			})
		})
	}
}

func TestRun_RecoversFromCrash(t *testing.T) {
	for _, after := range []time.Duration{0, 3 * time.Second, 9 * time.Second} {
		for who, name := range []string{"source", "target"} {
			t.Run(name+" after "+after.String(), func(t *testing.T) {
				withCluster(t, 2, func(f *cluster) {
					t := f.t
					a, b := f.nodes[0], f.nodes[1]
					pairNodes(a, b)
					a.newBigShare("photos")
					a.volume.slow(512 << 10)
					b.volume.slow(256 << 10)
					a.add("photos", b, 60)
					time.Sleep(after)
					f.nodes[who].crash()
					f.nodes[who].start()
					wantRecovered(t, a, b)
				})
			})
		}
	}
}

func TestStart_SweepsStaging(t *testing.T) {
	withPair(t, 60, func(f *cluster, _, b *member, _ string) {
		t := f.t
		if err := b.fake.LeaveStaging("run-7"); err != nil {
			t.Fatal(err)
		}
		b.restart()
		if left, err := b.fake.Sweep(b.ctx()); len(left) > 0 || err != nil {
			t.Errorf("staging holds %v, %v", left, err)
		}
	})
}

func TestStart_PoolIsUsableAfterFailedSweep(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		b.halt()
		b.fake.Inject(fault("Sweep"))
		b.start()
		time.Sleep(50 * time.Second)
		b.wantReplicaOf(a, "photos")
		if got := a.last(task).Result; got != control.ResultOK && got != control.ResultUnchanged {
			t.Errorf("newest run is %s", got)
		}
	})
}

func TestRestart_OutcomeQueryIsNotLoggedAsFailure(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, _ string) {
		a.restart()
		wantRecovered(f.t, a, b)
		if b.logContains("code=no_parent") {
			f.t.Error("the target logged the outcome query as a failure")
		}
	})
}
