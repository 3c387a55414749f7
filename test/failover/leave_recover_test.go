package failover

import (
	"fmt"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withSharesLeft gives nas-a a vault, and then moves its shares to nas-b for good.
func withSharesLeft(t *testing.T, test func(a, b, spare *meshtest.Member, v meshtest.Vault)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.ProtectAll()
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		a.Grant(b)
		b.Succeeds(b.TryFailover(a))
		b.WantSynced()
		a.Succeeds(tryLeave(a, b, false))
		f.Advance(settling)
		test(a, b, f.Nodes[2], v)
	})
}

func takeOverVault(m *meshtest.Member, v meshtest.Vault) {
	_, err := m.AddVault(m.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
	m.Check(err)
}

//test:full
func TestRecover_RestoresSharesThatLeftForALostAppliance(t *testing.T) {
	withSharesLeft(t, func(a, b, spare *meshtest.Member, v meshtest.Vault) {
		a.Halt()
		b.Halt()
		takeOverVault(spare, v)
		plan, err := spare.RecoveryPlan(spare.Ctx(), control.Recover{})
		spare.Check(err)
		if text := fmt.Sprint(plan.Warnings); strings.Count(text, "may have newer work") != 1 {
			t.Errorf("the plan does not warn once of the move: %s", text)
		}
		spare.MustRecover(control.RecoveryScope{})
		spare.WantFile("photos", "one", "good")
		spare.WantFile("photos/raw", "two", "good")

		for _, task := range []string{"photos-usb", "photos-raw-usb"} {
			_, err := spare.EnableTask(spare.Ctx(), control.TaskRequest{Task: task})
			spare.Check(err)
		}
		spare.Cluster.Advance(settling)
		if p := spare.ProtectionOf("photos"); p.IntactCopies != 1 {
			t.Errorf("the copies do not continue: %+v", p)
		}
	})
}

//test:full
func TestRecover_LeavesOutSharesThatAreLiveOnAMember(t *testing.T) {
	withSharesLeft(t, func(a, b, spare *meshtest.Member, v meshtest.Vault) {
		a.Halt()
		meshtest.PairNodes(b, spare)
		takeOverVault(spare, v)
		spare.MustRecover(control.RecoveryScope{})
		spare.WantNoShare("photos")
	})
}
