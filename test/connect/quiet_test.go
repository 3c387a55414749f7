package connect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// withQuietMesh runs test on an idle mesh that is large enough for slow keep-alives. The source sends a share
// to the holder, and the bystander has nothing to do with either.
func withQuietMesh(t *testing.T, every int64, test func(f *meshtest.Cluster, source, holder, bystander *meshtest.Member)) {
	t.Helper()
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 6, func(f *meshtest.Cluster) {
		source, holder, bystander := f.Nodes[0], f.Nodes[5], f.Nodes[4]
		_, err := holder.AllowPool(holder.Ctx(), control.AllowPool{Pool: "tank", Appliance: source.Name})
		holder.Check(err)
		holder.Restart() // its connections are dialled again, and its scans are out of step with the others'
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
		meshtest.SmallShare(source)
		source.Add("photos", holder, every)
		time.Sleep(4 * time.Minute) // a first copy is reported as such for two minutes
		test(f, source, holder, bystander)

		source.SwitchService(true)
		time.Sleep(time.Minute)
		holder.WantReplicaOf(source, "photos")
	})
}

//test:full
func TestQuiet_UnchangedChecksSendNoReports(t *testing.T) {
	withQuietMesh(t, 60, func(f *meshtest.Cluster, source, holder, bystander *meshtest.Member) {
		idleSince := time.Now()
		for range 30 {
			time.Sleep(10 * time.Second)
			for _, m := range f.Nodes {
				if conditions := m.Conditions(); len(conditions) > 0 {
					f.T.Fatalf("%s: %+v", m.Name, conditions)
				}
			}
		}
		for _, m := range f.Nodes {
			for _, other := range f.Except(m) {
				if at := m.Daemon.Services.Inventory.ReportOf(other.Me).At; at.IsZero() || at.After(idleSince) {
					f.T.Errorf("%s fetched the report of %s at %v; idle since %v", m.Name, other.Name, at, idleSince)
				}
			}
		}

		// Silence ends when the checks do.
		source.SwitchService(false)
		f.Eventually(3*time.Minute, "the bystander finds the copy late", func() bool { return bystander.Alerted("share.late") })
		source.SwitchService(true)
		f.Eventually(time.Minute, "it is current again", func() bool { return !bystander.Alerted("share.late") })

		// A status does not wait for an announcement.
		source.SwitchService(false)
		holder.EraseReplicas()
		meshtest.WantProtection("no_copy", bystander)
	})
}

//test:full
func TestQuiet_MissingReplicaIsNoticedWithinAMinute(t *testing.T) {
	withQuietMesh(t, meshtest.Daily, func(f *meshtest.Cluster, source, holder, bystander *meshtest.Member) {
		for phase := range 3 {
			source.SwitchService(false)
			time.Sleep(time.Minute + time.Duration(phase)*11*time.Second)
			holder.EraseReplicas()
			f.Eventually(time.Minute, "the source and the bystander notice", func() bool {
				return source.Alerted("replica.missing") && bystander.Alerted("share.no_copy")
			})
			source.SwitchService(true)
			time.Sleep(5 * time.Second)
			holder.WantReplicaOf(source, "photos")
		}
	})
}

//test:full
func TestQuiet_SilenceOfUnreachableHolderConfirmsNothing(t *testing.T) {
	withQuietMesh(t, meshtest.Daily, func(f *meshtest.Cluster, source, holder, bystander *meshtest.Member) {
		f.Cut(holder, bystander) // gossip still finds both alive
		f.WantSeen(20*time.Second, control.Offline, []*meshtest.Member{bystander}, []*meshtest.Member{holder})
		meshtest.WantProtection("offline", bystander)
		source.SwitchService(false)
		holder.EraseReplicas() // the announcement is lost
		time.Sleep(time.Minute)
		f.DropPackets(nil)
		f.Eventually(2*time.Minute, "the bystander notices", func() bool { return bystander.Alerted("share.no_copy") })
	})
}

func TestApply_DryRunReadsPoolsOnce(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		const policies, tasks = 200, 20
		var text strings.Builder
		for i := range policies {
			fmt.Fprintf(&text, "[[policy]]\nname = \"p%d\"\nall = true\ncopies = 2\nevery = 60\n", i)
		}
		for i := range tasks {
			a.NewShare(fmt.Sprint("share", i), map[string]string{"one": "1"})
			fmt.Fprintf(&text, "[[task]]\nshare = \"share%d\"\nto = \"nas-b\"\nevery = 60\n", i)
		}
		reads := func() int { return a.Fake.Calls(btrfstest.OpShares) + b.Fake.Calls(btrfstest.OpReplicas) }
		before := reads()
		a.WantApplied(control.Apply{TOML: text.String(), DryRun: true}, policies+tasks)
		if n := reads() - before; n > 5 {
			f.T.Errorf("the pools were listed %d times", n)
		}
	})
}
