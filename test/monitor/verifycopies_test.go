package monitor

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/replication/places"
	"btrmesh/test/support/meshtest"
)

// wantProofs checks the result for each copy, as SHARE APPLIANCE:POOL PROOF.
func wantProofs(m *meshtest.Member, share string, want ...string) control.Verified {
	m.T.Helper()
	end := m.TryVerify(control.Verify{Share: share})
	var got []string
	for _, c := range end.Copies {
		got = append(got, fmt.Sprintf("%s %s:%s %s", c.Share, c.Appliance, c.Pool, c.Proof))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		m.T.Fatalf("verify %s on %s found %q, want %q; error: %v", share, m.Name, got, want, end.Error)
	}
	return end
}

//test:full
func TestVerify_ProvesEveryPlaceFromTheSource(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		b.Add("photos@nas-a", c, 300)
		time.Sleep(time.Minute)
		end := wantProofs(a, "photos", "photos nas-b:tank passed", "photos nas-c:tank passed")
		for _, one := range end.Copies {
			if end.Error != nil || one.Verified.Compared == "" || len(one.Verified.Nested) != len(meshtest.TreeShares)-1 {
				a.T.Errorf("%s was verified with %+v, %v", one.Appliance, one.Verified, end.Error)
			}
		}
		wantProofs(b, "", "photos@nas-a nas-b:tank passed")
		wantProofs(b, "photos", "photos@nas-a nas-b:tank passed")

		c.Volume.CorruptReads(meshtest.Overwrite("version"))
		end = wantProofs(a, "", "photos nas-b:tank passed", "photos nas-c:tank damaged")
		meshtest.WantError(a.T, end.Error, problem.CodeReplicaDamaged, "version", "on nas-c: sudo btrmesh replica repair photos@nas-a@nas-b")
	})
}

func TestVerify_SourceKnowsTheDamageAtOnce(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		b.Volume.CorruptReads(meshtest.Overwrite("one"))
		wantProofs(a, "photos", "photos nas-b:tank damaged")
		if got := a.Shown(task).Health; got.State != copystate.Damaged {
			a.T.Errorf("the copy is %+v", got)
		}
	})
}

func TestRestoreTest_NeedsNoSource(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Halt()
		time.Sleep(time.Minute)
		if end := b.RehearseRestore("photos"); end.Error != nil || end.Verified.Tested == "" || end.Verified.Compared != "" {
			b.T.Errorf("the test ends with %+v", end)
		}
	})
}

func TestVerify_DoesNotPassAPlaceThatIsOff(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		b.Halt()
		time.Sleep(time.Minute)
		a.WantEnd(wantProofs(a, "photos", "photos nas-b:tank unknown").Operation, problem.CodePeerUnreachable)
	})
}

//test:full
func TestVerify_NamesADiskThatIsAway(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.Usb2.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		on := "photos " + r.Holder.Name
		if end := wantProofs(r.A, "photos", on+":usb1 passed", on+":usb2 away"); end.Error != nil {
			r.A.T.Error(end.Error)
		}
	})
}

func TestVerify_CancelStopsTheTarget(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Volume.CorruptReads(func(string) error { time.Sleep(20 * time.Second); return nil })
		ended := make(chan control.Verified)
		go func() { ended <- a.TryVerify(control.Verify{Share: "photos"}) }()
		time.Sleep(5 * time.Second)
		if len(b.Operations()) != 1 {
			a.T.Errorf("running on the target: %+v", b.Operations())
		}
		a.TryVerify(control.Verify{Cancel: true})
		a.WantEnd((<-ended).Operation, problem.CodeRunCancelled)
		if running := b.Operations(); len(running) > 0 {
			a.T.Errorf("still running on the target: %+v", running)
		}
		time.Sleep(time.Minute)
	})
}

func TestVerify_OnlyTheOwnerMayAsk(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		which := places.Selector{Pool: "tank", Key: "photos", Source: a.Me}
		_, err := b.Daemon.Services.Verify.Answer(b.Ctx(), c.Me, which, places.VerifyStep{})
		if err == nil || !strings.Contains(err.Error(), "its own shares") || verifications(b) > 0 {
			b.T.Errorf("another member got the answer %v, and started %d verifications", err, verifications(b))
		}
	})
}
