package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// A lost appliance is replaced by one with the same name and the same share name.
func TestReplica_ReplacedApplianceIsDistinguishedByID(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		t := f.t
		lost, b, next := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(lost, b)
		lost.newShare("photos", map[string]string{"one": "old"})
		lost.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		lost.halt()
		b.remove(lost)
		if _, err := next.RenameAppliance(next.ctx(), control.RenameAppliance{Name: lost.name}); err != nil {
			t.Fatal(err)
		}
		next.name = lost.name
		pairNodes(b, next)
		allow(t, b, control.AllowPool{})
		next.newShare("photos", map[string]string{"one": "new"})
		next.add("photos", b, 60)
		time.Sleep(5 * time.Second)

		old := "photos@nas-a-" + lost.identity.ID().Short()
		for replica, want := range map[string]string{"photos@nas-a": "new", old: "old"} {
			if _, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: replica, As: want}); err != nil {
				t.Fatal(err)
			}
			if files, err := b.fake.Files(want); err != nil || files["one"] != want {
				t.Errorf("%s has %v, %v", replica, files, err)
			}
		}
		if _, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: old}); err != nil {
			t.Error(err)
		}
		b.wantReplicaOf(next, "photos")
	})
}
