package protect

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestSync_NeedsThePresentStateInSomePlace(t *testing.T) {
	toVault := func(change func(*control.SetPolicy)) func(*meshtest.Member) {
		return func(a *meshtest.Member) {
			a.MustAddVault("usb")
			policy := meshtest.HourlyTo("usb")
			change(&policy)
			a.MustProtect(policy)
		}
	}
	nowhere := func(*meshtest.Member) {}
	whole := toVault(func(*control.SetPolicy) {})
	withoutPart := toVault(func(p *control.SetPolicy) { p.Exclude = []string{"photos/raw"} })
	withoutImages := toVault(func(p *control.SetPolicy) { p.Set.Ignore = new("*.iso") })
	for name, c := range map[string]struct {
		alsoCopy             func(*meshtest.Member)
		share, file, failure string
	}{
		"share":                   {nowhere, "photos", "new", "photos → nas-b:tank: nas-b is off"},
		"part":                    {nowhere, "photos/raw", "new", "photos/raw → nas-b:tank: nas-b is off"},
		"second place":            {whole, "photos/raw", "new", ""},
		"excluded part":           {withoutPart, "photos/raw", "new", "photos/raw → nas-b:tank"},
		"beside an excluded part": {withoutPart, "photos", "new", ""},
		"ignored file":            {withoutImages, "photos/raw", "new.iso", "leave files out"},
		"beside an ignored file":  {withoutImages, "photos", "new", ""},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", map[string]string{"note": "first", "old.iso": "first"})
				a.NewShare("photos/raw", map[string]string{"negative": "first"})
				a.MustProtect(sleepsFor(time.Hour))
				c.alsoCopy(a)
				a.WantSynced()
				b.Halt()
				time.Sleep(20 * time.Second)
				a.WantSynced() // nothing has changed

				a.Write(c.share, map[string]string{c.file: "second"})
				if c.failure == "" {
					a.WantSynced()
					return
				}
				a.WantSyncFailure(c.failure)
				a.WantSyncFailure(c.failure) // the local snapshot of the first sync is no copy
				b.Start()
				time.Sleep(20 * time.Second)
				a.WantSynced()
				b.WantFile(b.NewestPath(c.share+"@nas-a"), c.file, "second")
			})
		})
	}
}
