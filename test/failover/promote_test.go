package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRestore_CreatesShareOnTheTarget(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(time.Minute)
		all, err := b.Snapshots(b.Ctx(), control.ListSnapshots{Share: "photos@nas-a"})
		if err != nil || len(all) != 2 ||
			!slices.Equal(all[0].Copies[0].KeptBy, []string{"base", "last", "hourly", "daily", "weekly", "monthly"}) ||
			!slices.Contains(all[1].Copies[0].KeptBy, "last") {
			t.Fatalf("snapshots are %+v, %v", all, err)
		}
		for _, req := range []control.RestoreShare{
			{Share: "photos", As: "newest"}, {Share: "photos@nas-a", At: all[1].Name, As: "older"},
		} {
			req.DryRun = true
			if done, err := b.TryRestore(req); err != nil || done.Restore == nil {
				t.Errorf("dry run: %+v, %v", done, err)
			}
			req.DryRun = false
			if done, err := b.TryRestore(req); err != nil || done.Path != "/fake/tank/"+req.As {
				t.Errorf("restored: %+v, %v", done, err)
			}
			_, err := b.TryRestore(req)
			meshtest.WantCode(t, err, problem.CodeShareExists)
		}
		for share, want := range map[string]string{"newest": "changed", "older": "1"} {
			if files, err := b.Fake.Files(share); err != nil || files["one"] != want {
				t.Errorf("%s has %q, %v", share, files, err)
			}
		}
		_, err = b.TryRestore(control.RestoreShare{Share: "photos@nas-a", At: "1999", As: "x"})
		meshtest.WantCode(t, err, problem.CodeSnapshotNotFound)
		a.Write("photos", map[string]string{"one": "again"})
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
		a.WantHistory(task, "1 full ok", "2 incremental ok", "3 incremental ok")
	})
}

// The source fails, and its replica is promoted and modified. The source returns with conflicting
// changes and receives an incremental stream. A second promotion makes it the source again.
//
//test:full
func TestFailover_AndFailback(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		time.Sleep(2 * time.Minute)
		if _, err := a.AllowPool(a.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		a.Write("photos", map[string]string{"lost": "written when nobody looked"})
		a.Crash()
		time.Sleep(time.Minute)
		b.Promote("photos@nas-a")
		_, err := b.TakeOverAs("photos@nas-a", "other")
		meshtest.WantCode(t, err, problem.CodeReplicaPromoted)
		if all, err := b.Replicas(b.Ctx(), control.Where{}); err != nil || all[0].State != control.StatePromoted {
			t.Errorf("the replica is %+v, %v", all, err)
		}
		b.Write("photos", map[string]string{"new": "of the promoted one"})

		a.Start()
		time.Sleep(3 * time.Minute)
		a.WantState(task, control.StateRefused, "")
		a.WantFailure(task, problem.CodeReplicaPromoted,
			"photos@nas-a was promoted on nas-b on 2000-01-01; runs from nas-a are refused.")
		back := b.FailOver("photos@nas-a")
		if back.Target != "nas-a" || back.Replica != "photos@nas-b" || back.EverySeconds != 60 {
			t.Fatalf("the task back is %+v", back)
		}
		time.Sleep(5 * time.Second)
		a.WantReplicaOf(b, "photos")
		if first := b.Last(back.Name); first.Kind != "incremental" || first.StreamBytes > 1000 {
			t.Errorf("first reverse run = %+v", first)
		}
		found, err := a.Conflicts(a.Ctx(), control.TaskRequest{Task: task})
		if err != nil || found.Count != 1 || found.Files[0].Path != "lost" || !found.Files[0].New {
			t.Errorf("conflicts are %+v, %v", found, err)
		}
		if files, err := a.Fake.Files("photos"); err != nil || files["lost"] == "" || files["new"] != "" {
			t.Errorf("the old share has %v, %v", files, err)
		}
		b.Write("photos", map[string]string{"new": "changed"})
		time.Sleep(2 * time.Minute)
		a.WantReplicaOf(b, "photos")
		b.WantHistory(back.Name, "1 incremental ok", "2 incremental ok")

		// Fail back: nas-a promotes the reverse replica next to its old share.
		if _, err := a.TakeOverAs("photos@nas-b", "photos-2"); err != nil {
			t.Fatal(err)
		}
		a.Write("photos-2", map[string]string{"new": "at home"})
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos-2")
		if again := a.Last(a.Shown("photos-2").Name); again.Kind == "full" {
			t.Errorf("the last run is %+v", again)
		}
		a.WantFile("photos", "lost", "written when nobody looked")
		b.WantState(back.Name, control.StateDisabled, "")
	})
}

// The share is handed over before its replica is promoted.
func TestFailover_PlannedLosesNothing(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if _, err := a.AllowPool(a.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		a.Write("photos", map[string]string{"last": "word"})
		a.MustHandOver(task)
		if _, err := b.TakeOverAs("photos@nas-a", ""); err != nil {
			t.Fatal(err)
		}
		if files, err := b.Fake.Files("photos"); err != nil || files["last"] != "word" {
			t.Errorf("promoted files = %v, %v", files, err)
		}
		_, err := a.UndoHandover("photos")
		meshtest.WantCode(t, err, problem.CodeReplicaPromoted)
		time.Sleep(5 * time.Second)
		a.WantReplicaOf(b, "photos")
		b.WantHistory("photos-nas-a", "1 incremental ok")
	})
}

// The share moves to nas-b and back under the same name. The superseded share is renamed each time, and
// its task must stop writing to the replica.
func TestFailback_ReusesOriginalTask(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if _, err := a.AllowPool(a.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		move := func(from, to *meshtest.Member) string {
			t.Helper()
			_, err := to.TakeOverAs("photos@"+from.Name, "photos")
			to.Check(err)
			back := to.FailOver("photos@" + from.Name)
			to.Write("photos", map[string]string{"at": to.Name})
			to.Trigger(back.Name, false)
			time.Sleep(5 * time.Second)
			from.WantReplicaOf(to, "photos")
			time.Sleep(3 * time.Minute)
			from.WantReplicaOf(to, "photos")
			return back.Name
		}
		aside := func(m *meshtest.Member, as string) {
			t.Helper()
			if err := m.Fake.RenameShare("photos", as); err != nil {
				t.Fatal(err)
			}
		}
		home := move(a, b) // unplanned: the task of nas-a is refused from now on
		b.MustHandOver(home)
		aside(a, "photos.old")
		time.Sleep(2 * time.Minute) // the old task follows its share
		if again := move(b, a); again != task {
			t.Errorf("task after failback = %s, want %s", again, task)
		}
		a.MustHandOver(task)
		aside(b, "photos.old")
		if again := move(a, b); again != home {
			t.Errorf("the share that was handed over has the task %s, want %s", again, home)
		}
	})
}

// A task follows its renamed share and keeps its replica.
func TestReusedShareName_GetsOwnReplica(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if err := a.Fake.RenameShare("photos", "photos.old"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if there, err := b.Replicas(b.Ctx(), control.Where{}); err != nil ||
			there[0].Reason.String() != "the share was renamed to photos.old" {
			t.Errorf("replicas after the rename = %+v, %v", there, err)
		}
		a.NewShare("photos", map[string]string{"new": "one"})
		if got := a.Add("photos", b, 60); got == task {
			t.Errorf("task %s was reused for another share", got)
		}
		time.Sleep(2 * time.Minute)
		replicas, err := b.Replicas(b.Ctx(), control.Where{})
		if err != nil || len(replicas) != 2 || replicas[0].Name != "photos@nas-a" ||
			replicas[1].Name != "tank:photos@nas-a" {
			t.Errorf("replicas are %+v, %v", replicas, err)
		}
		a.Halt()
		time.Sleep(2 * time.Minute)
		lost, err := b.ShowAppliance(b.Ctx(), control.ApplianceRequest{Appliance: "nas-a"})
		if err != nil || len(lost.AddTasks) != 2 || !strings.Contains(lost.AddTasks[0].String(), " photos.old ") ||
			!strings.Contains(lost.AddTasks[1].String(), " photos ") {
			t.Errorf("AddTasks = %q, %v", lost.AddTasks, err)
		}
		a.Start()
	})
}

// The shares are listed before the task's next run notices the rename.
//
//test:race
func TestReusedShareName_NotShownAsReplicated(t *testing.T) {
	meshtest.WithPair(t, 86400, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if err := a.Fake.RenameShare("photos", "photos.old"); err != nil {
			t.Fatal(err)
		}
		a.NewShare("photos", map[string]string{"new": "one"})
		shares, err := a.Shares(a.Ctx(), control.Where{})
		if err != nil || len(shares) != 2 || len(shares[0].ReplicatesTo) != 0 || len(shares[1].ReplicatesTo) != 1 {
			t.Errorf("shares are %+v, %v", shares, err)
		}
		if got := a.Add("photos", b, 86400); got == task {
			t.Errorf("task %s was reused for another share", got)
		}
		time.Sleep(5 * time.Second)
		if replicas, err := b.Replicas(b.Ctx(), control.Where{}); err != nil || len(replicas) != 2 {
			t.Errorf("replicas are %+v, %v", replicas, err)
		}
	})
}

// Two replicas are promoted. One becomes the share "tank:photos", which is also the pool-qualified name
// of the other.
func TestFailover_AmbiguousShareName(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if err := a.Fake.RenameShare("photos", "archive"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a.NewShare("photos", map[string]string{"new": "one"})
		a.Add("photos", b, 60)
		time.Sleep(time.Minute)
		meshtest.Allow(t, a, control.AllowPool{Appliance: "nas-b"})
		b.Promote("photos@nas-a")
		b.Promote("tank:photos@nas-a")
		_, _, err := b.FindShare(b.Ctx(), "tank:photos")
		meshtest.WantCode(t, err, problem.CodeAmbiguous)
		for _, share := range []string{"photos", "tank:photos"} {
			if back := b.FailOver(share + "@nas-a"); back.Share != share || back.Replica != share+"@nas-b" {
				t.Errorf("reverse task of %s = %+v", share, back)
			}
		}
		time.Sleep(5 * time.Second)
		a.WantReplicaOf(b, "photos")
		a.WantReplicaOf(b, "tank:photos")
	})
}

func TestFailover_ReturningSourceLearnsOfPromotion(t *testing.T) {
	meshtest.WithPair(t, 24*3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(time.Minute)
		a.Crash()
		time.Sleep(time.Minute)
		b.Promote("photos@nas-a")
		a.Start()
		time.Sleep(2 * time.Minute)
		a.WantState(task, control.StateRefused, "")
	})
}
