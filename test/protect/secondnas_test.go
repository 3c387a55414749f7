package protect

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestProtect_AddsAPeerBesideADisk(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		a.Halt()
		a.USB = f.NewDisk("usb")
		a.Start()
		a.NewShare("photos", map[string]string{"one": "1"})
		a.MustProtect(meshtest.HourlyTo("nas-a:usb"))
		meshtest.PairNodes(a, b)
		meshtest.Deny(f.T, b)
		if done := a.MustProtect(control.SetPolicy{}); !done.Unchanged {
			f.T.Errorf("without a grant, protect gives %+v", done)
		}
		b.Grant(a)
		if done := a.MustProtect(control.SetPolicy{Exclude: []string{"tmp*"}}); done.Created {
			f.T.Errorf("an edit gives %+v", done)
		}
		a.MustProtect(control.SetPolicy{})
		a.WantSynced()
		a.WantTasks("photos-nas-a photos-nas-b")
	})
}
