package restore

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestRecover_ContinuesTheReplicasOfAMemberThatReturnsLater(t *testing.T) {
	for _, hasNewerWork := range []bool{false, true} {
		t.Run(fmt.Sprint("newer work=", hasNewerWork), func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
				a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", map[string]string{"one": "good"})
				a.NewShare("photos/raw", map[string]string{"two": "good"})
				a.MustProtect(meshtest.HourlyTo("nas-b"))
				v := a.MustAddVault("usb")
				a.MustProtect(meshtest.HourlyTo("usb"))
				time.Sleep(2 * time.Minute)
				if hasNewerWork {
					a.Write("photos", map[string]string{"newest": "only on nas-b"})
					a.Trigger("photos-nas-b", false)
					time.Sleep(time.Minute)
				}
				a.Halt()

				_, err := c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
				c.Check(err)
				c.MustRecover(everything)
				f.Advance(10 * time.Minute)
				b.Admit(c)
				b.Replace("nas-a", c)
				f.Advance(10 * time.Minute) // the policy has its turn before the owner
				c.WantFirstHint("sudo btrmesh recover")

				c.MustRecover(everything)
				f.Advance(10 * time.Minute)
				c.WantCondition("place.former", false)
				c.WantCondition("snapshot.abandoned", hasNewerWork)
				replicas, err := b.Replicas(b.Ctx(), control.Where{})
				b.Check(err)
				if len(replicas) != 2 {
					b.T.Errorf("nas-b has %d replicas, want those of the share and its part", len(replicas))
				}
				wantIncremental(c, b, "photos-nas-b")
			})
		})
	}
}

//test:full
func TestRecover_ContinuesTheReplicasOfAVaultThatReturnsLater(t *testing.T) {
	withSuccessor(t, func(_, c *meshtest.Member, v meshtest.Vault) {
		c.MustRecover(everything)
		_, err := c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		c.Check(err)
		c.Cluster.Advance(10 * time.Minute) // the owner reads the plan
		c.MustRecover(everything)
		c.Cluster.Advance(10 * time.Minute)
		replicas, err := c.Replicas(c.Ctx(), control.Where{})
		c.Check(err)
		if len(replicas) != 3 {
			c.T.Errorf("the vault has %d replicas, want one for each subvolume", len(replicas))
		}
		c.WantCondition("place.former", false)
	})
}
