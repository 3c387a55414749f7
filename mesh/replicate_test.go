package mesh

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// withPair runs test on two paired nodes with a task that replicates the share "photos" from a to b.
func withPair(t *testing.T, every int64, test func(f *cluster, a, b *member, task string)) {
	t.Helper()
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "1", "two": "2"})
		test(f, a, b, a.add("photos", b, every))
	})
}

// withTwoTargets runs test on a source, a, that is paired with two targets.
func withTwoTargets(t *testing.T, test func(f *cluster, a, b, c *member)) {
	t.Helper()
	withCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(a, c)
		test(f, a, b, c)
	})
}

func TestReplicate_FullThenIncremental(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		b.wantReplicaOf(a, "photos")
		a.write("photos", map[string]string{"two": "changed", "three": "3"})
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
		time.Sleep(2 * time.Minute) // nothing changes
		a.wantHistory(task, "1 full ok", "2 incremental ok")
		b.wantReceived("photos@nas-a", "1 full ok", "2 incremental ok")
	})
}

func TestReplicate_UnchangedShareSendsNothing(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		snapshots := len(a.snapshots())
		if _, err := a.RunTask(a.ctx(), control.RunTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if got := len(a.snapshots()); got != snapshots {
			t.Errorf("%d source snapshots, want %d", got, snapshots)
		}
		if got := len(b.committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica, want 1", got)
		}
		a.wantHistory(task, "1 full ok", "2 unchanged") // requested runs are always recorded
		b.wantReceived("photos@nas-a", "1 full ok")
		if r := a.last(task); r.DataBytes != 0 || r.StreamBytes != 0 || r.MetaOutBytes+r.MetaInBytes > 2048 {
			t.Errorf("%d data bytes, %d of meta out and %d in", r.DataBytes, r.MetaOutBytes, r.MetaInBytes)
		}
	})
}

// Neither side writes to its store for an unchanged share, yet both report the correct lag, even after a
// restart.
func TestReplicate_UnchangedShareLetsDisksSleep(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(time.Minute)
		before := []uint64{a.store.Updates(), b.store.Updates()}
		time.Sleep(30 * time.Minute)
		if now := []uint64{a.store.Updates(), b.store.Updates()}; !slices.Equal(now, before) {
			t.Errorf("updates of the stores: %d, and %d half an hour ago", now, before)
		}
		wantFresh := func() {
			t.Helper()
			replicas, err := b.Replicas(b.ctx(), control.Where{})
			if lag := *a.shown(task).LagSeconds; err != nil || lag > 70 || *replicas[0].LagSeconds > 70 {
				t.Errorf("lag on the source is %g s, on the target %+v, %v", lag, replicas, err)
			}
		}
		wantFresh()
		a.wantState(task, control.StateOK, "")
		if last := a.shown(task).Last; last.Result != control.ResultUnchanged || time.Since(last.Ended) > time.Minute {
			t.Errorf("last is %+v", *last)
		}
		a.restart()
		b.restart() // before the next run
		wantFresh()
	})
}

func TestReplicate_FileDeletion(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, _ string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if err := a.fake.RemoveFile("photos", "one"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestReplicate_BothDirections(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, _ string) {
		t := f.t
		if _, err := a.AllowPool(a.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		b.newShare("photos", map[string]string{"other": "share of the same name"})
		back := b.add("photos", a, 60)
		time.Sleep(170 * time.Second)
		b.wantReplicaOf(a, "photos")
		a.wantReplicaOf(b, "photos")
		b.wantHistory(back, "1 full ok")
	})
}

func TestReplicate_TwoTargets(t *testing.T) {
	skipIfRace(t)
	withTwoTargets(t, func(f *cluster, a, b, c *member) {
		t := f.t
		a.newShare("photos", map[string]string{"one": "1"})
		toB, toC := a.add("photos", b, 60), a.add("photos", c, 90)
		for i := range 6 {
			time.Sleep(47 * time.Second)
			a.write("photos", map[string]string{"n": fmt.Sprint(i)})
		}
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
		c.wantReplicaOf(a, "photos")
		for _, task := range []string{toB, toC} {
			for _, r := range a.history(task)[1:] {
				if r[len(r)-2:] != "ok" && r[len(r)-9:] != "unchanged" {
					t.Errorf("%s: run %s", task, r)
				}
			}
			if got := a.last(task).Kind; got == "full" {
				t.Errorf("%s ended with a full send", task)
			}
		}
	})
}

func TestReplicate_UnchangedShareWithTwoTargets(t *testing.T) {
	withTwoTargets(t, func(f *cluster, a, b, c *member) {
		t := f.t
		a.newShare("photos", map[string]string{"one": "1"})
		toB, toC := a.add("photos", b, 60), a.add("photos", c, 60)
		time.Sleep(150 * time.Second)
		for _, task := range []string{toB, toC} {
			a.wantHistory(task, "1 full ok")
			if got := a.shown(task).Last.Result; got != control.ResultUnchanged {
				t.Errorf("%s: %s", task, got)
			}
		}
	})
}

func TestLostDatabase_SourceContinuesIncrementally(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.write("photos", map[string]string{"two": "changed"})
		a.loseDatabase()
		time.Sleep(5 * time.Second)
		a.wantHistory(task, "1000 incremental ok")
		b.wantReplicaOf(a, "photos")
	})
}

// The task must report its base even though it has nothing to send.
func TestLostDatabase_TaskReportsBase(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.loseState()
		inv, err := b.Invite(b.ctx(), control.CreateInvite{ReceiveInto: "tank"})
		if err != nil {
			f.t.Fatal(err)
		}
		if _, err := a.API.Join(a.ctx(), control.JoinMesh{Code: inv.Code, Address: b.address()}); err != nil {
			f.t.Fatal(err)
		}
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.wantHistory(task, "1 unchanged")
		if shown, err := a.Task(a.ctx(), control.TaskRequest{Task: task}); err != nil || shown.Base == "" {
			f.t.Errorf("the base is %q, %v", shown.Base, err)
		}
	})
}

func TestLostDatabase_TargetKeepsReplicas(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.loseDatabase()
		found, err := b.Replicas(b.ctx(), control.Where{})
		if err != nil || len(found) != 1 || found[0].Share != "photos" || *found[0].Snapshots != 1 {
			t.Errorf("replicas are %+v, %v", found, err)
		}
		pairNodes(a, b)
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		if got := a.history(task); got[len(got)-1] == "1 full ok" || a.last(task).Kind == "full" {
			t.Errorf("history: %q", got)
		}
		b.wantReplicaOf(a, "photos")
	})
}
