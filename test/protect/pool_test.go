package protect

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/pools"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// The task runs once a day, and the disk of its replica is replaced soon after a run.
func TestAdoptPool_RecreatesLostReplica(t *testing.T) {
	meshtest.WithPair(t, 86400, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(time.Minute)
		a.WantState(task, control.StateOK, "")
		b.Halt()
		b.Fake = b.Cluster.NewFake("tank")
		b.Volume = b.Cluster.NewVolume(b.Fake)
		b.Start()
		time.Sleep(3 * time.Minute)
		a.WantState(task, control.State(copystate.Unknown), "unavailable") // the old disk may come back
		b.WantWarning(control.Degraded, "pool tank is not mounted: another file system is at /fake/tank")

		plan, err := b.AdoptPool(b.Ctx(), control.AdoptPool{Pool: "tank", DryRun: true})
		if err != nil || plan.Plan == nil || plan.Plan.Would.String() != "use the disk at /fake/tank as pool tank" {
			t.Errorf("plan is %+v, %v", plan.Plan, err)
		}
		time.Sleep(3 * time.Minute)
		a.WantState(task, control.State(copystate.Unknown), "unavailable") // nothing was changed
		for _, unchanged := range []bool{false, true} {
			if done, err := b.AdoptPool(b.Ctx(), control.AdoptPool{Pool: "tank"}); err != nil ||
				done.Unchanged != unchanged {
				t.Errorf("adopted: %+v, %v", done, err)
			}
		}
		time.Sleep(2 * time.Minute)
		a.WantState(task, control.StateOK, "")
		// The missing replica and the new disk each request a run, so a check may follow the copy.
		sent := slices.DeleteFunc(a.RunLog(task), func(run string) bool { return run == "3 unchanged" })
		if !slices.Equal(sent, []string{"1 full ok", "2 full ok"}) {
			t.Errorf("history of %s: %q", task, sent)
		}
		b.WantReplicaOf(a, "photos")
	})
}

// The source loses the disk of a share that has two targets. After a restore from one target, neither
// needs a full send.
//
//test:full
func TestAdoptPool_RestoredShareContinuesIncrementally(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		t := f.T
		a.NewShare("my photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		tasks := []string{a.Add("my photos", b, 60), a.Add("my photos", c, 60)}
		a.Churn("my photos", 2) // both targets now have the same snapshot
		a.Halt()
		a.Fake = a.Cluster.NewFake("tank")
		a.Volume = a.Cluster.NewVolume(a.Fake)
		a.Start()
		time.Sleep(20 * time.Second)
		restore := "sudo btrmesh restore " + tasks[0] + " --as 'my photos'"
		plan, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank", DryRun: true})
		if err != nil ||
			!slices.ContainsFunc(plan.Plan.Facts, func(fact control.Fact) bool {
				return strings.HasSuffix(fact.Text.String(), restore)
			}) {
			t.Errorf("adoption: %+v, %v", plan.Plan, err)
		}
		if _, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if gone := a.Shown(tasks[0]); len(gone.Hints) == 0 || gone.Hints[0].String() != restore {
			t.Errorf("without its share the task is %+v", gone)
		}
		if err := a.RestoreAs(control.RestoreShare{Share: tasks[0], As: "my photos"}); err != nil {
			t.Fatal(err)
		}
		a.Write("my photos", map[string]string{"new": "one"})
		written := time.Now()
		for i, target := range []*meshtest.Member{b, c} {
			a.Trigger(tasks[i], false)
			target.WantReplicaOf(a, "my photos")
			// A scheduled run may have preceded the requested one.
			runs, err := a.TaskHistory(a.Ctx(), control.HistoryRequest{Task: tasks[i]})
			sent := slices.IndexFunc(runs, func(r control.Run) bool { return r.Kind != "" && !r.Started.Before(written) })
			if err != nil || sent < 0 || runs[sent].Kind != "incremental" || runs[sent].StreamBytes > 1000 {
				t.Errorf("runs of %s after the restore: %+v, %v", tasks[i], runs, err)
			}
		}
	})
}

func TestAdoptPool_SourceSendsFromNewDisk(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Halt()
		a.Fake = a.Cluster.NewFake("tank")
		a.Volume = a.Cluster.NewVolume(a.Fake)
		a.NewShare("photos", map[string]string{"from": "a backup"})
		a.Start()
		time.Sleep(20 * time.Second)
		a.WantState(task, control.StateWaiting, "pool tank is not mounted: another file system is at /fake/tank")
		if _, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Minute)
		a.WantState(task, control.StateRefused, "photos is a new subvolume")
		a.Trigger(task, true)
		time.Sleep(time.Minute)
		a.WantState(task, control.StateOK, "")
	})
}

func TestAdoptPool_SuggestsOneRestoreForAShareWithItsParts(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Halt()
		a.Fake = a.Cluster.NewFake("tank")
		a.Volume = a.Cluster.NewVolume(a.Fake)
		a.Start()
		time.Sleep(20 * time.Second)
		plan, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank", DryRun: true})
		a.Check(err)
		_, err = a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
		a.Check(err)
		a.Cluster.Advance(11 * time.Minute)
		var hints []string
		for _, cause := range a.Overview().Causes {
			hints = append(hints, cause.Hints.Strings()...)
		}
		for _, shown := range []string{fmt.Sprint(plan.Plan.Facts), fmt.Sprint(hints)} {
			if !strings.Contains(shown, "restore photos-nas-b --as photos") || strings.Contains(shown, "--as photos/raw") {
				a.T.Errorf("want only the restore of photos: %s", shown)
			}
		}
	})
}

// Every read of the second pool of nas-a fails with an I/O error.
func TestPools_BrokenPoolDoesNotHideOthers(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.Halt()
		a.USB = a.Cluster.NewDisk("usb")
		a.Start()
		for _, op := range []btrfstest.Op{
			btrfstest.OpSpace, btrfstest.OpShares, btrfstest.OpShare, btrfstest.OpSnapshots, btrfstest.OpReplicas,
			btrfstest.OpFind,
		} {
			x := meshtest.Fault(op)
			x.Every = true
			a.USB.Fake.Inject(x)
		}
		time.Sleep(10 * time.Second)
		a.WantWarning(control.Degraded, "pool usb cannot be read: input/output error")
		for _, m := range []*meshtest.Member{a, b} {
			ctx, silent := problem.WithSilences(m.Ctx())
			pools, err := m.API.Pools(ctx, control.Where{All: true})
			if err != nil || len(pools) != 3 {
				f.T.Fatalf("%s sees pools %+v, %v", m.Name, pools, err)
			}
			for _, p := range pools {
				if broken := p.Name == "usb"; broken != (p.State == control.PoolFailed) ||
					broken != strings.Contains(p.Problem, "input/output error") {
					f.T.Errorf("%s sees %+v", m.Name, p)
				}
			}
			shares, err := m.Shares(ctx, control.Where{All: true})
			if err != nil || len(shares) != 1 || shares[0].Name != "photos" {
				f.T.Errorf("%s sees shares %+v, %v", m.Name, shares, err)
			}
			if s := silent(); len(s) != 1 || s[0].Appliance != "nas-a" || s[0].Pool != "usb" {
				f.T.Errorf("%s does not report the omitted pool: %+v", m.Name, s)
			}
		}
		if _, err := a.Replicas(a.Ctx(), control.Where{}); err != nil {
			f.T.Error(err)
		}
		a.NewShare("docs", map[string]string{"one": "1"})
		added := a.Add("docs", b, 60)
		time.Sleep(5 * time.Second)
		a.WantState(added, control.StateOK, "")
		_, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "films", To: "nas-b", Pool: "tank", EverySeconds: 60,
		})
		if no, ok := errors.AsType[*problem.Error](err); !ok ||
			!slices.ContainsFunc(phrase.Strings(no.Facts), func(s string) bool { return strings.Contains(s, "usb") }) {
			f.T.Errorf("a share that may be in the broken pool: %+v", no)
		}
		b.NewShare("mail", map[string]string{"one": "1"})
		_, err = b.AddTask(b.Ctx(), control.AddTask{
			Share: "mail", To: "nas-a", Pool: "usb", EverySeconds: 60,
		})
		meshtest.WantCode(f.T, err, problem.CodePoolAbsent)
		a.USB.Fake.Heal()
	})
}

// A file system can be labelled at any time, without a notification.
func TestPools_ListingFindsNewLabel(t *testing.T) {
	meshtest.WithCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		usb := f.NewDisk("usb")
		seen := []btrfs.Mount{
			usb.Mount("/usb"), {Path: "/y", Err: &btrfs.Error{Op: "open pool", Path: "/y", Err: syscall.EACCES}},
		}
		seen[0].Label = ""
		p := a.Engine.Pools
		p.Want, p.See = nil, func([]pools.Place) ([]btrfs.Mount, error) { return seen, nil }
		p.Open = usb.Open
		for _, want := range []string{"/usb,/y", "/y"} {
			ctx, silent := problem.WithSilences(a.Ctx())
			pools, err := a.LocalPools(ctx)
			var left []string
			for _, s := range silent() {
				left = append(left, s.Pool)
			}
			if got := strings.Join(left, ","); err != nil || got != want || len(pools) != 2-len(left) {
				t.Errorf("left out: %s, want %s; pools %+v, %v", got, want, pools, errors.Unwrap(err))
			}
			seen[0].Label = "usb"
		}
	})
}

func TestPools_NotWrittenBeforeGrant(t *testing.T) {
	meshtest.WithCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		v, _ := a.Engine.Pools.Named("tank")
		_, leave, err := a.Engine.Pools.Use(a.Ctx(), v, func(error) {}) // as for an offer that will be refused
		if err != nil || a.Volume.Mount("").Owner != "" {
			f.T.Fatalf("the pool is %+v, %v", a.Volume.Mount(""), err)
		}
		leave()
		if _, err := a.GrantPool(a.Ctx(), "tank", true); err != nil || a.Volume.Mount("").Owner != "" {
			f.T.Errorf("after a dry run the pool is %+v, %v", a.Volume.Mount(""), err)
		}
		if _, err := a.GrantPool(a.Ctx(), "tank", false); err != nil || a.Volume.Mount("").Owner != a.ID() {
			f.T.Errorf("before a grant the pool is %+v, %v", a.Volume.Mount(""), err)
		}
	})
}
