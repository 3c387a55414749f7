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

// wantNotice checks that status has a condition whose first hint contains a text.
func wantNotice(m *meshtest.Member, code, hint string) {
	m.T.Helper()
	all := m.Overview().Warnings
	if !slices.ContainsFunc(all, func(c control.Condition) bool { return c.Code == code && strings.Contains(c.Hints[0].String(), hint) }) {
		m.T.Errorf("status lacks %s with %q: %+v", code, hint, all)
	}
}

func TestProtect_TellsDisksWithOneLabelApart(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		plugIn := func(disk *meshtest.Volume) {
			a.Halt()
			a.AutoPools = true
			a.USB = disk
			a.Start()
			f.Advance(10 * time.Minute)
		}
		first := a.USB
		away := task.Patch{AwaySeconds: new(int64(86400))}
		plugIn(first)
		a.MustProtect(control.SetPolicy{To: []string{"nas-a:usb"}, Set: away})
		a.WantSynced()

		second := f.NewFake("usb")
		plugIn(a.Cluster.NewVolume(second))
		if held, _ := second.Replicas(a.Ctx()); len(held) > 0 {
			f.T.Fatal("a disk has got copies because of its label")
		}
		a.MustEditPolicy(control.SetPolicy{Add: control.PolicyEntries{To: []string{"nas-a:usb-2"}}})
		for _, disk := range []*meshtest.Volume{a.USB, first, a.USB} {
			plugIn(disk)
			a.Write("photos", map[string]string{"note": f.Now().String()})
			a.WantSynced()
			a.WantQuiet()
		}
		a.WantTasks("photos-usb photos-usb-2")

		third := f.NewFake("usb")
		plugIn(a.Cluster.NewVolume(third))
		_, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "usb"})
		a.Check(err)
		a.WantSynced()
		if held, _ := third.Replicas(a.Ctx()); len(held) != 1 {
			f.T.Errorf("the adopted disk has %d replicas", len(held))
		}
	})
}

func TestProtect_WithoutAPoolLeadsToTheMount(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		const mount = "sudo mount -o subvolid=5"
		a := f.Nodes[0]
		a.Halt()
		a.AutoPools = true
		a.Volume.MountSubvolume(true)
		a.Start()
		a.MustAddVault("usb")
		if notes := a.MustProtect(meshtest.HourlyTo("usb")).Uncopied; !strings.Contains(fmt.Sprint(notes), mount) {
			f.T.Errorf("the notes of protect are %q", notes)
		}
		wantNotice(a, "pool.none", mount)
		if warnings := fmt.Sprint(a.Overview().Warnings); strings.Contains(warnings, "protect --to") {
			f.T.Errorf("status repeats the command: %s", warnings)
		}
		err := a.Sync(a.Ctx(), control.SyncShares{}, func(control.Sync) error { return nil })
		meshtest.WantError(f.T, err, problem.CodeTaskNotFound, mount)

		a.Volume.Unmount(fs.ErrNotExist)
		wantNotice(a, "pool.none", "btrmesh pool list")
	})
}
