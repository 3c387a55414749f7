package replicate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestReplicate_FullThenIncremental(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		b.WantReplicaOf(a, "photos")
		a.Write("photos", map[string]string{"two": "changed", "three": "3"})
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
		time.Sleep(2 * time.Minute) // nothing changes
		a.WantHistory(task, "1 full ok", "2 incremental ok")
		b.WantReceived("photos@nas-a", "1 full ok", "2 incremental ok")
	})
}

func TestReplicate_UnchangedShareSendsNothing(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		snapshots := len(a.SnapshotsOf())
		if _, err := a.RunTask(a.Ctx(), control.RunTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if got := len(a.SnapshotsOf()); got != snapshots {
			t.Errorf("%d source snapshots, want %d", got, snapshots)
		}
		if got := len(b.Committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica, want 1", got)
		}
		a.WantHistory(task, "1 full ok", "2 unchanged") // requested runs are always recorded
		b.WantReceived("photos@nas-a", "1 full ok")
		if r := a.Last(task); r.DataBytes != 0 || r.StreamBytes != 0 || r.MetaOutBytes+r.MetaInBytes > 2048 {
			t.Errorf("%d data bytes, %d of meta out and %d in", r.DataBytes, r.MetaOutBytes, r.MetaInBytes)
		}
	})
}

// Neither side writes to its store for an unchanged share, yet both report the correct lag, even after a
// restart.
//
//test:full
func TestReplicate_UnchangedShareLetsDisksSleep(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(time.Minute)
		before := []uint64{a.Store.Updates(), b.Store.Updates()}
		time.Sleep(30 * time.Minute)
		if now := []uint64{a.Store.Updates(), b.Store.Updates()}; !slices.Equal(now, before) {
			t.Errorf("updates of the stores: %d, and %d half an hour ago", now, before)
		}
		wantFresh := func() {
			t.Helper()
			replicas, err := b.Replicas(b.Ctx(), control.Where{})
			if lag := *a.Shown(task).LagSeconds; err != nil || lag > 70 || *replicas[0].LagSeconds > 70 {
				t.Errorf("lag on the source is %g s, on the target %+v, %v", lag, replicas, err)
			}
		}
		wantFresh()
		a.WantState(task, control.StateOK, "")
		if last := a.Shown(task).Last; last.Result != control.ResultUnchanged || time.Since(last.Ended) > time.Minute {
			t.Errorf("last is %+v", *last)
		}
		a.Restart()
		b.Restart() // before the next run
		wantFresh()
	})
}

func TestReplicate_FileDeletion(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if err := a.Fake.RemoveFile("photos", "one"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestReplicate_BothDirections(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		if _, err := a.AllowPool(a.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		b.NewShare("photos", map[string]string{"other": "share of the same name"})
		back := b.Add("photos", a, 60)
		time.Sleep(170 * time.Second)
		b.WantReplicaOf(a, "photos")
		a.WantReplicaOf(b, "photos")
		b.WantHistory(back, "1 full ok")
	})
}

//test:full
func TestReplicate_TwoTargets(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		t := f.T
		a.NewShare("photos", map[string]string{"one": "1"})
		toB, toC := a.Add("photos", b, 60), a.Add("photos", c, 90)
		for i := range 6 {
			time.Sleep(47 * time.Second)
			a.Write("photos", map[string]string{"n": fmt.Sprint(i)})
		}
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
		c.WantReplicaOf(a, "photos")
		for _, task := range []string{toB, toC} {
			for _, r := range a.RunLog(task)[1:] {
				if r[len(r)-2:] != "ok" && r[len(r)-9:] != "unchanged" {
					t.Errorf("%s: run %s", task, r)
				}
			}
			if got := a.Last(task).Kind; got == "full" {
				t.Errorf("%s ended with a full send", task)
			}
		}
	})
}

func TestReplicate_UnchangedShareWithTwoTargets(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		t := f.T
		a.NewShare("photos", map[string]string{"one": "1"})
		toB, toC := a.Add("photos", b, 60), a.Add("photos", c, 60)
		time.Sleep(150 * time.Second)
		for _, task := range []string{toB, toC} {
			a.WantHistory(task, "1 full ok")
			if got := a.Shown(task).Last.Result; got != control.ResultUnchanged {
				t.Errorf("%s: %s", task, got)
			}
		}
	})
}

func TestLostDatabase_SourceContinuesIncrementally(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.Write("photos", map[string]string{"two": "changed"})
		a.LoseDatabase()
		time.Sleep(5 * time.Second)
		a.WantHistory(task, "1000 incremental ok")
		b.WantReplicaOf(a, "photos")
	})
}

// The task must report its base even though it has nothing to send.
func TestLostDatabase_TaskReportsBase(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.LoseState()
		inv, err := b.Invite(b.Ctx(), control.CreateInvite{ReceiveInto: "tank"})
		if err != nil {
			f.T.Fatal(err)
		}
		if _, err := a.API.Join(a.Ctx(), control.JoinMesh{Code: inv.Code, Address: b.Addr()}); err != nil {
			f.T.Fatal(err)
		}
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.WantHistory(task, "1 unchanged")
		if shown, err := a.Task(a.Ctx(), control.TaskRequest{Task: task}); err != nil || shown.Base == "" {
			f.T.Errorf("the base is %q, %v", shown.Base, err)
		}
	})
}

func TestLostDatabase_TargetKeepsReplicas(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.LoseDatabase()
		found, err := b.Replicas(b.Ctx(), control.Where{})
		if err != nil || len(found) != 1 || found[0].Share != "photos" || *found[0].Snapshots != 1 {
			t.Errorf("replicas are %+v, %v", found, err)
		}
		meshtest.PairNodes(a, b)
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		if got := a.RunLog(task); got[len(got)-1] == "1 full ok" || a.Last(task).Kind == "full" {
			t.Errorf("history: %q", got)
		}
		b.WantReplicaOf(a, "photos")
	})
}
