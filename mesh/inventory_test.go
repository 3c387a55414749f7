package mesh_test

import (
	"testing"
	"time"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/test/support/meshtest"
)

// A policy edit asks about every replica, so those that the last report lacks must not each cost a listing of all.
func TestFind_RenewsAReportThatLacksTheReplica(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.NewShare("music", nil)
		a.Add("music", b, 3600)
		time.Sleep(time.Second)
		route := inventory.Route{Source: a.Daemon.Services.Inventory.Me, Target: b.Daemon.Services.Inventory.Me, Pool: "tank", Key: "music"}
		found, err := b.Daemon.Services.Inventory.Find(b.Ctx(), route)
		b.Check(err)
		if len(found.Items) != 1 || found.Items[0].Address != "music@nas-a" {
			f.T.Errorf("found %+v, want only music@nas-a", found.Items)
		}
	})
}
