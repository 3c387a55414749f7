package replicate

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// halfSentWith is like HalfSent but first calls prepare on the target.
func halfSentWith(t *testing.T, every int64, prepare func(b *meshtest.Member), test func(f *meshtest.Cluster, a, b *meshtest.Member, task string)) {
	t.Helper()
	meshtest.WithActiveRun(t, every, state.Sending, func(a, b *meshtest.Member) {
		a.Volume.Slow(256 << 10)
		prepare(b)
	}, test)
}

// checkpointed makes b keep the data of interrupted receives.
func checkpointed(b *meshtest.Member) { b.Volume.Kept.Most.Store(1 << 20) }

// allSent calls test when the first run is fully sent but only half applied.
func allSent(t *testing.T, every int64, test func(f *meshtest.Cluster, a, b *meshtest.Member, task string)) {
	t.Helper()
	meshtest.WithActiveRun(t, every, state.Committing, func(_, b *meshtest.Member) { b.Volume.Slow(256 << 10) }, test)
}

func theSource(a, _ *meshtest.Member) *meshtest.Member { return a }

func theTarget(_, b *meshtest.Member) *meshtest.Member { return b }

// testRecovery calls happen during a run and checks that replication recovers.
func testRecovery(t *testing.T, every int64, happen func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.HalfSent(t, every, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		happen(a, b)
		meshtest.WantRecovered(f.T, a, b)
	})
}

// testCrashRecovery takes one side down for five seconds during a run. It checks that the run is recorded as
// failed and that replication recovers.
func testCrashRecovery(t *testing.T, who func(a, b *meshtest.Member) *meshtest.Member) {
	t.Helper()
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		m := who(a, b)
		m.Crash()
		time.Sleep(5 * time.Second)
		m.Start()
		meshtest.WantRecovered(f.T, a, b)
		if got := a.RunLog(task)[0]; got != "1 full failed" {
			f.T.Errorf("first run: %s", got)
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
	testRecovery(t, 60, func(a, b *meshtest.Member) {
		a.Crash()
		b.Crash()
		time.Sleep(5 * time.Second)
		a.Start()
		time.Sleep(20 * time.Second)
		b.Start()
	})
}

func TestCrash_SourceRecoversBeforeNextInterval(t *testing.T) {
	testRecovery(t, 86400, func(a, _ *meshtest.Member) {
		a.Crash()
		a.Start()
	})
}

func TestCrash_TargetRecoversBeforeNextInterval(t *testing.T) {
	testRecovery(t, 86400, func(_, b *meshtest.Member) {
		b.Crash()
		b.Start()
	})
}

func TestRestart_SourceRecoversBeforeNextInterval(t *testing.T) {
	testRecovery(t, 86400, func(a, _ *meshtest.Member) { a.Restart() })
}

func TestRestart_TargetDuringRun(t *testing.T) {
	testRecovery(t, 60, func(_, b *meshtest.Member) { b.Restart() })
}

//test:full
func TestCrash_AfterStreamIsSent(t *testing.T) {
	for who, name := range []string{"source", "target"} {
		t.Run(name, func(t *testing.T) {
			allSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
				t := f.T
				f.Nodes[who].Crash()
				f.Nodes[who].Start()
				meshtest.WantRecovered(t, a, b)
			})
		})
	}
}

//test:full
func TestRun_RecoversFromCrash(t *testing.T) {
	for _, after := range []time.Duration{0, 3 * time.Second, 9 * time.Second} {
		for who, name := range []string{"source", "target"} {
			t.Run(name+" after "+after.String(), func(t *testing.T) {
				meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
					t := f.T
					a, b := f.Nodes[0], f.Nodes[1]
					meshtest.PairNodes(a, b)
					a.NewBigShare("photos")
					a.Volume.Slow(512 << 10)
					b.Volume.Slow(256 << 10)
					a.Add("photos", b, 60)
					time.Sleep(after)
					f.Nodes[who].Crash()
					f.Nodes[who].Start()
					meshtest.WantRecovered(t, a, b)
				})
			})
		}
	}
}

func TestStart_SweepsStaging(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, _, b *meshtest.Member, _ string) {
		t := f.T
		if err := b.Fake.LeaveStaging("run-7"); err != nil {
			t.Fatal(err)
		}
		b.Restart()
		if left, err := b.Fake.Sweep(b.Ctx()); len(left) > 0 || err != nil {
			t.Errorf("staging holds %v, %v", left, err)
		}
	})
}

func TestStart_PoolIsUsableAfterFailedSweep(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		b.Halt()
		b.Fake.Inject(meshtest.Fault("Sweep"))
		b.Start()
		time.Sleep(50 * time.Second)
		b.WantReplicaOf(a, "photos")
		if got := a.Last(task).Result; got != control.ResultOK && got != control.ResultUnchanged {
			t.Errorf("newest run is %s", got)
		}
	})
}

func TestRestart_OutcomeQueryIsNotLoggedAsFailure(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Restart()
		meshtest.WantRecovered(f.T, a, b)
		if b.LogContains("code=no_parent") {
			f.T.Error("the target logged the outcome query as a failure")
		}
	})
}
