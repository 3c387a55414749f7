package mesh

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestWeb_AddDisk(t *testing.T) {
	withDisks(t, diskSetup{found: true}, func(r *rotation) {
		page := r.a.browse()
		page.wantText("/places", "Away as planned: usb2.")
		page.wantText("/places", "Safe to unmount and unplug")
		policies, err := r.a.Policies(r.a.ctx(), control.None{})
		r.a.check(err)
		wantTargets := func(n int, awaySeconds int64) {
			r.a.t.Helper()
			time.Sleep(time.Minute)
			now, err := r.a.Policies(r.a.ctx(), control.None{})
			r.a.check(err)
			if len(now) != 1 || len(now[0].To) != n || now[0].AwaySeconds != awaySeconds || now[0].Selected[0].Copies != 1 {
				r.a.t.Errorf("the policies are %+v, want one with %d disks and a current copy", now, n)
			}
		}

		_, err = r.a.EditPolicy(r.a.ctx(), control.SetPolicy{Name: policies[0].Name, To: []string{"nas-a:usb2"}})
		r.a.check(err)
		page.wantText("/places?do=add-disk", "It will take turns with nas-a:usb2")
		page.does("/places", "add-disk", url.Values{"pool": {"usb1"}})
		wantTargets(2, 3600)

		_, err = r.a.RemovePolicy(r.a.ctx(), control.RemovePolicy{Policy: policies[0].Name})
		r.a.check(err)
		page.does("/places", "add-disk", url.Values{"pool": {"usb1"}, "away": {"2 days"}})
		wantTargets(1, 2*24*3600)
	})
}

func TestWeb_ReplaceTargetSaysWhyAShareCannotMove(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		successor := f.nodes[3]
		_, err := successor.DenyPool(successor.ctx(), control.DenyPool{Pool: "tank", Appliance: a.name})
		successor.check(err)
		page := a.browse()
		guide := page.does("/places/nas-b/replace", "replace-target", url.Values{"successor": {"nas-d"}})
		page.wantText(guide, "nas-d has not granted a usable pool")
		page.wantText(guide, "Not yet.")

		a.halt()
		a.start()
		successor.grant(a)
		time.Sleep(time.Minute)
		a.browse().wantText(guide, "No current copy depends on nas-b")
		a.wantTasks("photos-nas-d")
	})
}

func TestWeb_ReplaceTargetNamesItsLastingEffects(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		time.Sleep(10 * time.Second)
		c.grant(a)
		small(a)
		_, err := a.Protect(a.ctx(), control.Protect{SetPolicy: control.SetPolicy{To: []string{"nas-b"}}})
		a.check(err)
		time.Sleep(5 * time.Second)

		const guide = "/places/nas-b/replace"
		would, err := a.Drain(a.ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-c", Dry: control.Dry{DryRun: true}})
		a.check(err)
		page := a.browse()
		for _, effect := range []string{"all policies may then put copies on nas-c", "nas-c replaces nas-b in everything"} {
			page.wantText(guide+"?do=replace-target", effect)
			if !slices.ContainsFunc(would.Plan.Facts, func(f control.Fact) bool { return strings.Contains(f.Text, effect) }) {
				a.t.Errorf("the dry run lacks %q: %+v", effect, would.Plan.Facts)
			}
		}
		page.does(guide, "replace-target", url.Values{"successor": {"nas-c"}})
		time.Sleep(time.Minute)
		page.wantText(guide, "Allow copies on nas-b again")
	})
}
