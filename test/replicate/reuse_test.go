package replicate

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func wantSameNewest(source, b, c *meshtest.Member, share string) {
	source.T.Helper()
	if first, second := b.NewestName(source, share), c.NewestName(source, share); first != second {
		source.T.Errorf("one state of %s is %s on %s and %s on %s", share, first, b.Name, second, c.Name)
	}
}

//test:full
func TestReuse_NewAndSlowerPlaceGetsTheExistingTree(t *testing.T) {
	for _, byPolicy := range []bool{true, false} {
		t.Run(fmt.Sprint("policy=", byPolicy), func(t *testing.T) {
			meshtest.WithTree(t, byPolicy, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
				c.Grant(a)
				a.MustProtect(meshtest.HourlyTo(c.Name))
				for _, version := range []string{"later", "latest"} {
					a.WantSynced()
					for _, part := range meshtest.TreeShares {
						wantSameNewest(a, b, c, "photos"+part)
					}
					a.WriteTree(version)
					a.Trigger("photos-nas-b", false)
					time.Sleep(time.Minute)
				}
				_, err := c.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "copy"})
				c.Check(err)
				c.WantTree("copy", "later")
			})
		})
	}
}

//test:full
func TestReuse_OldSnapshotIsCurrentInANewPlace(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.NewShare("docs", map[string]string{"one": "1"})
		f.Advance(20 * time.Minute)
		before := len(a.SnapshotsOf())
		c.Grant(a)
		task := a.Add("docs", c, 60)
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		time.Sleep(30 * time.Second)
		a.WantShare("docs", "safe", 2)
		a.WantHistory("docs-usb", "1 full ok")
		if after := len(a.SnapshotsOf()); after != before {
			f.T.Errorf("unchanged shares have %d snapshots, and had %d", after, before)
		}
		if held, err := c.Replicas(c.Ctx(), control.Where{}); err != nil || held[0].State != control.StateOK {
			f.T.Errorf("nas-c has %+v, %v", held, err)
		}

		a.Trigger(task, true)
		time.Sleep(10 * time.Second)
		if b.NewestName(a, "docs") == c.NewestName(a, "docs") {
			f.T.Error("a full run took no new snapshot")
		}
	})
}

//test:full
func TestReuse_PartThatIsAddedLaterCompletesTheSnapshot(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.Add("photos/raw", b, 3600)
		a.Add("photos", b, 3600)
		time.Sleep(time.Minute)
		a.Add("photos", c, 3600)
		time.Sleep(time.Minute)
		a.Write("photos/raw", map[string]string{"negative": "2"})
		a.Add("photos/raw", c, 3600)
		time.Sleep(time.Minute)
		_, err := c.TryRestore(control.RestoreShare{Share: "photos@nas-a", At: c.NewestName(a, "photos"), As: "copy"})
		c.Check(err)
		c.WantFile("copy/raw", "negative", "2")
	})
}
