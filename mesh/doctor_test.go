package mesh

import (
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/control"
)

// Each fault is injected and repaired in turn.
func TestDoctor_ReportsEachFault(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		for _, fault := range []struct {
			check, says string
			begin, end  func()
		}{
			{"service", "service is off", func() { a.service(false) }, func() { a.service(true) }},
			{"pools", "tank", func() { a.volume.unmount(syscall.ENOENT) }, func() { a.volume.unmount(nil) }},
			{"reach", "nas-b did not answer", b.halt, b.start},
			{"grants", task, func() { b.withdraw(a) }, func() { b.grant(a) }},
			{"late", task, func() { b.service(false) }, func() { b.service(true) }},
			{"base", task, a.deleteSnapshots, func() { a.trigger(task, true) }},
		} {
			if found := a.failedChecks(fault.check); len(found) != 0 {
				f.t.Errorf("%s, before: %+v", fault.check, found)
			}
			fault.begin()
			time.Sleep(3 * time.Minute)
			if found := a.failedChecks(fault.check); len(found) != 1 || !strings.Contains(found[0].Text, fault.says) ||
				len(found[0].Fixes) == 0 {
				f.t.Errorf("%s: %+v", fault.check, found)
			}
			fault.end()
			time.Sleep(3 * time.Minute)
		}
	})
}

// Some VPNs drop only large packets, so queries succeed but transfers stall.
func TestDoctor_DetectsDroppedLargePackets(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, _ *member, _ string) {
		time.Sleep(5 * time.Second)
		if found := a.failedChecks("data"); len(found) != 0 {
			f.t.Errorf("before: %+v", found)
		}
		f.dropPackets(func(p simnet.Packet) bool { return len(p.Data) > 1000 })
		if found := a.failedChecks("reach,data"); len(found) != 1 || found[0].Name != "data" ||
			!strings.HasPrefix(found[0].Text, "nas-b answers, but data transfer over") {
			f.t.Errorf("large packets are dropped: %+v", found)
		}
	})
}

// A problem between two appliances may be visible on only one of them.
func TestDoctor_ChecksPeer(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, _ string) {
		time.Sleep(5 * time.Second)
		for _, p := range a.overview().Appliances { // the "version" check needs the protocol
			if p.Protocol == 0 {
				f.t.Errorf("the protocol of %s is not known", p.Name)
			}
		}
		b.service(false)
		found, err := a.Doctor(a.ctx(), control.DoctorRequest{Appliance: "nas-b", Only: "service,reach"})
		want := []control.Check{
			{Name: "service", Result: control.CheckOK},
			{Name: "reach", Result: control.CheckOK},
			{
				Appliance: "nas-b", Name: "service", Result: control.CheckWarn,
				Text:  "the replication service is off on nas-b.",
				Fixes: []string{"on nas-b: sudo btrmesh doctor --only service"},
			},
			{Appliance: "nas-b", Name: "reach", Result: control.CheckOK},
		}
		if err != nil || !reflect.DeepEqual(found, want) {
			f.t.Errorf("%+v, %v; want %+v", found, err, want)
		}
		b.halt()
		time.Sleep(time.Minute)
		found, err = a.Doctor(a.ctx(), control.DoctorRequest{Appliance: "nas-b", Only: "reach"})
		if err != nil || len(found) != 2 || found[0].Result != control.CheckFail || found[1].Result != control.CheckSkip {
			f.t.Errorf("peer offline: %+v, %v", found, err)
		}
	})
}

// failedChecks runs the named doctor checks and returns those that did not pass.
func (m *member) failedChecks(check string) []control.Check {
	m.t.Helper()
	all, err := m.Doctor(m.ctx(), control.DoctorRequest{Only: check})
	if err != nil {
		m.t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(c control.Check) bool { return c.Result == control.CheckOK })
}

func (m *member) service(on bool) {
	m.t.Helper()
	if _, err := m.Service(m.ctx(), control.SetService{On: on}); err != nil {
		m.t.Fatal(err)
	}
}

// deleteSnapshots deletes all source snapshots on m.
func (m *member) deleteSnapshots() {
	m.t.Helper()
	for _, s := range m.snapshots() {
		if err := m.fake.ReleaseSnapshot(m.ctx(), s, s.Tasks[0]); err != nil {
			m.t.Fatal(err)
		}
	}
}

func (m *member) withdraw(from *member) {
	m.t.Helper()
	if _, err := m.DenyPool(m.ctx(), control.DenyPool{Pool: "tank", Appliance: from.name}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) grant(to *member) {
	m.t.Helper()
	if _, err := m.AllowPool(m.ctx(), control.AllowPool{Pool: "tank", Appliance: to.name}); err != nil {
		m.t.Fatal(err)
	}
}
