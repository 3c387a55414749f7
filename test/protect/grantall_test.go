package protect

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// withOpenPool runs test in a mesh where nas-b has granted its pool to all members, and nas-c joined later through nas-a.
func withOpenPool(t *testing.T, terms control.AllowPool, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.Deny(f.T, b)
		terms.Pool, terms.AllMembers = "tank", true
		_, err := b.AllowPool(b.Ctx(), terms)
		b.Check(err)
		meshtest.PairNodes(a, c)
		meshtest.Allow(f.T, a, control.AllowPool{Appliance: "nas-c"})
		time.Sleep(time.Minute)
		meshtest.SmallShare(a)
		meshtest.SmallShare(c)
		test(a, b, c)
	})
}

func wantWriters(m *meshtest.Member, want string) {
	m.T.Helper()
	list, err := m.LocalPools(m.Ctx())
	m.Check(err)
	if got := new(say.Style).Writers(list[0]); got != want {
		m.T.Errorf("the pool of %s receives from %q, want %q", m.Name, got, want)
	}
}

func TestAllMembers_CoversLaterMembersUntilDenied(t *testing.T) {
	withOpenPool(t, control.AllowPool{QuotaBytes: 1 << 30, MinKeepSeconds: 86400}, func(a, b, c *meshtest.Member) {
		for _, source := range []*meshtest.Member{a, c} {
			source.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Set: task.Patch{KeepTarget: new("last=1")}})
			for _, text := range []string{"one", "two"} {
				source.Write("photos", map[string]string{"note": text})
				source.WantSynced()
			}
		}
		wantWriters(b, "all members (quota 1 GiB)")
		for _, r := range b.Overview().Receive {
			if *r.Snapshots != 3 {
				b.T.Errorf("%s has %d snapshots despite the minimum age", r.Name, *r.Snapshots)
			}
		}

		meshtest.Deny(b.T, b)
		_, err := b.AllowPool(b.Ctx(), control.AllowPool{Pool: "tank", AllMembers: true, GuardPercent: 50})
		b.Check(err)
		b.Restart()
		time.Sleep(time.Minute)
		wantWriters(b, "all members (quota 1 GiB) except nas-a")
		a.WantSyncFailure("nas-b")
		c.WantSynced()

		exported := b.MustExport()
		b.WantApplied(control.Apply{TOML: exported}, 0)
		_, err = b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", AllMembers: true})
		b.Check(err)
		wantWriters(b, "")
		c.WantSyncFailure("nas-b")
		b.WantApplied(control.Apply{TOML: exported}, 1)
		wantWriters(b, "all members (quota 1 GiB) except nas-a")
		c.WantSynced()

		meshtest.Allow(b.T, b, control.AllowPool{})
		wantWriters(b, "all members (quota 1 GiB); nas-a")
		a.WantSynced()
	})
}

func TestAllMembers_OwnGrantTakesPrecedence(t *testing.T) {
	withOpenPool(t, control.AllowPool{Shares: []string{"music"}, MinKeepSeconds: 3600}, func(a, b, c *meshtest.Member) {
		meshtest.Allow(b.T, b, control.AllowPool{AddShares: []string{"photos"}})
		for _, source := range []*meshtest.Member{a, c} {
			source.MustProtect(control.SetPolicy{To: []string{"nas-b"}})
		}
		a.WantSynced()
		c.WantSyncFailure("does not accept this share")
		b.View(func(tx *state.Tx) error {
			own, _, err := tx.GrantFor(a.Me, b.Fake.UUID())
			if own.IsForAll() || own.MinKeep != time.Hour || !slices.Equal(own.Shares, []string{"music", "photos"}) {
				b.T.Errorf("the grant of nas-a is %+v", own)
			}
			if _, granted, _ := tx.GrantFor(b.Me, b.Fake.UUID()); granted {
				b.T.Error("the limits for members apply to the appliance's own copies")
			}
			return err
		})
		_, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", AllMembers: true})
		b.Check(err)
		a.WantSynced()
	})
}

func TestAllMembers_GivesNoTrust(t *testing.T) {
	withOpenPool(t, control.AllowPool{}, func(a, b, c *meshtest.Member) {
		if holders := c.MustProtect(control.SetPolicy{Copies: 2}).Policy.Holders; len(holders) != 1 {
			c.T.Errorf("the policy trusts %v", holders)
		}
		c.WantTasks("photos-nas-a")
		c.WantMention("appliance trust nas-b")
	})
}

//test:full
func TestAllMembers_RemovedMemberGetsNothing(t *testing.T) {
	withOpenPool(t, control.AllowPool{}, func(a, b, c *meshtest.Member) {
		c.MustProtect(control.SetPolicy{To: []string{"nas-b"}})
		c.WantSynced()
		_, err := b.RemoveAppliance(b.Ctx(), control.RemoveAppliance{Appliance: "nas-c"})
		b.Check(err)
		c.Write("photos", map[string]string{"note": "after the removal"})
		a.Cluster.Advance(11 * time.Minute)
		st := b.Overview()
		if grants := st.Pools[0].ReceivesFrom; len(grants) != 1 || grants[0].Appliance != "nas-a" || *st.Receive[0].Snapshots != 1 {
			b.T.Errorf("after the removal, the grants are %+v and the replicas %+v", grants, st.Receive)
		}
	})
}

func TestAllMembers_DenyStopsRuns(t *testing.T) {
	withOpenPool(t, control.AllowPool{}, func(a, b, c *meshtest.Member) {
		meshtest.Allow(b.T, b, control.AllowPool{})
		b.Volume.Slow(10 << 10)
		for _, source := range []*meshtest.Member{a, c} {
			source.NewBigShare("big")
			source.UntilRunning(source.Add("big", b, 3600))
		}
		change, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", AllMembers: true})
		b.Check(err)
		if change.StoppedRuns != 1 {
			b.T.Errorf("stopped %d runs, want that of nas-c", change.StoppedRuns)
		}
		_, err = b.AllowPool(b.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-a", AllMembers: true})
		if err == nil || !strings.Contains(err.Error(), "either") {
			b.T.Errorf("an appliance together with all members: %v", err)
		}
	})
}

//test:full
func TestAllMembers_InWebUI(t *testing.T) {
	withOpenPool(t, control.AllowPool{QuotaBytes: 1 << 30}, func(a, b, c *meshtest.Member) {
		page := b.Browse()
		page.WantText("/pools", "at most 1.1 GB per member")
		page.Does("/pools", "deny", url.Values{"pool": {"tank"}, "appliance": {"nas-c"}})
		page.WantText("/pools", "denied: nas-c")
		page.Does("/pools", "deny", url.Values{"pool": {"tank"}, "all-members": {"yes"}})
		wantWriters(b, "")
		page.Does("/pools", "allow", url.Values{"pool": {"tank"}, "all-members": {"yes"}, "quota": {"2G"}})
		wantWriters(b, "all members (quota 2 GiB)")
	})
}
