package mesh

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// withQuietMesh runs test on an idle mesh that is large enough for slow keep-alives. The source sends a share
// to the holder, and the bystander has nothing to do with either.
func withQuietMesh(t *testing.T, every int64, test func(f *cluster, source, holder, bystander *member)) {
	t.Helper()
	skipIfRace(t)
	withMesh(t, 6, func(f *cluster) {
		source, holder, bystander := f.nodes[0], f.nodes[5], f.nodes[4]
		_, err := holder.AllowPool(holder.ctx(), control.AllowPool{Pool: "tank", Appliance: source.name})
		holder.check(err)
		holder.restart() // its connections are dialled again, and its scans are out of step with the others'
		f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
		small(source)
		source.add("photos", holder, every)
		time.Sleep(4 * time.Minute) // a first copy is reported as such for two minutes
		test(f, source, holder, bystander)

		source.switchService(true)
		time.Sleep(time.Minute)
		holder.wantReplicaOf(source, "photos")
	})
}

func TestQuiet_UnchangedChecksSendNoReports(t *testing.T) {
	withQuietMesh(t, 60, func(f *cluster, source, holder, bystander *member) {
		idleSince := time.Now()
		for range 30 {
			time.Sleep(10 * time.Second)
			for _, m := range f.nodes {
				if conditions := m.Conditions(); len(conditions) > 0 {
					f.t.Fatalf("%s: %+v", m.name, conditions)
				}
			}
		}
		for _, m := range f.nodes {
			for _, other := range f.except(m) {
				if at := m.services.Inventory.ReportOf(other.me).At; at.IsZero() || at.After(idleSince) {
					f.t.Errorf("%s fetched the report of %s at %v; idle since %v", m.name, other.name, at, idleSince)
				}
			}
		}

		// Silence ends when the checks do.
		source.switchService(false)
		f.eventually(3*time.Minute, "the bystander finds the copy late", func() bool { return bystander.alerted("share.late") })
		source.switchService(true)
		f.eventually(time.Minute, "it is current again", func() bool { return !bystander.alerted("share.late") })

		// A status does not wait for an announcement.
		source.switchService(false)
		holder.eraseReplicas()
		wantProtection("no_copy", bystander)
	})
}

func TestQuiet_MissingReplicaIsNoticedWithinAMinute(t *testing.T) {
	withQuietMesh(t, daily, func(f *cluster, source, holder, bystander *member) {
		for phase := range 3 {
			source.switchService(false)
			time.Sleep(time.Minute + time.Duration(phase)*11*time.Second)
			holder.eraseReplicas()
			f.eventually(time.Minute, "the source and the bystander notice", func() bool {
				return source.alerted("replica.missing") && bystander.alerted("share.no_copy")
			})
			source.switchService(true)
			time.Sleep(5 * time.Second)
			holder.wantReplicaOf(source, "photos")
		}
	})
}

func TestQuiet_SilenceOfUnreachableHolderConfirmsNothing(t *testing.T) {
	withQuietMesh(t, daily, func(f *cluster, source, holder, bystander *member) {
		f.cut(holder, bystander) // gossip still finds both alive
		f.wantSeen(20*time.Second, control.Offline, []*member{bystander}, []*member{holder})
		wantProtection("offline", bystander)
		source.switchService(false)
		holder.eraseReplicas() // the announcement is lost
		time.Sleep(time.Minute)
		f.dropPackets(nil)
		f.eventually(2*time.Minute, "the bystander notices", func() bool { return bystander.alerted("share.no_copy") })
	})
}

func TestApply_DryRunReadsPoolsOnce(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, _ string) {
		const policies, tasks = 200, 20
		var text strings.Builder
		for i := range policies {
			fmt.Fprintf(&text, "[[policy]]\nname = \"p%d\"\nall = true\ncopies = 2\nevery = 60\n", i)
		}
		for i := range tasks {
			a.newShare(fmt.Sprint("share", i), map[string]string{"one": "1"})
			fmt.Fprintf(&text, "[[task]]\nshare = \"share%d\"\nto = \"nas-b\"\nevery = 60\n", i)
		}
		reads := func() int { return a.fake.Calls(btrfstest.OpShares) + b.fake.Calls(btrfstest.OpReplicas) }
		before := reads()
		a.wantApplied(control.Apply{TOML: text.String(), Dry: control.Dry{DryRun: true}}, policies+tasks)
		if n := reads() - before; n > 5 {
			f.t.Errorf("the pools were listed %d times", n)
		}
	})
}
