package protect

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// wantWell checks that nothing anywhere reports a problem, and that the disks are in the given states.
func wantWell(r *meshtest.Rotation, disks string) {
	r.T.Helper()
	time.Sleep(7 * time.Second) // runs are on the minute
	for _, m := range r.Nodes {
		st := m.Overview()
		if st.Exit() != problem.ExitOK || st.Verdict.Level != "" {
			r.T.Fatalf("%s: %s; warnings: %+v", m.Name, st.Verdict.Text, st.Warnings)
		}
		for _, t := range st.Send {
			if t.State != control.StateOK && t.State != control.StateAway {
				r.T.Errorf("%s is %s: %s", t.Name, t.State, t.Reason)
			}
		}
		for _, p := range st.Protection {
			if slices.ContainsFunc(p.Copies, func(c control.Copy) bool { return c.Late }) {
				r.T.Errorf("%s has a late copy: %+v", p.Share, p.Copies)
			}
		}
		if failed := m.FailedChecks("pools"); len(failed) > 0 {
			r.T.Errorf("doctor on %s: %+v", m.Name, failed)
		}
	}
	wantDisks(r, disks)
}

func wantDisks(r *meshtest.Rotation, want string) {
	r.T.Helper()
	for _, m := range []*meshtest.Member{r.A, r.Holder} {
		var states []string
		for _, d := range m.Overview().Disks {
			states = append(states, string(d.State))
		}
		if got := strings.Join(states, " "); got != want {
			r.T.Errorf("%s: the disks are %q, want %q", m.Name, got, want)
		}
	}
}

// wantOnDisk checks that a snapshot on a disk has a note.
func wantOnDisk(r *meshtest.Rotation, disk *meshtest.Volume, note string) {
	r.T.Helper()
	dump, err := disk.Fake.Dump()
	r.A.Check(err)
	if !slices.ContainsFunc(dump, func(d btrfstest.Dumped) bool { return d.Files["note"] == note }) {
		r.T.Errorf("%s lacks the note %q", disk.Fake.Label(), note)
	}
}

func localSnapshots(r *meshtest.Rotation) int {
	r.T.Helper()
	all, err := r.A.Fake.Snapshots(r.A.Ctx())
	r.A.Check(err)
	return len(all)
}

//test:long
func TestRotation_SwapsQuietly(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		a := r.A
		wantWell(r, "ready away")
		a.WantApplied(control.Apply{TOML: a.MustExport()}, 0)
		page := a.Browse()
		page.WantText("/places", "Safe to unmount and unplug")
		page.WantText("/policies/everything", "1 of 1")
		here, away := r.Usb1, r.Usb2
		for round, states := range []string{"away ready", "ready away", "away ready"} {
			a.NewShare(fmt.Sprint("new-", round), map[string]string{"note": fmt.Sprint("new ", round)})
			note := fmt.Sprint("round ", round)
			a.Write("photos/raw", map[string]string{"note": note})
			a.WantSynced()
			wantOnDisk(r, here, note)
			time.Sleep(10 * time.Second) // the members of the set start each other
			r.Holder.Restart()
			r.WantAlerts(10 * time.Minute)

			here.Unmount(fs.ErrNotExist)
			r.WantAlerts(2 * time.Minute)
			meshtest.WantProtection(strings.TrimSpace(strings.Repeat("away ", 3+round)), a)
			away.Unmount(nil)
			r.WantAlerts(7 * time.Minute)
			here, away = away, here
			wantWell(r, states)
			wantOnDisk(r, here, note)
			wantOnDisk(r, here, fmt.Sprint("new ", round))
		}
		for _, name := range []string{"photos-usb1", "photos-usb2"} {
			wantOneFullRun(a, name)
		}
	})
}

//test:long
func TestRotation_WarnsOnceAboutOverdueDisk(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.PlugIn(r.Usb2)
		r.A.WantSynced()
		wantWell(r, "ready ready")
		r.Usb2.Unmount(fs.ErrNotExist)
		for i := range 11 {
			r.A.Write("photos", map[string]string{"note": fmt.Sprint(i)})
			r.WantAlerts(5 * time.Minute)
		}
		wantWell(r, "ready away")
		if n := localSnapshots(r); n > 2*5 {
			r.T.Errorf("the source keeps %d snapshots of 2 subvolumes", n)
		}
		alerts := func(level string) []string {
			return slices.Compact([]string{"nas-a " + level + " disk.overdue", r.Holder.Name + " " + level + " disk.overdue"})
		}
		r.WantAlerts(30*time.Minute, alerts("degraded")...)
		if cause := r.A.OnlyCause("disk.overdue", 2); len(cause.Warnings) != 1 || !strings.Contains(cause.Text.String(), r.Targets()[1]) {
			r.T.Errorf("the cause is %+v", cause)
		}
		meshtest.WantProtection("safe safe", r.A)
		r.A.WantSynced()

		r.Usb2.Unmount(nil)
		r.WantAlerts(8*time.Minute, alerts("resolved")...)
		wantWell(r, "ready ready")
		wantOnDisk(r, r.Usb2, "10")
		wantOneFullRun(r.A, "photos-usb2")
	})
}

//test:full
func TestRotation_ReturningDiskDoesNotWaitForSchedule(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.PlugIn(r.Usb2)
		r.A.MustEditPolicy(control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(86400))}})
		r.A.WantSynced()
		r.Usb2.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		r.A.Write("photos", map[string]string{"note": "meanwhile"})
		r.A.Restart()
		r.PlugIn(r.Usb2)
		time.Sleep(90 * time.Second)
		wantOnDisk(r, r.Usb2, "meanwhile")
		wantWell(r, "ready ready")
	})
}

//test:full
func TestRotation_NoDiskIsNotSafe(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.Usb1.Unmount(fs.ErrNotExist)
		r.A.WantSyncFailure("not mounted")
		for i := range 5 {
			r.A.Write("photos", map[string]string{"note": fmt.Sprint(i)})
			r.WantAlerts(6 * time.Minute)
		}
		meshtest.WantProtection("away away", r.Nodes...)
		r.A.NewShare("videos", map[string]string{"note": "it has no copy at all"})
		time.Sleep(7 * time.Minute)
		for _, m := range r.Nodes {
			m.OnlyCause("disk.all_away", 1)
		}
		r.Usb2.Unmount(nil)
		time.Sleep(2 * time.Minute)
		wantWell(r, "away ready")
		for i := range 5 { // no other disk has them
			wantOnDisk(r, r.Usb2, fmt.Sprint(i))
		}
	})
}

//test:full
func TestRotation_BrokenDiskIsNotAway(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		if r.Holder.AutoPools { // the test's mount table omits such a pool
			r.Holder.Halt()
			r.Holder.AutoPools = false
			r.Holder.Start()
		}
		r.Usb2.Unmount(errors.New("input/output error"))
		time.Sleep(2 * time.Minute)
		if st := r.A.Overview(); st.Exit() == problem.ExitOK {
			r.T.Errorf("a broken disk raises no warning: %+v", st.Disks)
		}
		r.A.WantSyncFailure("usb2")
	})
}

//test:full
func TestRotation_DiskIsNotReadyDuringRun(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.Usb1.Slow(10 << 10)
		r.A.Write("photos", map[string]string{"note": meshtest.Blob(1, 1<<20)})
		r.A.Trigger("photos-usb1", false)
		time.Sleep(10 * time.Second)
		wantDisks(r, "in_use away")
		r.Usb1.Slow(0)
		r.A.WantSynced()
		wantWell(r, "ready away")
	})
}

//test:full
func TestRotation_RestoresWhileDiskIsAway(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.PlugIn(r.Usb2)
		r.A.Write("photos", map[string]string{"note": "good"})
		r.A.WantSynced()
		r.Usb2.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		good := r.A.Shown("photos-usb1").Last.Snapshot
		for _, note := range []string{"bad", "worse", "worst"} {
			r.A.Write("photos", map[string]string{"note": note})
			r.A.WantSynced()
			r.Advance(6 * time.Minute)
		}
		r.A.Check(r.A.RestoreAs(control.RestoreShare{Share: "photos-usb1", As: "newest"}))
		r.A.WantFile("newest", "note", "worst")
		r.A.RollBack("photos", good)
		r.A.WantFile("photos", "note", "good")
	})
}

//test:full
func TestRotation_SurvivesRecovery(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Remote: true, Found: true}, func(r *meshtest.Rotation) {
		r.PlugIn(r.Usb2)
		r.A.WantSynced()
		r.Usb2.Unmount(fs.ErrNotExist)
		r.A.Write("photos", map[string]string{"note": "last"})
		r.A.WantSynced()
		r.A.Halt()
		time.Sleep(time.Minute)
		_, err := r.C.Trust(r.C.Ctx(), control.TrustAppliance{Appliance: "nas-b"})
		r.C.Check(err)
		r.B.Replace("nas-a", r.C)
		if err := r.C.RecoverAll(); err == nil || !strings.Contains(err.Error(), "may exist") { // the disk that is away may be newer
			r.T.Errorf("the recovery ended with %v", err)
		}
		r.C.WantFile("photos", "note", "last")
		if exported := r.C.MustExport(); !strings.Contains(exported, "['nas-b:usb1', 'nas-b:usb2']") || !strings.Contains(exported, "away = '1h'") {
			r.T.Errorf("the recovered configuration is:\n%s", exported)
		}
		r.PlugIn(r.Usb2)
		r.B.Replace("nas-a", r.C)
		r.C.Check(r.C.RecoverAll())
		time.Sleep(2 * time.Minute)
		r.C.WantSynced()
		wantOnDisk(r, r.Usb2, "last")
		if st := r.C.Overview(); st.Exit() != problem.ExitOK || len(r.B.Overview().Receive) != 4 {
			r.T.Errorf("warnings: %+v; replicas: %+v", st.Warnings, r.B.Overview().Receive)
		}
	})
}

func TestRotation_RejectsAmbiguousTargets(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		for text, req := range map[string]control.SetPolicy{
			"disks that you rotate": {To: []string{"nas-b:tank", "nas-b:usb"}},
			"named twice":           {To: []string{"nas-b:tank", "nas-b:TANK"}, Set: task.Patch{AwaySeconds: new(int64(3600))}},
			"each disk":             {To: []string{"nas-b"}, Set: task.Patch{AwaySeconds: new(int64(3600))}},
			"APPLIANCE:POOL":        {Copies: 2, Set: task.Patch{AwaySeconds: new(int64(3600))}},
			"between 1h":            {To: []string{"nas-b:tank"}, Set: task.Patch{AwaySeconds: new(int64(14))}},
		} {
			if _, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: req}); err == nil || !strings.Contains(err.Error(), text) {
				f.T.Errorf("%+v: got %v, want %q", req, err, text)
			}
		}
		a.WantTasks("")
	})
}

// wantOneFullRun checks that all other runs of a task were incremental, and that none failed.
func wantOneFullRun(m *meshtest.Member, name string) {
	m.T.Helper()
	m.View(func(tx *state.Tx) error {
		all, err := tx.Runs(state.RunFilter{Side: state.Send, Task: name, Limit: 1000})
		full := 0
		for _, run := range all {
			if run.Kind == state.Full {
				full++
			}
			if run.State != state.Done {
				m.T.Errorf("run %d of %s ended with %s", run.Number, name, run.Code)
			}
		}
		if full != 1 {
			m.T.Errorf("%s had %d full runs among %d", name, full, len(all))
		}
		return err
	})
}
