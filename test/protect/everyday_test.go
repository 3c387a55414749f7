package protect

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// withHolders runs test on nas-a, which has the shares photos and music, and two appliances that grant it a pool.
func withHolders(t *testing.T, test func(f *meshtest.Cluster, a *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		for _, m := range f.Nodes[1:] {
			meshtest.PairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		meshtest.SmallShare(a)
		a.NewShare("music", map[string]string{"song": "la"})
		test(f, a)
	})
}

func TestProtect_ExtendsWithoutResetting(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		first := a.MustProtect(control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(3600)), KeepTarget: new("last=7")}}, "photos")
		if len(first.Placed) != 1 || first.Policy.Copies != 1 {
			f.T.Errorf("first: %+v", first)
		}
		a.MustProtect(control.SetPolicy{}, "music")
		a.MustProtect(control.SetPolicy{Exclude: []string{"tmp*"}})
		p := a.MustProtect(control.SetPolicy{Copies: 2, Exclude: []string{"cache*"}}).Policy
		got := fmt.Sprint(p.Name, p.Shares, p.Exclude, p.Copies, p.EverySeconds, " ", p.KeepTarget)
		if want := "protected[tank:photos tank:music] [tmp* cache*] 2 3600 last=7"; got != want {
			f.T.Errorf("the policy is %q, want %q", got, want)
		}
		a.WantTasks("music-nas-b music-nas-c photos-nas-b photos-nas-c")
	})
}

func TestProtect_LeavesOtherSharesAndTargetsAlone(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		p := a.MustProtect(control.SetPolicy{Exclude: []string{"music"}}).Policy
		if p.Name != "everything" || p.EverySeconds != 300 {
			f.T.Errorf("the default policy is %+v", p)
		}
		a.MustProtect(control.SetPolicy{}, "music")
		hourly := control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(3600))}}
		if p := a.MustProtect(hourly, "photos").Policy; p.Name != "everything" || p.EverySeconds != 300 || len(p.Exceptions) != 1 {
			f.T.Errorf("after a setting for one share, the policy is %+v", p)
		}
		if more := a.MustProtect(control.SetPolicy{Copies: 2}, "photos"); !more.Created || len(more.Placed) != 1 {
			f.T.Errorf("a second copy of one share: %+v", more)
		}
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}})
		a.MustProtect(control.SetPolicy{To: []string{"nas-c"}})
		a.WantTasks("music-nas-b music-nas-c photos-nas-b photos-nas-c")
		_, err := a.Protect(a.Ctx(), control.Protect{Names: []string{"photso"}})
		meshtest.WantCode(f.T, err, problem.CodeShareNotFound)
	})
}

func TestSync_IncludesNewAndNestedShares(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		err := a.Sync(a.Ctx(), control.SyncShares{}, func(control.Sync) error { return nil })
		meshtest.WantCode(f.T, err, problem.CodeTaskNotFound)
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.NewShare("photos/raw", map[string]string{"a": "1"})
		a.Write("photos", map[string]string{"new": "2"})
		if result := a.WantSynced("photos"); len(result.Copies) != 4 {
			f.T.Errorf("copies: %+v", result.Copies)
		}
		a.Write("music", map[string]string{"song": "lala"})
		a.WantSynced()
		for _, holder := range f.Nodes[1:] {
			holder.WantReplicaOf(a, "photos")
			holder.WantReplicaOf(a, "music")
		}
		meshtest.WantProtection("safe safe safe", a)
	})
}

//test:full
func TestSync_NamesOfflineApplianceAndCopiesTheRest(t *testing.T) {
	meshtest.SkipIfRace(t)
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		for i := range 20 {
			a.NewShare(fmt.Sprint("share", i), nil)
		}
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.WantSynced()
		f.Nodes[1].Halt()
		a.Write("photos", map[string]string{"new": "2"})
		a.WantSyncFailure("nas-b:tank")
		f.Nodes[2].WantReplicaOf(a, "photos")
		f.Nodes[1].Start()
		time.Sleep(10 * time.Second)
		a.WantSynced()
		f.Nodes[1].WantReplicaOf(a, "photos")
	})
}

//test:race
func TestSync_NamesUnpluggedDiskAndClosedWindow(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.Halt()
		a.USB = a.Cluster.NewDisk("usb")
		a.AutoPools = true
		a.Start()
		meshtest.SmallShare(a)
		a.MustProtect(control.SetPolicy{To: []string{"nas-a:usb"}})
		a.WantSynced()

		now := time.Now()
		window := now.Add(2*time.Hour).Format("15:04") + "-" + now.Add(3*time.Hour).Format("15:04")
		a.Set("photos", `{"window":"`+window+`"}`)
		a.WantSyncFailure("paused")
		a.Set("photos", `{"window":""}`)

		a.USB.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		a.WantSyncFailure("nas-a:usb")
	})
}

func TestSync_FailsForNestedSubvolumeWithoutTask(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.NewShare("photos/raw", nil)
		a.Add("photos", f.Nodes[1], 3600)
		a.WantSyncFailure("photos/raw")
	})
}

//test:full
func TestStatus_OfShareOnSourceAndTarget(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Copies: 2})
		first := time.Now()
		for i := range 3 {
			time.Sleep(time.Minute)
			a.Write("photos", map[string]string{"new": fmt.Sprint(i)})
			a.WantSynced()
		}
		for _, m := range f.Nodes[:2] {
			st, err := m.Status(m.Ctx(), control.StatusRequest{Appliance: "photos"})
			m.Check(err)
			if len(st.Shares) != 1 || len(st.Protection) != 1 || st.Verdict.Text != "photos is safe" {
				f.T.Fatalf("%s: %+v", m.Name, st)
			}
			share := st.Shares[0]
			isWhole := func(p control.PlaceSpan) bool { return p.Appliance == "nas-b" && p.Snapshots == 4 }
			if !slices.ContainsFunc(share.Places, isWhole) || share.OldestAt.After(first) || share.SizeBytes == nil || *share.SizeBytes == 0 {
				f.T.Errorf("%s: %+v", m.Name, share)
			}
		}
		f.Nodes[2].Halt()
		time.Sleep(20 * time.Minute)
		st, err := a.Status(a.Ctx(), control.StatusRequest{Share: "photos"})
		a.Check(err)
		if st.Exit() == problem.ExitOK || !slices.ContainsFunc(st.Causes, func(c control.Cause) bool { return c.Subject == "nas-c" }) {
			f.T.Errorf("an offline holder is not reported: %+v", st.Causes)
		}
	})
}

func TestShareName_SelectsTaskAndReplica(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		b := f.Nodes[1]
		a.NewShare("photos2", nil)
		a.Add("photos2", b, 3600)
		a.AddWith(control.AddTask{Share: "photos", To: b.Name, Name: "offsite", EverySeconds: 3600})
		a.WantSynced()
		if got := a.Shown("photos").Name; got != "offsite" {
			f.T.Errorf("photos selects task %s", got)
		}
		_, err := b.Snapshots(b.Ctx(), control.ListSnapshots{Share: "photos"})
		b.Check(err)

		a.Add("photos", f.Nodes[2], 3600)
		_, err = a.Task(a.Ctx(), control.TaskRequest{Task: "photos"})
		meshtest.WantCode(f.T, err, problem.CodeAmbiguous)
		if got := problem.AsError(err).Args["tasks"]; got != "offsite\nphotos-nas-c" {
			f.T.Errorf("tasks: %q", got)
		}
		a.Check(a.RestoreShare(a.Ctx(), control.RestoreShare{Share: "photos", As: "back"}, func(o control.Operation) error {
			if o.Error != nil {
				return o.Error
			}
			return nil
		}))
	})
}

func TestStatus_OfflineCopyIsNotAFirstCopyInProgress(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}}, "photos")
		a.WantSynced()
		f.Nodes[1].Volume.Unmount(fs.ErrNotExist)
		time.Sleep(70 * time.Second)
		causes := fmt.Sprintf("%+v", a.Overview().Causes)
		if strings.Contains(causes, "first copies") || !strings.Contains(causes, "nas-b") {
			f.T.Errorf("causes: %s", causes)
		}
	})
}
