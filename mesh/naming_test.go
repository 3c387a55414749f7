package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestAddTask_AcceptsAnyShareName(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		tasks := map[string]string{
			"a b": "a-b-nas-b", "Müller": "Muller-nas-b", "x/y": "x-y-nas-b", "a:b": "a-b-nas-b-2", "-rf": "rf-nas-b",
			"$(x)'": "x-nas-b",
		}
		shares := []string{"a b", "a:b", "Müller", "x/y", "-rf", "$(x)'"}
		for _, share := range shares {
			a.newShare(share, map[string]string{"name": share})
			if got := a.add(share, b, 60); got != tasks[share] {
				f.t.Errorf("the task of %q is called %s, want %s", share, got, tasks[share])
			}
		}
		time.Sleep(10 * time.Second)
		for _, share := range shares {
			b.wantReplicaOf(a, share)
		}
		for given, want := range map[string]string{
			"tank:a:b": "a:b", "x/y/": "x/y", "./-rf": "-rf", a.fake.Path() + "/x/y": "x/y",
		} {
			if _, s, err := a.FindShare(a.ctx(), given); err != nil || s.Name != want {
				f.t.Errorf("%s is %q (%v)", given, s.Name, err)
			}
		}
		_, _, err := a.FindShare(a.ctx(), "caf\uFFFD")
		wantCode(f.t, err, control.CodeUsage)
	})
}

// The first replica keeps its name, and the second is prefixed with its source pool.
func TestAddTask_SameShareNameInTwoPools(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t, a, b := f.t, f.nodes[0], f.nodes[1]
		a.halt()
		a.usb = newVolume(btrfstest.NewFake("old disk"))
		a.start()
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"in": "tank"})
		a.add("photos", b, 60)
		if err := a.usb.fake.CreateShare("photos"); err != nil {
			t.Fatal(err)
		}
		_, _, err := a.FindShare(a.ctx(), "photos")
		wantCode(t, err, control.CodeAmbiguous)
		for share, want := range map[string]string{"tank:photos": "", "old disk:photos": "photos-nas-b-2"} {
			added, err := a.AddTask(a.ctx(), control.AddTask{
				Share: share, To: "nas-b", Pool: "tank", TaskSettings: control.TaskSettings{EverySeconds: 60},
			})
			if want == "" {
				wantCode(t, err, control.CodeTaskExists)
			} else if err != nil || added.Task.Name != want {
				t.Errorf("%s: %+v, %v", share, added.Task, err)
			}
		}
		time.Sleep(130 * time.Second) // between two runs
		replicas, err := b.Replicas(b.ctx(), control.Where{})
		var names []string
		for _, r := range replicas {
			names = append(names, r.Name)
		}
		if want := []string{"old disk:photos@nas-a", "photos@nas-a"}; err != nil || !slices.Equal(names, want) {
			t.Errorf("replicas are %q (%v), want %q", names, err, want)
		}
	})
}
