package mesh_test

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/source"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func TestFanout_SurvivesReceiveError(t *testing.T) {
	meshtest.WithFanout(t, 2, 60, meshtest.ThrottledShare(256<<10), func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		to[0].Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: source.ErrNoSubscribers, Bytes: 1 << 20})
		time.Sleep(5 * time.Second)
		meshtest.WantOthersSucceeded(f, a, to, tasks)
		meshtest.WantRecovered(f.T, a, to[0])
	})
}

func TestSchedule_LimitsRunsPerTarget(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.Volume.Slow(256 << 10)
		var tasks []string
		for i := range 4 {
			share := fmt.Sprintf("share%d", i)
			a.NewShare(share, map[string]string{"a": meshtest.Blob(byte(i), 1<<19)})
			tasks = append(tasks, a.Add(share, b, 60))
		}
		time.Sleep(time.Second)
		if got := a.Shown(tasks[3]); got.State != control.StateWaiting ||
			got.Reason.String() != "waits for runs of share0-nas-b, share1-nas-b to nas-b (2 at a time), 2nd in line" {
			t.Errorf("%s is %s: %q", tasks[3], got.State, got.Reason)
		}
		time.Sleep(20 * time.Second)
		if got := a.Volume.AtOnce(); got != source.MaxPerPeer {
			t.Errorf("%d runs at once, want %d", got, source.MaxPerPeer)
		}
		for i := range tasks {
			b.WantReplicaOf(a, fmt.Sprintf("share%d", i))
		}
	})
}

func TestSchedule_LimitsRunsPerPool(t *testing.T) {
	meshtest.WithCluster(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		a := f.Nodes[0]
		a.Volume.Slow(256 << 10)
		for i, to := range f.Nodes[1:] {
			meshtest.PairNodes(a, to)
			for j := range 2 {
				share := fmt.Sprintf("share%d%d", i, j)
				a.NewShare(share, map[string]string{"a": meshtest.Blob(byte(2*i+j), 1<<19)})
				a.Add(share, to, 60)
			}
		}
		time.Sleep(20 * time.Second)
		if got := a.Volume.AtOnce(); got != source.MaxPerPool {
			t.Errorf("%d runs at once, want %d", got, source.MaxPerPool)
		}
		for i, to := range f.Nodes[1:] {
			for j := range 2 {
				to.WantReplicaOf(a, fmt.Sprintf("share%d%d", i, j))
			}
		}
	})
}
