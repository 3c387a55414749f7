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
	"btrmesh/test/support/meshtest"
)

// wantNotice checks that status has a condition whose first hint contains a text.
func wantNotice(m *meshtest.Member, code, hint string) {
	m.T.Helper()
	all := m.Overview().Warnings
	if !slices.ContainsFunc(all, func(c control.Condition) bool { return c.Code == code && strings.Contains(c.Hints[0], hint) }) {
		m.T.Errorf("status lacks %s with %q: %+v", code, hint, all)
	}
}

func TestProtect_TellsDisksWithOneLabelApart(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		const relabel = "sudo btrfs filesystem label /fake/usb usb2 && sudo btrmesh protect --to /fake/usb"
		plugIn := func(disk *meshtest.Volume) {
			a.Halt()
			a.AutoPools = true
			a.USB = disk
			a.Start()
			f.Advance(10 * time.Minute)
		}
		first := a.USB
		for _, disk := range []*meshtest.Volume{first, meshtest.NewVolume(f.NewFake("usb"))} {
			plugIn(disk)
			found := a.MustProtect(control.SetPolicy{To: []string{"/fake/usb"}}).OtherCopies
			if strings.Contains(fmt.Sprint(found), relabel) != (disk != first) {
				f.T.Errorf("protect has found %q", found)
			}
			for i := range 3 {
				a.Write("photos", map[string]string{"note": fmt.Sprint(i)})
				a.WantSynced()
			}
			a.WantQuiet() // the second disk may be a replacement
		}
		plugIn(first)
		wantNotice(a, "disk.same_name", relabel)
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
