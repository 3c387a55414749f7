package restore

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
//test:race
func TestRecover_CompletesAnInterruptedAdoption(t *testing.T) {
	for _, pools := range []string{"configured", "discovered"} {
		for _, stage := range []string{"directory made", "owner recorded"} {
			for _, command := range []string{"recover", "pool adopt"} {
				t.Run(pools+"/"+stage+"/"+command, func(t *testing.T) {
					meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
						a.AutoPools = pools == "discovered"
						owner := ""
						if stage == "owner recorded" {
							owner = a.Identity.ID().String()
						}
						a.SwapDisk()
						a.Crash()
						a.Check(a.Volume.Claim(owner))
						a.Start()
						a.Cluster.Advance(10 * time.Minute)

						if command == "pool adopt" {
							_, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
							a.Check(err)
						}
						a.MustRecover(control.RecoveryScope{Adopt: command == "recover"})
						a.WantFile("docs", "letter", "good")
						a.WantFile("photos/raw", "two", "good")
						wantIncremental(a, b, "photos-nas-b")
					})
				})
			}
		}
	}
}

func TestRecover_DoesNotAdoptAnEarlierDataDisk(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		fake, volume := a.Fake, a.Volume
		a.ReplaceDisk()
		a.MustRecover(everything)
		a.Halt()
		a.Fake = fake
		a.Volume = volume
		a.Start()
		if plan := previewOf(a, everything); len(plan.Adopts) > 0 || len(plan.Gaps) == 0 {
			a.T.Errorf("the plan is %+v", plan)
		}
	})
}
