package webui

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestWeb_AddDisk(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		page := r.A.Browse()
		page.WantText("/places", "Away as planned: usb2.")
		page.WantText("/places", "Safe to unmount and unplug")
		policies, err := r.A.Policies(r.A.Ctx(), control.None{})
		r.A.Check(err)
		wantTargets := func(n int, awaySeconds int64) {
			r.A.T.Helper()
			time.Sleep(time.Minute)
			now, err := r.A.Policies(r.A.Ctx(), control.None{})
			r.A.Check(err)
			if len(now) != 1 || len(now[0].To) != n || now[0].AwaySeconds != awaySeconds || now[0].Selected[0].Copies != 1 {
				r.A.T.Errorf("the policies are %+v, want one with %d disks and a current copy", now, n)
			}
		}

		_, err = r.A.EditPolicy(r.A.Ctx(), control.SetPolicy{Name: policies[0].Name, To: []string{"nas-a:usb2"}})
		r.A.Check(err)
		page.WantText("/places?do=add-disk", "It will take turns with usb2")
		page.Does("/places", "add-disk", url.Values{"pool": {"usb1"}})
		wantTargets(2, 3600)

		_, err = r.A.RemovePolicy(r.A.Ctx(), control.RemovePolicy{Policy: policies[0].Name})
		r.A.Check(err)
		page.Does("/places", "add-disk", url.Values{"pool": {"usb1"}, "away": {"2 days"}})
		wantTargets(1, 2*24*3600)
	})
}

func TestWeb_ForgetsADiskThatIsNotOverdue(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		browser := r.A.Browse()
		form := browser.OpenForm(linkOn(browser, "/places", "Remove usb2"))
		form.Values.Set("typed", "usb2")
		browser.Submit(form)
		time.Sleep(time.Minute)
		if disks := r.A.Overview().Disks; len(disks) != 1 || disks[0].Pool != "usb1" {
			t.Errorf("the disks are %+v, want only usb1", disks)
		}
	})
}

//test:full
func TestWeb_ReplaceTargetSaysWhyAShareCannotMove(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		successor := f.Nodes[3]
		_, err := successor.DenyPool(successor.Ctx(), control.DenyPool{Pool: "tank", Appliance: a.Name})
		successor.Check(err)
		page := a.Browse()
		guide := page.Does("/places/nas-b/replace", "replace-target", url.Values{"successor": {"nas-d"}})
		page.WantText(guide, "nas-d has not granted a usable pool")
		page.WantText(guide, "Not yet.")

		a.Halt()
		a.Start()
		successor.Grant(a)
		time.Sleep(time.Minute)
		a.Browse().WantText(guide, "No current copy depends on nas-b")
		a.WantTasks("photos-nas-d")
	})
}

//test:full
func TestWeb_ReplaceTargetNamesItsLastingEffects(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		time.Sleep(10 * time.Second)
		c.Grant(a)
		meshtest.SmallShare(a)
		_, err := a.Protect(a.Ctx(), control.Protect{To: []string{"nas-b"}})
		a.Check(err)
		time.Sleep(5 * time.Second)

		const guide = "/places/nas-b/replace"
		would, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-c", DryRun: true})
		a.Check(err)
		page := a.Browse()
		for _, effect := range []string{"all policies may then put copies on nas-c", "nas-c replaces nas-b in everything"} {
			page.WantText(guide+"?do=replace-target", effect)
			if !slices.ContainsFunc(would.Plan.Facts, func(f control.Fact) bool { return strings.Contains(f.Text.String(), effect) }) {
				a.T.Errorf("the dry run lacks %q: %+v", effect, would.Plan.Facts)
			}
		}
		page.Does(guide, "replace-target", url.Values{"successor": {"nas-c"}})
		time.Sleep(time.Minute)
		page.WantText(guide, "Allow copies on nas-b again")
	})
}
