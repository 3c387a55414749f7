package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRestoreReplica_CreatesShare(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.write("photos", map[string]string{"one": "changed"})
		time.Sleep(time.Minute)
		all, err := b.ReplicaSnapshots(b.ctx(), control.SnapshotsRequest{Replica: "photos@nas-a"})
		if err != nil || len(all) != 2 || !slices.Equal(all[0].KeptBy, []string{"base", "last", "hourly", "daily", "weekly", "monthly"}) ||
			!slices.Contains(all[1].KeptBy, "last") {
			t.Fatalf("snapshots are %+v, %v", all, err)
		}
		for _, req := range []control.RestoreReplica{
			{Replica: "photos", As: "newest"}, {Replica: "photos@nas-a", Snapshot: all[1].Name, As: "older"},
		} {
			req.DryRun = true
			if done, err := b.RestoreReplica(b.ctx(), req); err != nil || done.Plan == nil {
				t.Errorf("dry run: %+v, %v", done, err)
			}
			req.DryRun = false
			if done, err := b.RestoreReplica(b.ctx(), req); err != nil || done.Share != req.As {
				t.Errorf("restored: %+v, %v", done, err)
			}
			_, err := b.RestoreReplica(b.ctx(), req)
			wantCode(t, err, control.CodeShareExists)
		}
		for share, want := range map[string]string{"newest": "changed", "older": "1"} {
			if files, err := b.fake.Files(share); err != nil || files["one"] != want {
				t.Errorf("%s has %q, %v", share, files, err)
			}
		}
		_, err = b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a", Snapshot: "1999", As: "x"})
		wantCode(t, err, control.CodeSnapshotNotFound)
		_, err = b.ReverseReplica(b.ctx(), control.ReverseReplica{Replica: "photos@nas-a", EverySeconds: 60})
		wantCode(t, err, control.CodeNotPromoted)
		a.write("photos", map[string]string{"one": "again"})
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
		a.wantHistory(task, "1 full ok", "2 incremental ok", "3 incremental ok")
	})
}

// The source fails, and its replica is promoted and modified. The source returns with conflicting
// changes and receives an incremental stream. A second promotion makes it the source again.
func TestFailover_AndFailback(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		a.write("photos", map[string]string{"big": blob(1, 1<<20)})
		time.Sleep(2 * time.Minute)
		if _, err := a.AllowPool(a.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		a.write("photos", map[string]string{"lost": "written when nobody looked"})
		a.crash()
		time.Sleep(time.Minute)
		done, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
		if err != nil || done.Share != "photos" || done.SourceOnline || done.Task != task {
			t.Fatalf("promoted: %+v, %v", done, err)
		}
		_, err = b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
		wantCode(t, err, control.CodeReplicaPromoted)
		if all, err := b.Replicas(b.ctx(), control.Where{}); err != nil || all[0].State != control.StatePromoted {
			t.Errorf("the replica is %+v, %v", all, err)
		}
		b.write("photos", map[string]string{"new": "of the promoted one"})

		a.start()
		time.Sleep(3 * time.Minute)
		a.wantState(task, control.StateRefused, "")
		a.wantFailure(task, control.CodeReplicaPromoted,
			"photos@nas-a was promoted on nas-b on 2000-01-01; runs from nas-a are refused.")
		back, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{Replica: "photos@nas-a", EverySeconds: 60})
		if err != nil || back.Task.Target != "nas-a" || back.Task.Replica != "photos@nas-b" ||
			back.Base != done.Snapshot || *back.EstimateBytes > 1000 {
			t.Fatalf("reversed: %+v, %v", back, err)
		}
		time.Sleep(5 * time.Second)
		a.wantReplicaOf(b, "photos")
		if first := b.last(back.Task.Name); first.Kind != "incremental" || first.StreamBytes > 1000 {
			t.Errorf("first reverse run = %+v", first)
		}
		found, err := a.Conflicts(a.ctx(), control.TaskRequest{Task: task})
		if err != nil || found.Count != 1 || found.Files[0].Path != "lost" || !found.Files[0].New {
			t.Errorf("conflicts are %+v, %v", found, err)
		}
		if files, err := a.fake.Files("photos"); err != nil || files["lost"] == "" || files["new"] != "" {
			t.Errorf("the old share has %v, %v", files, err)
		}
		b.write("photos", map[string]string{"new": "changed"})
		time.Sleep(2 * time.Minute)
		a.wantReplicaOf(b, "photos")
		b.wantHistory(back.Task.Name, "1 incremental ok", "2 incremental ok")

		// Fail back: nas-a promotes the reverse replica next to its old share.
		if _, err := a.PromoteReplica(a.ctx(), control.PromoteReplica{
			Replica: "photos@nas-b", As: "photos-2",
		}); err != nil {
			t.Fatal(err)
		}
		a.write("photos-2", map[string]string{"new": "at home"})
		again, err := a.ReverseReplica(a.ctx(), control.ReverseReplica{
			Replica: "photos@nas-b", EverySeconds: 60, Pool: "tank",
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos-2")
		a.wantHistory(again.Task.Name, "1 incremental ok")
		b.wantState(back.Task.Name, control.StateDisabled, "")
	})
}

// The share is handed over before its replica is promoted.
func TestFailover_PlannedLosesNothing(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if _, err := a.AllowPool(a.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		a.write("photos", map[string]string{"last": "word"})
		a.handOver(task)
		if _, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"}); err != nil {
			t.Fatal(err)
		}
		if files, err := b.fake.Files("photos"); err != nil || files["last"] != "word" {
			t.Errorf("promoted files = %v, %v", files, err)
		}
		_, err := a.TakeBack(a.ctx(), control.TaskRequest{Task: task})
		wantCode(t, err, control.CodeReplicaPromoted)
		if _, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{
			Replica: "photos@nas-a", EverySeconds: 60,
		}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		a.wantReplicaOf(b, "photos")
		b.wantHistory("photos-nas-a", "1 incremental ok")
	})
}

// The share moves to nas-b and back under the same name. The superseded share is renamed each time, and
// its task must stop writing to the replica.
func TestFailback_ReusesOriginalTask(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if _, err := a.AllowPool(a.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		move := func(from, to *member) string {
			t.Helper()
			if _, err := to.PromoteReplica(to.ctx(), control.PromoteReplica{Replica: "photos@" + from.name}); err != nil {
				t.Fatal(err)
			}
			to.write("photos", map[string]string{"at": to.name})
			back, err := to.ReverseReplica(to.ctx(), control.ReverseReplica{
				Replica: "photos@" + from.name, EverySeconds: 60, Pool: "tank",
			})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			from.wantReplicaOf(to, "photos")
			time.Sleep(3 * time.Minute)
			from.wantReplicaOf(to, "photos")
			return back.Task.Name
		}
		aside := func(m *member, as string) {
			t.Helper()
			if err := m.fake.RenameShare("photos", as); err != nil {
				t.Fatal(err)
			}
		}
		home := move(a, b) // unplanned: the task of nas-a is refused from now on
		b.handOver(home)
		aside(a, "photos.old")
		time.Sleep(2 * time.Minute) // the old task follows its share
		if again := move(b, a); again != task {
			t.Errorf("task after failback = %s, want %s", again, task)
		}
		a.handOver(task)
		aside(b, "photos.old")
		if again := move(a, b); again != home {
			t.Errorf("the share that was handed over has the task %s, want %s", again, home)
		}
	})
}

// A task follows its renamed share and keeps its replica.
func TestReusedShareName_GetsOwnReplica(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if err := a.fake.RenameShare("photos", "photos.old"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if there, err := b.Replicas(b.ctx(), control.Where{}); err != nil ||
			there[0].Reason != "the share was renamed to photos.old" {
			t.Errorf("replicas after the rename = %+v, %v", there, err)
		}
		a.newShare("photos", map[string]string{"new": "one"})
		if got := a.add("photos", b, 60); got == task {
			t.Errorf("task %s was reused for another share", got)
		}
		time.Sleep(2 * time.Minute)
		replicas, err := b.Replicas(b.ctx(), control.Where{})
		if err != nil || len(replicas) != 2 || replicas[0].Name != "photos@nas-a" ||
			replicas[1].Name != "tank:photos@nas-a" {
			t.Errorf("replicas are %+v, %v", replicas, err)
		}
		a.halt()
		time.Sleep(2 * time.Minute)
		lost, err := b.ShowAppliance(b.ctx(), control.ApplianceRequest{Appliance: "nas-a"})
		if err != nil || len(lost.AddTasks) != 2 || !strings.Contains(lost.AddTasks[0], " photos.old ") ||
			!strings.Contains(lost.AddTasks[1], " photos ") {
			t.Errorf("AddTasks = %q, %v", lost.AddTasks, err)
		}
		a.start()
	})
}

// The shares are listed before the task's next run notices the rename.
func TestReusedShareName_NotShownAsReplicated(t *testing.T) {
	withPair(t, 86400, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if err := a.fake.RenameShare("photos", "photos.old"); err != nil {
			t.Fatal(err)
		}
		a.newShare("photos", map[string]string{"new": "one"})
		shares, err := a.Shares(a.ctx(), control.Where{})
		if err != nil || len(shares) != 2 || len(shares[0].ReplicatesTo) != 0 || len(shares[1].ReplicatesTo) != 1 {
			t.Errorf("shares are %+v, %v", shares, err)
		}
		if got := a.add("photos", b, 86400); got == task {
			t.Errorf("task %s was reused for another share", got)
		}
		time.Sleep(5 * time.Second)
		if replicas, err := b.Replicas(b.ctx(), control.Where{}); err != nil || len(replicas) != 2 {
			t.Errorf("replicas are %+v, %v", replicas, err)
		}
	})
}

// Two replicas are promoted. One becomes the share "tank:photos", which is also the pool-qualified name
// of the other.
func TestReverseReplica_AmbiguousShareName(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if err := a.fake.RenameShare("photos", "archive"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a.newShare("photos", map[string]string{"new": "one"})
		a.add("photos", b, 60)
		time.Sleep(time.Minute)
		allow(t, a, control.AllowPool{Appliance: "nas-b"})
		for _, share := range []string{"photos", "tank:photos"} {
			if _, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: share + "@nas-a"}); err != nil {
				t.Fatal(err)
			}
		}
		_, _, err := b.FindShare(b.ctx(), "tank:photos")
		wantCode(t, err, control.CodeAmbiguous)
		for _, share := range []string{"photos", "tank:photos"} {
			back, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{
				Replica: share + "@nas-a", EverySeconds: 60, Pool: "tank",
			})
			if err != nil || back.Task.Share != share || back.Task.Replica != share+"@nas-b" {
				t.Errorf("reverse task of %s = %+v, %v", share, back.Task, err)
			}
		}
		time.Sleep(5 * time.Second)
		a.wantReplicaOf(b, "photos")
		a.wantReplicaOf(b, "tank:photos")
	})
}

func TestFailover_ReturningSourceLearnsOfPromotion(t *testing.T) {
	withPair(t, 24*3600, func(f *cluster, a, b *member, task string) {
		time.Sleep(time.Minute)
		a.crash()
		time.Sleep(time.Minute)
		if _, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"}); err != nil {
			f.t.Fatal(err)
		}
		a.start()
		time.Sleep(2 * time.Minute)
		a.wantState(task, control.StateRefused, "")
	})
}
