package connect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// workDuring returns the scans of the busiest member, and the fetches of all, while do runs.
func workDuring(f *meshtest.Cluster, do func()) (mostScans, fetches int64) {
	scans := make([]int64, len(f.Nodes))
	for i, m := range f.Nodes {
		work := m.Daemon.Services.Inventory.Work()
		scans[i] -= work.Scans
		fetches -= work.Fetches
	}
	do()
	for i, m := range f.Nodes {
		work := m.Daemon.Services.Inventory.Work()
		scans[i] += work.Scans
		fetches += work.Fetches
	}
	return slices.Max(scans), fetches
}

const scansPerMinute = 2

//test:full
func TestOverload_UnchangedMemberReturnsWithoutFetchOrScan(t *testing.T) {
	withQuietMesh(t, meshtest.Daily, func(f *meshtest.Cluster, source, holder, _ *meshtest.Member) {
		scans, fetches := workDuring(f, func() {
			f.Silence(holder, true)
			time.Sleep(time.Minute)
			f.WantSeen(0, control.Offline, f.Except(holder), []*meshtest.Member{holder})
			f.Silence(holder, false)
			time.Sleep(3 * time.Minute)
		})
		if scans != 4*scansPerMinute || fetches != 0 {
			f.T.Errorf("%d scans and %d fetches in four minutes", scans, fetches)
		}
		for _, m := range f.Nodes {
			if conditions := m.Conditions(); len(conditions) > 0 {
				f.T.Errorf("%s: %+v", m.Name, conditions)
			}
		}

		source.SwitchService(false)
		holder.EraseReplicas()
		f.Eventually(time.Minute, "the renewed watch reports a loss", func() bool { return source.Alerted("replica.missing") })
	})
}

//test:full
func TestOverload_MembersShareTheScanOfAChange(t *testing.T) {
	withQuietMesh(t, meshtest.Daily, func(f *meshtest.Cluster, _, _, bystander *meshtest.Member) {
		bystander.SwitchService(false)
		scans, fetches := workDuring(f, func() { time.Sleep(time.Minute) })
		if scans > scansPerMinute+1 || fetches != int64(len(f.Nodes)-1) {
			f.T.Errorf("%d scans and %d fetches for one change", scans, fetches)
		}
	})
}

//test:full
func TestOverload_StarvedMembersAccuseNobody(t *testing.T) {
	withQuietMesh(t, meshtest.Daily, func(f *meshtest.Cluster, _, _, _ *meshtest.Member) {
		deaths := func() (n int) {
			for _, m := range f.Nodes {
				n += strings.Count(m.Log.String(), "appliance.offline")
			}
			return n
		}
		before := deaths()
		_, fetches := workDuring(f, func() {
			for _, m := range f.Nodes {
				m.Starve(4 * time.Second)
			}
			time.Sleep(10 * time.Second)
			f.Delay.Store(int64(3 * time.Second))
			time.Sleep(5 * time.Minute)
			f.Delay.Store(0)
			for _, m := range f.Nodes {
				m.Starve(0)
			}
			time.Sleep(2 * time.Minute)
		})
		if n := deaths() - before; n > 0 || fetches > 0 {
			f.T.Errorf("%d false deaths and %d fetches", n, fetches)
		}
	})
}

//test:full
func TestOverload_StarvedSourceReplacesNothingUntilItRecovers(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.Starve(4 * time.Second)
		f.Nodes[1].Crash()
		f.WantSeen(time.Minute, control.Offline, f.Nodes[:1], f.Nodes[1:2])
		time.Sleep(5 * time.Minute)
		a.Starve(0)
		time.Sleep(time.Minute)
		a.WantTasks("photos-nas-b photos-nas-c")
		time.Sleep(2 * time.Minute)
		f.Nodes[3].WantReplicaOf(a, "photos")
	})
}

//test:full
func TestOverload_OneWarningForEachLostMember(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithUncheckedCluster(t, 9, func(f *meshtest.Cluster) {
		for _, m := range f.Nodes[1:] {
			f.Nodes[0].Admit(m)
		}
		time.Sleep(10 * time.Second)
		for i, m := range f.Nodes {
			for _, holder := range []*meshtest.Member{f.Nodes[(i+1)%len(f.Nodes)], f.Nodes[(i+2)%len(f.Nodes)]} {
				holder.Grant(m)
				m.SetTrust(holder, true)
			}
			meshtest.SmallShare(m)
			_, err := m.AddPolicy(m.Ctx(), control.SetPolicy{Name: "all", All: true, Copies: 2, Set: task.Patch{EverySeconds: new(int64(60))}})
			m.Check(err)
		}
		time.Sleep(time.Minute)
		alive, lost := f.Nodes[:6], f.Nodes[6:]
		for _, m := range lost {
			m.Crash()
		}
		f.WantSeen(30*time.Second, control.Offline, alive, lost)
		for range 40 {
			time.Sleep(7 * time.Second)
			for _, m := range alive[3:] { // they have lost no target, one and both
				var got []string
				for _, w := range m.Overview().Warnings {
					got = append(got, w.Code+" "+w.Subject)
				}
				slices.Sort(got)
				if want := []string{"appliance.offline nas-g", "appliance.offline nas-h", "appliance.offline nas-i"}; !slices.Equal(got, want) {
					f.T.Fatalf("%s warns of %q", m.Name, got)
				}
			}
		}
	})
}
