package vaults

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/test/support/meshtest"
)

func TestLimit_HoursApplyToRunningTransfers(t *testing.T) {
	for _, place := range []string{"nas-b", "usb"} {
		t.Run(place, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a := f.Nodes[0]
				a.Zone.Store(time.FixedZone("east", 8*3600)) // the simulation begins on a Saturday at 08:00 there
				meshtest.PairNodes(a, f.Nodes[1])
				a.MustAddVault("usb")
				const text = "4K on sat 08:01-08:02, else 16K"
				limit, err := input.Limit("limit", text)
				a.Check(err)
				if place == "usb" {
					_, err = a.LimitVault(a.Ctx(), control.LimitVault{Vault: place, LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours})
				} else {
					_, err = a.SetLimit(a.Ctx(), control.SetLimit{Appliance: place, LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours})
				}
				a.Check(err)
				a.Restart()
				a.NewBigShare("photos")
				a.MustProtect(meshtest.HourlyTo(place))

				begin := f.Now().Truncate(time.Hour)
				for _, c := range []struct {
					second int
					want   int64
				}{{59, 16 << 10}, {61, 4 << 10}, {119, 4 << 10}, {121, 16 << 10}} {
					time.Sleep(begin.Add(time.Duration(c.second) * time.Second).Sub(f.Now()))
					if run := a.Shown("photos-" + place).Progress; run == nil || run.LimitBytesPerSecond == nil || *run.LimitBytesPerSecond != c.want {
						f.T.Fatalf("in second %d, the run is %+v; want a limit of %d", c.second, run, c.want)
					}
				}
				a.WantSynced()
				if took := f.Now().Sub(begin); took < 165*time.Second || took > 200*time.Second {
					f.T.Errorf("2 MiB took %v, want about 3 minutes", took)
				}
				shown := a.Vault("usb").Limit()
				if place != "usb" {
					shown = a.ApplianceDetails(f.Nodes[1]).Limit()
				}
				if got := input.LimitText(shown); got != text {
					f.T.Errorf("the limit is %q, want %q", got, text)
				}
			})
		})
	}
}
