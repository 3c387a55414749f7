package mesh

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/state"
	"btrmesh/state/task"
)

// rotation is nas-a with the shares photos and photos/raw, and a holder of two disks, of which usb2 is away.
type rotation struct {
	*alertMesh
	holder     *member
	usb1, usb2 *volume
}

// diskSetup says where the disks are and how their pools are known.
type diskSetup struct{ remote, found bool }

// withRotation runs test for disks on the source and on another appliance, with found and configured pools.
func withRotation(t *testing.T, test func(r *rotation)) {
	t.Helper()
	for name, setup := range map[string]diskSetup{"local": {found: true}, "configured": {}, "remote": {remote: true, found: true}} {
		t.Run(name, func(t *testing.T) { withDisks(t, setup, test) })
	}
}

func withDisks(t *testing.T, setup diskSetup, test func(r *rotation)) {
	t.Helper()
	withAlertMesh(t, func(m *alertMesh) {
		r := &rotation{alertMesh: m, holder: m.a, usb1: newVolume(btrfstest.NewFake("usb1")), usb2: newVolume(btrfstest.NewFake("usb2"))}
		if setup.remote {
			r.holder = m.b
		}
		r.usb1.scratch, r.usb2.scratch = m.a.volume.scratch, m.a.volume.scratch
		r.holder.halt()
		r.holder.usb, r.holder.usb2, r.holder.autoPools = r.usb1, r.usb2, setup.found
		r.holder.start()
		time.Sleep(20 * time.Second)
		for _, pool := range []string{"usb1", "usb2"} {
			if setup.remote {
				_, err := m.b.AllowPool(m.b.ctx(), control.AllowPool{Pool: pool, Appliance: "nas-a"})
				m.b.check(err)
			}
		}
		small(m.a)
		m.a.newShare("photos/raw", map[string]string{"negative": "n"})
		r.usb2.unmount(fs.ErrNotExist)
		time.Sleep(15 * time.Second)
		m.a.protect(control.SetPolicy{To: r.targets(), Set: task.Patch{AwaySeconds: new(int64(3600))}})
		time.Sleep(time.Minute)
		test(r)
	})
}

func (r *rotation) targets() []string {
	return []string{r.holder.name + ":usb1", r.holder.name + ":usb2"}
}

// plugIn mounts a disk, and waits until the simulated mount table has been read.
func (r *rotation) plugIn(disk *volume) {
	disk.unmount(nil)
	time.Sleep(11 * time.Second)
}

// wantWell checks that nothing anywhere reports a problem, and that the disks are in the given states.
func (r *rotation) wantWell(disks string) {
	r.t.Helper()
	time.Sleep(7 * time.Second) // runs are on the minute
	for _, m := range r.nodes {
		st := m.overview()
		if st.Exit() != control.ExitOK || st.Verdict.Level != "" {
			r.t.Fatalf("%s: %s; warnings: %+v", m.name, st.Verdict.Text, st.Warnings)
		}
		for _, t := range st.Send {
			if t.State != control.StateOK && t.State != control.StateAway {
				r.t.Errorf("%s is %s: %s", t.Name, t.State, t.Reason)
			}
		}
		for _, p := range st.Protection {
			if slices.ContainsFunc(p.Copies, func(c control.Copy) bool { return c.Late }) {
				r.t.Errorf("%s has a late copy: %+v", p.Share, p.Copies)
			}
		}
		if failed := m.failedChecks("pools"); len(failed) > 0 {
			r.t.Errorf("doctor on %s: %+v", m.name, failed)
		}
	}
	r.wantDisks(disks)
}

func (r *rotation) wantDisks(want string) {
	r.t.Helper()
	for _, m := range []*member{r.a, r.holder} {
		var states []string
		for _, d := range m.overview().Disks {
			states = append(states, string(d.State))
		}
		if got := strings.Join(states, " "); got != want {
			r.t.Errorf("%s: the disks are %q, want %q", m.name, got, want)
		}
	}
}

// wantOnDisk checks that a snapshot on a disk has a note.
func (r *rotation) wantOnDisk(disk *volume, note string) {
	r.t.Helper()
	dump, err := disk.fake.Dump()
	r.a.check(err)
	if !slices.ContainsFunc(dump, func(d btrfstest.Dumped) bool { return d.Files["note"] == note }) {
		r.t.Errorf("%s lacks the note %q", disk.fake.Label(), note)
	}
}

func (r *rotation) localSnapshots() int {
	r.t.Helper()
	all, err := r.a.fake.Snapshots(r.a.ctx())
	r.a.check(err)
	return len(all)
}

func TestRotation_SwapsQuietly(t *testing.T) {
	withRotation(t, func(r *rotation) {
		a := r.a
		r.wantWell("ready away")
		a.wantApplied(control.Apply{TOML: a.export()}, 0)
		page := a.browse()
		page.wantText("/places", "Safe to unmount and unplug")
		page.wantText("/policies/everything", "1 of 1")
		here, away := r.usb1, r.usb2
		for round, states := range []string{"away ready", "ready away", "away ready"} {
			a.newShare(fmt.Sprint("new-", round), map[string]string{"note": fmt.Sprint("new ", round)})
			note := fmt.Sprint("round ", round)
			a.write("photos/raw", map[string]string{"note": note})
			a.wantSynced()
			r.wantOnDisk(here, note)
			time.Sleep(10 * time.Second) // the members of the set start each other
			r.holder.restart()
			r.wantAlerts(10 * time.Minute)

			here.unmount(fs.ErrNotExist)
			r.wantAlerts(2 * time.Minute)
			a.onlyCause("disk.all_away", 3+round)
			away.unmount(nil)
			r.wantAlerts(7 * time.Minute)
			here, away = away, here
			r.wantWell(states)
			r.wantOnDisk(here, note)
			r.wantOnDisk(here, fmt.Sprint("new ", round))
		}
		for _, name := range []string{"photos-usb1", "photos-usb2"} {
			a.wantOneFullRun(name)
		}
	})
}

func TestRotation_WarnsOnceAboutOverdueDisk(t *testing.T) {
	withRotation(t, func(r *rotation) {
		r.plugIn(r.usb2)
		r.a.wantSynced()
		r.wantWell("ready ready")
		r.usb2.unmount(fs.ErrNotExist)
		for i := range 11 {
			r.a.write("photos", map[string]string{"note": fmt.Sprint(i)})
			r.wantAlerts(5 * time.Minute)
		}
		r.wantWell("ready away")
		if n := r.localSnapshots(); n > 2*5 {
			r.t.Errorf("the source keeps %d snapshots of 2 subvolumes", n)
		}
		alerts := func(level string) []string {
			return slices.Compact([]string{"nas-a " + level + " disk.overdue", r.holder.name + " " + level + " disk.overdue"})
		}
		r.wantAlerts(30*time.Minute, alerts("degraded")...)
		if cause := r.a.onlyCause("disk.overdue", 0); len(cause.Warnings) != 1 || !strings.Contains(cause.Text, r.targets()[1]) {
			r.t.Errorf("the cause is %+v", cause)
		}
		wantProtection("safe safe", r.a)
		r.a.wantSynced()

		r.usb2.unmount(nil)
		r.wantAlerts(8*time.Minute, alerts("resolved")...)
		r.wantWell("ready ready")
		r.wantOnDisk(r.usb2, "10")
		r.a.wantOneFullRun("photos-usb2")
	})
}

func TestRotation_ReturningDiskDoesNotWaitForSchedule(t *testing.T) {
	withRotation(t, func(r *rotation) {
		r.plugIn(r.usb2)
		r.a.editPolicy(control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(86400))}})
		r.a.wantSynced()
		r.usb2.unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		r.a.write("photos", map[string]string{"note": "meanwhile"})
		r.a.restart()
		r.plugIn(r.usb2)
		time.Sleep(90 * time.Second)
		r.wantOnDisk(r.usb2, "meanwhile")
		r.wantWell("ready ready")
	})
}

func TestRotation_NoDiskIsNotSafe(t *testing.T) {
	withRotation(t, func(r *rotation) {
		r.usb1.unmount(fs.ErrNotExist)
		r.a.wantSyncFailure("not mounted")
		wantProtection("offline offline", r.nodes...)
		for i := range 5 {
			r.a.write("photos", map[string]string{"note": fmt.Sprint(i)})
			time.Sleep(6 * time.Minute)
		}
		for _, m := range r.nodes {
			if cause := m.onlyCause("disk.all_away", 2); cause.Level != control.Critical {
				r.t.Errorf("%s: the cause is %+v", m.name, cause)
			}
		}
		r.usb2.unmount(nil)
		time.Sleep(2 * time.Minute)
		r.wantWell("away ready")
		for i := range 5 { // no other disk has them
			r.wantOnDisk(r.usb2, fmt.Sprint(i))
		}
	})
}

func TestRotation_BrokenDiskIsNotAway(t *testing.T) {
	withRotation(t, func(r *rotation) {
		if r.holder.autoPools { // the test's mount table omits such a pool
			r.holder.halt()
			r.holder.autoPools = false
			r.holder.start()
		}
		r.usb2.unmount(errors.New("input/output error"))
		time.Sleep(2 * time.Minute)
		if st := r.a.overview(); st.Exit() == control.ExitOK {
			r.t.Errorf("a broken disk raises no warning: %+v", st.Disks)
		}
		r.a.wantSyncFailure("usb2")
	})
}

func TestRotation_DiskIsNotReadyDuringRun(t *testing.T) {
	withRotation(t, func(r *rotation) {
		r.usb1.slow(10 << 10)
		r.a.write("photos", map[string]string{"note": blob(1, 1<<20)})
		r.a.trigger("photos-usb1", false)
		time.Sleep(10 * time.Second)
		r.wantDisks("in_use away")
		r.usb1.slow(0)
		r.a.wantSynced()
		r.wantWell("ready away")
	})
}

func TestRotation_RestoresWhileDiskIsAway(t *testing.T) {
	withRotation(t, func(r *rotation) {
		r.plugIn(r.usb2)
		r.a.write("photos", map[string]string{"note": "good"})
		r.a.wantSynced()
		r.usb2.unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		good := r.a.shown("photos-usb1").Last.Snapshot
		for _, note := range []string{"bad", "worse", "worst"} {
			r.a.write("photos", map[string]string{"note": note})
			r.a.wantSynced()
			time.Sleep(6 * time.Minute)
		}
		r.a.check(r.a.restoreFromTask(control.RestoreTask{Task: "photos-usb1", As: "newest"}))
		r.a.wantFile("newest", "note", "worst")
		r.a.rollBack("photos", good)
		r.a.wantFile("photos", "note", "good")
	})
}

func TestRotation_SurvivesRecovery(t *testing.T) {
	withDisks(t, diskSetup{remote: true, found: true}, func(r *rotation) {
		r.plugIn(r.usb2)
		r.a.wantSynced()
		r.usb2.unmount(fs.ErrNotExist)
		r.a.write("photos", map[string]string{"note": "last"})
		r.a.wantSynced()
		r.a.halt()
		time.Sleep(time.Minute)
		_, err := r.c.Trust(r.c.ctx(), control.TrustAppliance{Appliance: "nas-b"})
		r.c.check(err)
		r.b.replace("nas-a", r.c)
		if err := r.c.recoverAll(); err == nil || !strings.Contains(err.Error(), "may exist") { // the disk that is away may be newer
			r.t.Errorf("the recovery ended with %v", err)
		}
		r.c.wantFile("photos", "note", "last")
		if exported := r.c.export(); !strings.Contains(exported, "['nas-b:usb1', 'nas-b:usb2']") || !strings.Contains(exported, "away = '1h'") {
			r.t.Errorf("the recovered configuration is:\n%s", exported)
		}
		r.plugIn(r.usb2)
		r.b.replace("nas-a", r.c)
		r.c.check(r.c.recoverAll())
		time.Sleep(2 * time.Minute)
		r.c.wantSynced()
		r.wantOnDisk(r.usb2, "last")
		if st := r.c.overview(); st.Exit() != control.ExitOK || len(r.b.overview().Receive) != 4 {
			r.t.Errorf("warnings: %+v; replicas: %+v", st.Warnings, r.b.overview().Receive)
		}
	})
}

func TestRotation_RejectsAmbiguousTargets(t *testing.T) {
	withHolders(t, func(f *cluster, a *member) {
		for text, req := range map[string]control.SetPolicy{
			"disks that you rotate": {To: []string{"nas-b:tank", "nas-b:usb"}},
			"named twice":           {To: []string{"nas-b:tank", "nas-b:TANK"}, Set: task.Patch{AwaySeconds: new(int64(3600))}},
			"each disk":             {To: []string{"nas-b"}, Set: task.Patch{AwaySeconds: new(int64(3600))}},
			"APPLIANCE:POOL":        {Copies: 2, Set: task.Patch{AwaySeconds: new(int64(3600))}},
			"between 1h":            {To: []string{"nas-b:tank"}, Set: task.Patch{AwaySeconds: new(int64(14))}},
		} {
			if _, err := a.Protect(a.ctx(), control.Protect{SetPolicy: req}); err == nil || !strings.Contains(err.Error(), text) {
				f.t.Errorf("%+v: got %v, want %q", req, err, text)
			}
		}
		a.wantTasks("")
	})
}

// wantOneFullRun checks that all other runs of a task were incremental, and that none failed.
func (m *member) wantOneFullRun(name string) {
	m.t.Helper()
	m.view(func(tx *state.Tx) error {
		all, err := tx.Runs(state.RunFilter{Side: state.Send, Task: name, Limit: 1000})
		full := 0
		for _, run := range all {
			if run.Kind == state.Full {
				full++
			}
			if run.State != state.Done {
				m.t.Errorf("run %d of %s ended with %s", run.Number, name, run.Code)
			}
		}
		if full != 1 {
			m.t.Errorf("%s had %d full runs among %d", name, full, len(all))
		}
		return err
	})
}
