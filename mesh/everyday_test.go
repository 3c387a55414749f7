package mesh

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// withHolders runs test on nas-a, which has the shares photos and music, and two appliances that grant it a pool.
func withHolders(t *testing.T, test func(f *cluster, a *member)) {
	t.Helper()
	withUncheckedCluster(t, 3, func(f *cluster) {
		a := f.nodes[0]
		for _, m := range f.nodes[1:] {
			pairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		small(a)
		a.newShare("music", map[string]string{"song": "la"})
		test(f, a)
	})
}

// protect also checks that a dry run stores nothing and that a repetition changes nothing.
func (m *member) protect(options control.SetPolicy, names ...string) control.Protected {
	m.t.Helper()
	req := control.Protect{SetPolicy: options, Names: names}
	before := m.export()
	req.DryRun = true
	_, err := m.Protect(m.ctx(), req)
	m.check(err)
	if m.export() != before {
		m.t.Errorf("the dry run for %v changed the configuration", names)
	}
	req.DryRun = false
	done, err := m.Protect(m.ctx(), req)
	m.check(err)
	time.Sleep(30 * time.Second)
	after := m.export()
	again, err := m.Protect(m.ctx(), req)
	m.check(err)
	if !again.Unchanged || m.export() != after {
		m.t.Errorf("repeating protect %v changed\n%s\nto\n%s", names, after, m.export())
	}
	return done
}

func (m *member) syncShares(names ...string) (result control.Sync) {
	m.t.Helper()
	m.check(m.Sync(m.ctx(), control.SyncShares{Shares: names}, func(progress control.Sync) error {
		result = progress
		return nil
	}))
	return result
}

func (m *member) wantSynced(names ...string) control.Sync {
	m.t.Helper()
	result := m.syncShares(names...)
	if result.Error != nil || !result.Done {
		m.t.Fatalf("sync %v: %s", names, result.Error.Text())
	}
	return result
}

func (m *member) wantSyncFailure(text string) control.Sync {
	m.t.Helper()
	began := time.Now()
	result := m.syncShares()
	if result.Error == nil || !strings.Contains(result.Error.Text(), text) || time.Since(began) > time.Minute {
		m.t.Fatalf("after %s, sync ended with %+v, want %q", time.Since(began), result, text)
	}
	return result
}

func TestProtect_ExtendsWithoutResetting(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		first := a.protect(control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(3600)), KeepTarget: new("last=7")}}, "photos")
		if len(first.Placed) != 1 || first.Policy.Copies != 1 {
			f.t.Errorf("first: %+v", first)
		}
		a.protect(control.SetPolicy{}, "music")
		a.protect(control.SetPolicy{Exclude: []string{"tmp"}})
		p := a.protect(control.SetPolicy{Copies: 2, Exclude: []string{"cache"}}).Policy
		got := fmt.Sprint(p.Name, p.Shares, p.Exclude, p.Copies, p.EverySeconds, " ", p.KeepTarget)
		if want := "protected[] [tmp cache] 2 3600 last=7"; got != want {
			f.t.Errorf("the policy is %q, want %q", got, want)
		}
		a.wantTasks("music-nas-b music-nas-c photos-nas-b photos-nas-c")
	})
}

func TestProtect_LeavesOtherSharesAndTargetsAlone(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		p := a.protect(control.SetPolicy{Exclude: []string{"music"}}).Policy
		if p.Name != "everything" || p.EverySeconds != 300 {
			f.t.Errorf("the default policy is %+v", p)
		}
		a.protect(control.SetPolicy{}, "music")
		hourly := control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(3600))}}
		_, err := a.Protect(a.ctx(), control.Protect{SetPolicy: hourly, Names: []string{"photos"}})
		wantCode(f.t, err, control.CodePolicyExists)
		if hint := control.AsError(err).Hints[0]; hint != "sudo btrmesh task edit tank:photos --every 1h" {
			f.t.Errorf("hint: %s", hint)
		}
		if more := a.protect(control.SetPolicy{Copies: 2}, "photos"); !more.Created || len(more.Placed) != 1 {
			f.t.Errorf("a second copy of one share: %+v", more)
		}
		a.protect(control.SetPolicy{To: []string{"nas-b"}})
		a.protect(control.SetPolicy{To: []string{"nas-c"}})
		a.wantTasks("music-nas-b music-nas-c photos-nas-b photos-nas-c")
		_, err = a.Protect(a.ctx(), control.Protect{Names: []string{"photso"}})
		wantCode(f.t, err, control.CodeShareNotFound)
	})
}

func TestSync_IncludesNewAndNestedShares(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		err := a.Sync(a.ctx(), control.SyncShares{}, func(control.Sync) error { return nil })
		wantCode(f.t, err, control.CodeTaskNotFound)
		a.protect(control.SetPolicy{Copies: 2})
		a.newShare("photos/raw", map[string]string{"a": "1"})
		a.write("photos", map[string]string{"new": "2"})
		if result := a.wantSynced("photos"); len(result.Copies) != 4 {
			f.t.Errorf("copies: %+v", result.Copies)
		}
		a.write("music", map[string]string{"song": "lala"})
		a.wantSynced()
		for _, holder := range f.nodes[1:] {
			holder.wantReplicaOf(a, "photos")
			holder.wantReplicaOf(a, "music")
		}
		wantProtection("safe safe safe", a)
	})
}

func TestSync_NamesOfflineApplianceAndCopiesTheRest(t *testing.T) {
	skipIfRace(t)
	withHolders(t, func(f *cluster, a *member) {
		for i := range 20 {
			a.newShare(fmt.Sprint("share", i), nil)
		}
		a.protect(control.SetPolicy{Copies: 2})
		a.wantSynced()
		f.nodes[1].halt()
		a.write("photos", map[string]string{"new": "2"})
		a.wantSyncFailure("nas-b:tank")
		f.nodes[2].wantReplicaOf(a, "photos")
		f.nodes[1].start()
		time.Sleep(10 * time.Second)
		a.wantSynced()
		f.nodes[1].wantReplicaOf(a, "photos")
	})
}

func TestSync_NamesUnpluggedDiskAndClosedWindow(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.halt()
		a.usb = newVolume(btrfstest.NewFake("usb"))
		a.autoPools = true
		a.start()
		small(a)
		a.protect(control.SetPolicy{To: []string{"nas-a:usb"}})
		a.wantSynced()

		now := time.Now()
		window := now.Add(2*time.Hour).Format("15:04") + "-" + now.Add(3*time.Hour).Format("15:04")
		a.set("photos", `{"window":"`+window+`"}`)
		a.wantSyncFailure("paused")
		a.set("photos", `{"window":""}`)

		a.usb.unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		a.wantSyncFailure("nas-a:usb")
	})
}

func TestSync_FailsForNestedSubvolumeWithoutTask(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		a.newShare("photos/raw", nil)
		a.add("photos", f.nodes[1], 3600)
		a.wantSyncFailure("photos/raw")
	})
}

func TestStatus_OfShareOnSourceAndTarget(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		a.protect(control.SetPolicy{Copies: 2})
		first := time.Now()
		for i := range 3 {
			time.Sleep(time.Minute)
			a.write("photos", map[string]string{"new": fmt.Sprint(i)})
			a.wantSynced()
		}
		for _, m := range f.nodes[:2] {
			st, err := m.Status(m.ctx(), control.StatusRequest{Appliance: "photos"})
			m.check(err)
			if len(st.Shares) != 1 || len(st.Protection) != 1 || st.Verdict.Text != "photos is safe" {
				f.t.Fatalf("%s: %+v", m.name, st)
			}
			share := st.Shares[0]
			isWhole := func(p control.PlaceSpan) bool { return p.Appliance == "nas-b" && p.Snapshots == 4 }
			if !slices.ContainsFunc(share.Places, isWhole) || share.OldestAt.After(first) || share.SizeBytes == nil || *share.SizeBytes == 0 {
				f.t.Errorf("%s: %+v", m.name, share)
			}
		}
		f.nodes[2].halt()
		time.Sleep(20 * time.Minute)
		st, err := a.Status(a.ctx(), control.StatusRequest{Share: "photos"})
		a.check(err)
		if st.Exit() == control.ExitOK || !slices.ContainsFunc(st.Causes, func(c control.Cause) bool { return c.Subject == "nas-c" }) {
			f.t.Errorf("an offline holder is not reported: %+v", st.Causes)
		}
	})
}

func TestShareName_SelectsTaskAndReplica(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		b := f.nodes[1]
		a.newShare("photos2", nil)
		a.add("photos2", b, 3600)
		a.addWith(control.AddTask{Share: "photos", To: b.name, Name: "offsite", TaskSettings: control.TaskSettings{EverySeconds: 3600}})
		a.wantSynced()
		if got := a.shown("photos").Name; got != "offsite" {
			f.t.Errorf("photos selects task %s", got)
		}
		_, err := b.ReplicaSnapshots(b.ctx(), control.SnapshotsRequest{Replica: "photos"})
		b.check(err)

		a.add("photos", f.nodes[2], 3600)
		_, err = a.Task(a.ctx(), control.TaskRequest{Task: "photos"})
		wantCode(f.t, err, control.CodeAmbiguous)
		if got := control.AsError(err).Args["tasks"]; got != "offsite\nphotos-nas-c" {
			f.t.Errorf("tasks: %q", got)
		}
		a.check(a.RestoreTask(a.ctx(), control.RestoreTask{Task: "photos", As: "back"}, func(o control.Operation) error {
			if o.Error != nil {
				return o.Error
			}
			return nil
		}))
	})
}
