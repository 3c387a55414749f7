package protect

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestProtect_NewPolicyForAllSharesKeepsExclusions(t *testing.T) {
	for name, later := range map[string]control.SetPolicy{
		"another place":      {To: []string{"usb"}},
		"a number of copies": {Copies: 1},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a := f.Nodes[0]
				meshtest.PairNodes(a, f.Nodes[1])
				a.MustAddVault("usb")
				for _, share := range []string{"photos", "scratch", "tmp1"} {
					a.NewShare(share, map[string]string{"one": "good"})
				}
				a.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Exclude: []string{"scratch", "tmp*"}})
				for _, placed := range a.MustProtect(later).Placed {
					if placed.Share != "photos" {
						f.T.Errorf("%s goes to %s", placed.Share, placed.Target)
					}
				}
			})
		})
	}
}
