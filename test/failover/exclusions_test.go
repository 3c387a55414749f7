package failover

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withoutExclusions returns the request that sends a place the shares which other places do not get, too.
func withoutExclusions(place string) control.SetPolicy {
	req := meshtest.HourlyTo(place)
	req.Exclude = []string{}
	return req
}

// withPartOnlyInVault runs test once photos/raw is excluded for nas-b and copied to a vault.
func withPartOnlyInVault(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	for name, wasCopied := range map[string]bool{"never on nas-b": false, "excluded later": true} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", map[string]string{"one": "first"})
				a.NewShare("photos/raw", map[string]string{"two": "stale"})
				exclusion := control.SetPolicy{Exclude: []string{"photos/raw"}}
				if wasCopied {
					a.ProtectAll()
					a.WantSynced()
					a.MustEditPolicy(exclusion)
				} else {
					a.MustProtect(exclusion)
				}
				a.WantSynced()
				a.Write("photos/raw", map[string]string{"two": "in the vault"})
				a.MustAddVault("usb")
				a.MustProtect(withoutExclusions("usb"))
				time.Sleep(time.Minute)
				a.WantShare("photos", "safe", 1)
				a.Write("photos", map[string]string{"one": "second"})
				f.Advance(6 * time.Minute)
				a.WantShare("photos", "safe", 1)
				test(a, b)
			})
		})
	}
}

//test:full
func TestExclusions_FailoverNeedsOnlyThePartsOfItsPolicy(t *testing.T) {
	withPartOnlyInVault(t, func(a, b *meshtest.Member) {
		standIn(a, b, func() { b.Write("photos", map[string]string{"one": "away"}) })
		b.WantExactly("photos/raw", nil)
		b.Succeeds(b.HandOverAll(a))
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos", "one", "away")
		a.WantFile("photos/raw", "two", "in the vault")
	})
}

//test:full
func TestExclusions_HandoverNeedsOnlyThePartsOfItsPolicy(t *testing.T) {
	withPartOnlyInVault(t, func(a, b *meshtest.Member) {
		a.Succeeds(a.HandOverAll(b))
		b.Succeeds(b.TryFailover(a))
		b.WantFile("photos", "one", "second")
		b.WantExactly("photos/raw", nil)
	})
}

//test:full
func TestExclusions_RestoreFindsThePartInTheOtherPlace(t *testing.T) {
	withPartOnlyInVault(t, func(a, _ *meshtest.Member) {
		a.ReplaceDisk()
		time.Sleep(time.Minute)
		a.RollBack("photos", "latest")
		a.WantFile("photos", "one", "second")
		a.WantFile("photos/raw", "two", "in the vault")
	})
}

func TestExclusions_RestoreNamesThePartOfAnUnreachablePlace(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{b.Name}, Exclude: []string{"photos/raw"}})
		a.MustProtect(withoutExclusions(c.Name))
		a.WantSynced()
		a.WantSynced()
		c.Halt()
		a.ReplaceDisk()
		time.Sleep(time.Minute)
		meshtest.WantError(a.T, a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos"}), problem.CodePartMissing, "raw")
	})
}

//test:full
func TestFailback_KeepsAnExclusionOnTheSuccessor(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, successor := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", nil)
		a.MustProtect(control.SetPolicy{})
		f.Advance(settling)
		a.MustProtect(control.SetPolicy{Exclude: []string{"photos/raw"}})
		f.Advance(settling)
		a.Halt()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"work": "done"})
		b.Admit(successor)
		b.Replace(a.Name, successor)
		b.HandOverAll(successor)
		successor.Succeeds(successor.TryFailback(b))
		f.Advance(settling)
		successor.WantFile("photos/raw", "work", "done")
		successor.WantTasks("photos-nas-b")
		successor.WantCondition("share.no_copy", false)
	})
}
