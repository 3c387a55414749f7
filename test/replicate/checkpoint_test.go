package replicate

import (
	"slices"
	"testing"
	"time"

	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// corrupt changes every checkpoint's fingerprint so that it no longer matches its stream.
func corrupt(c *meshtest.Checkpoints) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	for id, b := range c.Begun {
		b.At.Fingerprint[0]++
		c.Begun[id] = b
	}
}

func resumed(c *meshtest.Checkpoints) int {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return c.ResumeCount
}

// withInterruptedFanout interrupts the first run to two targets at the same checkpoint, calls between, lets the
// runs resume and calls test.
func withInterruptedFanout(t *testing.T, between func(to []*meshtest.Member), test func(a *meshtest.Member, to []*meshtest.Member, tasks []string)) {
	t.Helper()
	meshtest.WithFanout(t, 2, 60, func(a *meshtest.Member) {
		meshtest.ThrottledShare(256 << 10)(a)
		for _, m := range a.Cluster.Nodes {
			m.Volume.Kept.Most.Store(1 << 20)
		}
		a.Restart() // reopens the pool
	}, func(_ *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		time.Sleep(7 * time.Second)
		a.SwitchService(false)
		a.Restart()
		between(to)
		time.Sleep(time.Minute) // the tasks have different retry times
		a.SwitchService(true)
		time.Sleep(20 * time.Second)
		test(a, to, tasks)
	})
}

func TestCheckpoint_RunsResumeTogether(t *testing.T) {
	withInterruptedFanout(t, func([]*meshtest.Member) {}, func(a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		for i, m := range to {
			m.WantReplicaOf(a, "photos")
			second := a.Run(state.Send, tasks[i], 2)
			if resumed(m.Volume.Kept) != 1 || second.ResumedBytes == 0 ||
				!slices.Equal(second.Together, withoutTask(tasks, tasks[i])) {
				a.T.Errorf("the second run of %s: %+v", tasks[i], second)
			}
		}
		if got := sends(a); got != 2 {
			a.T.Errorf("%d sends, want one interrupted and one resumed", got)
		}
	})
}

//test:full
func TestCheckpoint_MismatchRestartsRun(t *testing.T) {
	meshtest.SkipIfRace(t)
	withInterruptedFanout(t, func(to []*meshtest.Member) {
		for _, m := range to {
			corrupt(m.Volume.Kept)
		}
	}, func(a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		time.Sleep(time.Minute)
		for i, m := range to {
			m.WantReplicaOf(a, "photos")
			if second := a.Run(state.Send, tasks[i], 2); second.State != state.Done || second.ResumedBytes != 0 {
				a.T.Errorf("run 2 of %s = %+v, want a success from the beginning", tasks[i], second)
			}
		}
		if got := sends(a); got < 3 {
			a.T.Errorf("%d sends, want one interrupted, one mismatched and one complete", got)
		}
	})
}

func TestResume_SnapshotSurvivesFailedAttempts(t *testing.T) {
	halfSentWith(t, 600, checkpointed, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		begun := a.Run(state.Send, task, 1).SnapshotUUID
		b.Crash()
		a.Cluster.Advance(10 * time.Minute)
		if tries := len(a.RunLog(task)); tries < 3 {
			a.T.Errorf("%d runs while the target was off", tries)
		}
		b.Start()
		time.Sleep(3 * time.Minute)
		b.WantReplicaOf(a, "photos")
		newest := b.Committed(a, "photos")[0]
		if newest.Snapshot != begun {
			a.T.Errorf("snapshot %s was sent, %s had been begun", newest.Snapshot, begun)
		}
	})
}
