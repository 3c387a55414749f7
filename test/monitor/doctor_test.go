package monitor

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// Each fault is injected and repaired in turn.
//
//test:full
func TestDoctor_ReportsEachFault(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		for _, fault := range []struct {
			check, says string
			begin, end  func()
		}{
			{"service", "service is off", func() { service(a, false) }, func() { service(a, true) }},
			{"pools", "tank", func() { a.Volume.Unmount(syscall.ENOENT) }, func() { a.Volume.Unmount(nil) }},
			{"reach", "nas-b did not answer", b.Halt, b.Start},
			{"grants", task, func() { withdraw(b, a) }, func() { b.Grant(a) }},
			{"late", task, func() { service(b, false) }, func() { service(b, true) }},
			{"base", task, a.MustDeleteSnapshots, func() { a.Trigger(task, true) }},
		} {
			if found := a.FailedChecks(fault.check); len(found) != 0 {
				f.T.Errorf("%s, before: %+v", fault.check, found)
			}
			fault.begin()
			time.Sleep(3 * time.Minute)
			if found := a.FailedChecks(fault.check); len(found) != 1 || !strings.Contains(found[0].Text.String(), fault.says) ||
				len(found[0].Fixes) == 0 {
				f.T.Errorf("%s: %+v", fault.check, found)
			}
			fault.end()
			time.Sleep(3 * time.Minute)
		}
	})
}

// Some VPNs drop only large packets, so queries succeed but transfers stall.
//
//test:race
func TestDoctor_DetectsDroppedLargePackets(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		if found := a.FailedChecks("data"); len(found) != 0 {
			f.T.Errorf("before: %+v", found)
		}
		f.DropPackets(func(p simnet.Packet) bool { return len(p.Data) > 1000 })
		if found := a.FailedChecks("reach,data"); len(found) != 1 || found[0].Name != "data" ||
			!strings.HasPrefix(found[0].Text.String(), "nas-b answers, but data transfer over") {
			f.T.Errorf("large packets are dropped: %+v", found)
		}
	})
}

// A problem between two appliances may be visible on only one of them.
//
//test:race
func TestDoctor_ChecksPeer(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		for _, p := range a.Overview().Appliances { // the "version" check needs the protocol
			if p.Protocol == 0 {
				f.T.Errorf("the protocol of %s is not known", p.Name)
			}
		}
		service(b, false)
		found, err := a.Doctor(a.Ctx(), control.DoctorRequest{Appliance: "nas-b", Only: "service,reach"})
		want := []control.Check{
			{Name: "service", Result: control.CheckOK},
			{Name: "reach", Result: control.CheckOK},
			{
				Appliance: "nas-b", Name: "service", Result: control.CheckWarn,
				Text:  "the replication service is off on nas-b; this affects photos.",
				Fixes: hint.Texts("on nas-b: sudo btrmesh doctor --only service"),
			},
			{Appliance: "nas-b", Name: "reach", Result: control.CheckOK},
		}
		if err != nil || fmt.Sprint(found) != fmt.Sprint(want) {
			f.T.Errorf("%+v, %v; want %+v", found, err, want)
		}
		b.Halt()
		time.Sleep(time.Minute)
		found, err = a.Doctor(a.Ctx(), control.DoctorRequest{Appliance: "nas-b", Only: "reach"})
		if err != nil || len(found) != 2 || found[0].Result != control.CheckFail || found[1].Result != control.CheckSkip {
			f.T.Errorf("peer offline: %+v, %v", found, err)
		}
	})
}

func service(m *meshtest.Member, on bool) {
	m.T.Helper()
	if _, err := m.Service(m.Ctx(), control.SetService{On: on}); err != nil {
		m.T.Fatal(err)
	}
}

func withdraw(m *meshtest.Member, from *meshtest.Member) {
	m.T.Helper()
	if _, err := m.DenyPool(m.Ctx(), control.DenyPool{Pool: "tank", Appliance: from.Name}); err != nil {
		m.T.Fatal(err)
	}
}
