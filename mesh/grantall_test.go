package mesh

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// withOpenPool runs test in a mesh where nas-b has granted its pool to all members, and nas-c joined later through nas-a.
func withOpenPool(t *testing.T, terms control.AllowPool, test func(a, b, c *member)) {
	t.Helper()
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		deny(f.t, b)
		terms.Pool, terms.AllMembers = "tank", true
		_, err := b.AllowPool(b.ctx(), terms)
		b.check(err)
		pairNodes(a, c)
		allow(f.t, a, control.AllowPool{Appliance: "nas-c"})
		time.Sleep(time.Minute)
		small(a)
		small(c)
		test(a, b, c)
	})
}

func (m *member) wantWriters(want string) {
	m.t.Helper()
	list, err := m.LocalPools(m.ctx())
	m.check(err)
	if got := new(say.Style).Writers(list[0]); got != want {
		m.t.Errorf("the pool of %s receives from %q, want %q", m.name, got, want)
	}
}

func TestAllMembers_CoversLaterMembersUntilDenied(t *testing.T) {
	withOpenPool(t, control.AllowPool{QuotaBytes: 1 << 30, MinKeepSeconds: 86400}, func(a, b, c *member) {
		for _, source := range []*member{a, c} {
			source.protect(control.SetPolicy{To: []string{"nas-b"}, Set: task.Patch{KeepTarget: new("last=1")}})
			for _, text := range []string{"one", "two"} {
				source.write("photos", map[string]string{"note": text})
				source.wantSynced()
			}
		}
		b.wantWriters("all members (quota 1 GiB)")
		for _, r := range b.overview().Receive {
			if *r.Snapshots != 3 {
				b.t.Errorf("%s has %d snapshots despite the minimum age", r.Name, *r.Snapshots)
			}
		}

		deny(b.t, b)
		_, err := b.AllowPool(b.ctx(), control.AllowPool{Pool: "tank", AllMembers: true, GuardPercent: 50})
		b.check(err)
		b.restart()
		time.Sleep(time.Minute)
		b.wantWriters("all members (quota 1 GiB) except nas-a")
		a.wantSyncFailure("nas-b")
		c.wantSynced()

		exported := b.export()
		b.wantApplied(control.Apply{TOML: exported}, 0)
		_, err = b.DenyPool(b.ctx(), control.DenyPool{Pool: "tank", AllMembers: true})
		b.check(err)
		b.wantWriters("")
		c.wantSyncFailure("nas-b")
		b.wantApplied(control.Apply{TOML: exported}, 1)
		b.wantWriters("all members (quota 1 GiB) except nas-a")
		c.wantSynced()

		allow(b.t, b, control.AllowPool{})
		b.wantWriters("all members (quota 1 GiB); nas-a")
		a.wantSynced()
	})
}

func TestAllMembers_OwnGrantTakesPrecedence(t *testing.T) {
	withOpenPool(t, control.AllowPool{Shares: []string{"music"}, MinKeepSeconds: 3600}, func(a, b, c *member) {
		allow(b.t, b, control.AllowPool{AddShares: []string{"photos"}})
		for _, source := range []*member{a, c} {
			source.protect(control.SetPolicy{To: []string{"nas-b"}})
		}
		a.wantSynced()
		c.wantSyncFailure("does not accept this share")
		b.view(func(tx *state.Tx) error {
			own, _, err := tx.GrantFor(a.me, b.fake.UUID())
			if own.IsForAll() || own.MinKeep != time.Hour || !slices.Equal(own.Shares, []string{"music", "photos"}) {
				b.t.Errorf("the grant of nas-a is %+v", own)
			}
			if _, granted, _ := tx.GrantFor(b.me, b.fake.UUID()); granted {
				b.t.Error("the limits for members apply to the appliance's own copies")
			}
			return err
		})
		_, err := b.DenyPool(b.ctx(), control.DenyPool{Pool: "tank", AllMembers: true})
		b.check(err)
		a.wantSynced()
	})
}

func TestAllMembers_GivesNoTrust(t *testing.T) {
	withOpenPool(t, control.AllowPool{}, func(a, b, c *member) {
		if done := c.protect(control.SetPolicy{Copies: 2}); len(done.Accepted) > 0 {
			c.t.Errorf("the policy trusts %v", done.Accepted)
		}
		c.wantTasks("photos-nas-a")
		c.wantMention("appliance trust nas-b")
	})
}

func TestAllMembers_RemovedMemberGetsNothing(t *testing.T) {
	withOpenPool(t, control.AllowPool{}, func(a, b, c *member) {
		c.protect(control.SetPolicy{To: []string{"nas-b"}})
		c.wantSynced()
		_, err := b.RemoveAppliance(b.ctx(), control.RemoveAppliance{Appliance: "nas-c"})
		b.check(err)
		c.write("photos", map[string]string{"note": "after the removal"})
		time.Sleep(11 * time.Minute)
		st := b.overview()
		if grants := st.Pools[0].ReceivesFrom; len(grants) != 1 || grants[0].Appliance != "nas-a" || *st.Receive[0].Snapshots != 1 {
			b.t.Errorf("after the removal, the grants are %+v and the replicas %+v", grants, st.Receive)
		}
	})
}

func TestAllMembers_DenyStopsRuns(t *testing.T) {
	withOpenPool(t, control.AllowPool{}, func(a, b, c *member) {
		allow(b.t, b, control.AllowPool{})
		b.volume.slow(10 << 10)
		for _, source := range []*member{a, c} {
			source.newBigShare("big")
			source.untilRunning(source.add("big", b, 3600))
		}
		change, err := b.DenyPool(b.ctx(), control.DenyPool{Pool: "tank", AllMembers: true})
		b.check(err)
		if change.StoppedRuns != 1 {
			b.t.Errorf("stopped %d runs, want that of nas-c", change.StoppedRuns)
		}
		_, err = b.AllowPool(b.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-a", AllMembers: true})
		if err == nil || !strings.Contains(err.Error(), "either") {
			b.t.Errorf("an appliance together with all members: %v", err)
		}
	})
}

func TestAllMembers_InWebUI(t *testing.T) {
	withOpenPool(t, control.AllowPool{QuotaBytes: 1 << 30}, func(a, b, c *member) {
		page := b.browse()
		page.wantText("/pools", "at most 1.1 GB per member")
		page.does("/pools", "deny", url.Values{"pool": {"tank"}, "appliance": {"nas-c"}})
		page.wantText("/pools", "denied: nas-c")
		page.does("/pools", "deny", url.Values{"pool": {"tank"}, "all-members": {"yes"}})
		b.wantWriters("")
		page.does("/pools", "allow", url.Values{"pool": {"tank"}, "all-members": {"yes"}, "quota": {"2G"}})
		b.wantWriters("all members (quota 2 GiB)")
	})
}
