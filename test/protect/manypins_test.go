package protect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

//test:long
func TestPin_ReachesEveryPlaceAmongHundreds(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.SetKeep(task, 1, "1")
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		run := func(state any) {
			a.Write("photos", map[string]string{"state": fmt.Sprint(state)})
			time.Sleep(2 * time.Second)
			a.WantSynced()
		}
		var names []string
		for i := range wire.MaxPins + 2 {
			run(i)
			names = append(names, a.Pin("photos", 3600*24*30))
		}
		// wantPins expects a pin in both places that ends in the given period.
		wantPins := func(name string, from, to time.Duration) {
			all, err := a.API.Snapshots(a.Ctx(), control.ListSnapshots{Share: "photos"})
			a.Check(err)
			isWanted := func(p control.Pin) bool {
				return p.Kind == control.PinSource && time.Until(p.Until) > from && time.Until(p.Until) <= to
			}
			var places []string
			for _, c := range all[slices.IndexFunc(all, func(s control.Snapshot) bool { return s.Name == name })].Copies {
				if slices.ContainsFunc(c.Pins, isWanted) {
					places = append(places, c.Pool)
				}
			}
			if len(places) != 2 {
				a.T.Errorf("%s is pinned for %v to %v in %q, want on %s and in the vault", name, from, to, places, b.Name)
			}
		}
		const day = 24 * time.Hour
		_, err := a.PinSnapshot(a.Ctx(), control.PinSnapshot{Share: "photos", Snapshot: names[0], ForSeconds: 3600 * 24 * 90})
		a.Check(err)
		run("extended")
		wantPins(names[0], 89*day, 91*day)
		wantPins(names[1], 29*day, 31*day)

		_, err = a.UnpinSnapshot(a.Ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: names[50]})
		a.Check(err)
		run("unpinned")
		wantPins(names[50], 6*day, 7*day)
	})
}
