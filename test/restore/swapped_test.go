package restore

import (
	"io/fs"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestRecover_OnlyNamesAVaultThatHasJustLeft(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewTree()
		red := a.MustAddVault("red")
		a.MustAddVault("blue")
		a.MustProtect(control.SetPolicy{To: []string{"red", "blue"}, Set: task.Patch{AwaySeconds: new(int64(86400))}})
		a.WantSynced()
		a.Overview()
		a.Halt()
		a.Check(os.Rename(red.Dir, red.Dir+".away"))
		a.Start()
		plan := previewOf(a, everything)
		if len(plan.Gaps) > 0 || !strings.Contains(strings.Join(plan.Warnings.Strings(), "\n"), "red is unplugged") {
			a.T.Errorf("the plan has the gaps %+v and the warnings %q", plan.Gaps, plan.Warnings)
		}
		a.MustRecover(everything)
	})
}

//test:full
func TestNewerWork_HintsNameTheDiskThatIsAway(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		a := r.A
		swap := func(out, in *meshtest.Volume) {
			out.Unmount(fs.ErrNotExist)
			r.PlugIn(in)
			time.Sleep(time.Minute)
		}
		swap(r.Usb1, r.Usb2)
		shares := []string{"photos", "photos/raw"}
		for _, share := range shares {
			a.Write(share, map[string]string{"newest": "only on usb2"})
		}
		a.WantSynced()
		a.SwapDisk()
		swap(r.Usb2, r.Usb1)
		meshtest.WantError(a.T, recoverOntoNewDisk(a), problem.CodeRestoreIncomplete, "usb2")
		swap(r.Usb1, r.Usb2)
		a.WantSynced()
		a.WantCondition(codeNewerWork, true)
		swap(r.Usb2, r.Usb1)

		var requests []control.Acknowledge
		for _, c := range a.ConditionsOf(codeNewerWork) {
			if !slices.Contains(c.Hints.Strings(), "first plug in nas-a:usb2") {
				a.T.Errorf("the hints are %q", c.Hints)
			}
			words := strings.Fields(c.Hints[len(c.Hints)-2].String()) // the last one gives up the disk
			request := control.Acknowledge{Shares: words[3:4], Snapshot: words[5]}
			_, err := a.Acknowledge(a.Ctx(), request)
			meshtest.WantError(a.T, err, problem.CodePoolAbsent, "usb2")
			requests = append(requests, request)
			query := url.Values{"do": {"acknowledge-all"}, "share": request.Shares, "snapshot": {request.Snapshot}}
			a.Browse().WantText("/?"+query.Encode(), "Plug it in before you continue")
		}
		a.Browse().WantText("/?do=acknowledge-newer&from=nas-a", "Plug it in before you continue")
		if len(requests) != len(shares) {
			a.T.Fatalf("got the alarms %+v, want one for each of %q", requests, shares)
		}
		swap(r.Usb1, r.Usb2)
		for _, request := range requests {
			_, err := a.Acknowledge(a.Ctx(), request)
			a.Check(err)
		}
		a.WantCondition(codeNewerWork, false)
	})
}

//test:full
func TestNewerWork_HintsCallAnAbsentVaultByItsName(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewShare("photos", map[string]string{"one": "old"})
		red := a.MustAddVault("red")
		a.MustAddVault("blue")
		a.MustProtect(control.SetPolicy{To: []string{"red", "blue"}, Set: task.Patch{AwaySeconds: new(int64(86400))}})
		a.WantSynced()
		rewind := a.Fake.Image()
		a.Write("photos", map[string]string{"one": "new"})
		f.Advance(time.Minute)
		a.WantSynced()
		left := a.Shown("photos-red").Last.Snapshot
		a.Halt()
		rewind()
		a.Start()
		a.Write("photos", map[string]string{"two": "later"})
		f.Advance(20 * time.Minute)
		a.Check(os.Rename(red.Dir, red.Dir+".away"))
		f.Advance(20 * time.Minute)
		asksForRed := func(c control.Condition) bool { return slices.Contains(c.Hints.Strings(), "first plug in red") }
		if alarms := a.ConditionsOf(codeNewerWork); !slices.ContainsFunc(alarms, asksForRed) {
			a.T.Errorf("the alarms are %+v", alarms)
		}
		page := a.Browse()
		page.WantText("/", "plug in red")
		page.WantText("/?do=acknowledge-all&share=photos%40nas-a%3Avault%2Fred&snapshot="+left, "Plug it in")
	})
}

//test:full
func TestSync_AsksForNoDiskForADeletedShare(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		r.Usb1.Unmount(fs.ErrNotExist)
		r.A.DeleteShares("photos/raw", "photos")
		r.Advance(10 * time.Minute)
		if text := r.A.WantSyncFailure("btrmesh restore").Error.Text(); strings.Contains(text, "mount a disk") {
			r.A.T.Errorf("sync says: %s", text)
		}
	})
}

//test:full
func TestNewerWork_IsNoMassChange(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		a := r.A
		swap := func(out, in *meshtest.Volume) {
			out.Unmount(fs.ErrNotExist)
			r.PlugIn(in)
			time.Sleep(time.Minute)
		}
		swap(r.Usb1, r.Usb2)
		a.Write("photos", meshtest.NumberedFiles(0, 20, "only on usb2"))
		a.WantSynced()
		a.SwapDisk()
		swap(r.Usb2, r.Usb1)
		meshtest.WantError(a.T, recoverOntoNewDisk(a), problem.CodeRestoreIncomplete, "usb2")
		swap(r.Usb1, r.Usb2)
		a.WantSynced()
		r.Advance(10 * time.Minute)
		a.WantCondition(codeNewerWork, true)
		a.WantCondition("guard.mass_change", false)
	})
}
