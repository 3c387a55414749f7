package monitor

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func protect(m *meshtest.AlertMesh, to ...string) {
	m.T.Helper()
	_, err := m.A.AddPolicy(m.A.Ctx(), control.SetPolicy{
		Name: "everything", All: true, To: to, Set: task.Patch{EverySeconds: new(int64(300))},
	})
	m.A.Check(err)
}

func newShares(m *meshtest.AlertMesh, count int, content func(i int) string) {
	for i := range count {
		m.A.NewShare(fmt.Sprintf("share-%02d", i), map[string]string{"file": content(i)})
	}
}

func hasCause(m *meshtest.Member, code string) bool {
	return slices.ContainsFunc(m.Overview().Causes, func(c control.Cause) bool { return c.Code == code })
}

func snooze(m *meshtest.Member, req control.SnoozeAlerts) {
	m.T.Helper()
	_, err := m.SnoozeAlerts(m.Ctx(), req)
	m.Check(err)
}

//test:full
func TestCauses_OfflineTargetIsOneAlert(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 20, func(int) string { return "x" })
		protect(m, "nas-b")
		m.WantAlerts(6 * time.Minute)
		m.B.Halt()
		m.WantAlerts(8*time.Minute, "nas-a degraded appliance.offline", "nas-c degraded appliance.offline")
		for _, sent := range m.WantAlerts(12*time.Minute, "nas-a critical appliance.offline", "nas-c critical appliance.offline") {
			if len(sent.Shares) != 20 || !strings.HasSuffix(sent.Text, "this affects share-00, share-01, share-02 and 17 more.") {
				m.T.Errorf("alert: %+v", sent)
			}
		}
		m.A.OnlyCause("appliance.offline", 20)
		if page := m.A.Browse().Get("/").Body.String(); strings.Count(page, `<section class="card cause`) != 1 {
			m.T.Errorf("the status page does not have one card:\n%s", meshtest.Text(m.T, page))
		}
		m.A.Restart()
		m.WantAlerts(7 * time.Minute)
		m.B.Start()
		m.WantAlerts(10*time.Minute, "nas-a resolved appliance.offline", "nas-c resolved appliance.offline")
	})
}

//test:full
func TestCauses_FullPoolIsOneAlert(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 6, func(int) string { return "x" })
		protect(m, "nas-b")
		m.WantAlerts(6 * time.Minute)
		m.B.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.ENOSPC, Every: true})
		for i := range 6 {
			m.A.Write(fmt.Sprintf("share-%02d", i), map[string]string{"file": "changed"})
		}
		m.WantAlerts(30*time.Minute, "nas-a critical task.no_space",
			"nas-b degraded share.late", "nas-b critical share.late", "nas-c degraded share.late", "nas-c critical share.late")
		if cause := m.A.OnlyCause("task.no_space", 6); cause.Subject != "nas-b:tank" {
			m.T.Errorf("cause: %+v", cause)
		}
		m.B.OnlyCause("share.late", 6)
		if findings := m.A.FailedChecks("late"); len(findings) != 1 {
			m.T.Errorf("doctor finds %+v", findings)
		}
	})
}

//test:full
func TestCauses_UnpluggedSourcePoolIsOneCause(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 6, func(int) string { return "x" })
		protect(m, "nas-b", "nas-c")
		m.WantAlerts(6 * time.Minute)
		m.A.Volume.Unmount(syscall.ENOENT)
		time.Sleep(30 * time.Minute)
		m.A.OnlyCause("pool.gone", 6)
		m.B.OnlyCause("share.late", 6)
	})
}

//test:full
func TestCauses_FullSourcePoolIsOneCause(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 6, func(int) string { return "x" })
		protect(m, "nas-b", "nas-c")
		m.WantAlerts(6 * time.Minute)
		for i := range 6 {
			m.A.Write(fmt.Sprintf("share-%02d", i), map[string]string{"file": "changed"})
		}
		m.A.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Err: syscall.ENOSPC, Every: true})
		time.Sleep(20 * time.Minute)
		if cause := m.A.OnlyCause("task.no_space", 6); cause.Subject != "nas-a:tank" {
			m.T.Errorf("cause: %+v", cause)
		}
		m.A.Write("share-00", map[string]string{"big": meshtest.Blob(1, 2000)})
		m.A.Fake.Resize(1000)
		m.A.OnlyCause("pool.low_space", 6)
	})
}

//test:full
func TestCauses_FullTargetPoolIsOneCause(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 6, func(int) string { return "x" })
		protect(m, "nas-b", "nas-c")
		m.WantAlerts(6 * time.Minute)
		m.B.NewShare("big", map[string]string{"big": meshtest.Blob(1, 2000)})
		m.B.Fake.Resize(1000)
		for i := range 6 {
			m.A.Write(fmt.Sprintf("share-%02d", i), map[string]string{"file": "changed"})
		}
		time.Sleep(30 * time.Minute)
		m.A.OnlyCause("task.no_space", 6)
		m.B.OnlyCause("pool.low_space", 6)
	})
}

//test:full
func TestCauses_MassChangeAlertsAtOnceInQuietHours(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		quiet, err := plan.ParseWindow("23:00-07:00") // virtual time starts at midnight
		m.A.Check(err)
		m.A.Configure = func(cfg *mesh.Config) { cfg.Alerts.Quiet = quiet }
		m.A.Restart()
		shares := []string{"docs", "home", "home/alice", "music", "photos"}
		for _, share := range shares {
			m.A.NewShare(share, meshtest.NumberedFiles(0, 100, "good"))
		}
		protect(m, "nas-b", "nas-c")
		m.WantAlerts(6 * time.Minute)
		encrypt := func(shares ...string) {
			for _, share := range shares {
				m.A.Write(share, meshtest.NumberedFiles(0, 100, "encrypted"))
			}
			for _, t := range m.A.Overview().Send {
				m.A.Trigger(t.Name, false)
			}
		}
		everywhere := []string{"nas-a degraded guard.mass_change", "nas-b degraded guard.mass_change", "nas-c degraded guard.mass_change"}
		encrypt(shares[:4]...)
		for _, sent := range m.WantAlerts(2*time.Minute, everywhere...) {
			if !sent.Urgent || !strings.HasSuffix(sent.Text, "this affects docs, home, music.") {
				m.T.Errorf("alert: %+v", sent)
			}
		}
		for _, n := range m.Nodes {
			n.OnlyCause("guard.mass_change", 4)
		}
		m.A.Restart()
		m.WantAlerts(6 * time.Minute)
		encrypt("photos")
		m.WantAlerts(2*time.Minute, everywhere...)
	})
}

//test:full
func TestCauses_ProgressingFirstCopiesSendNoAlert(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 6, func(i int) string { return meshtest.Blob(byte(i), 2<<20) })
		m.A.NewShare("share-00/nested", map[string]string{"file": meshtest.Blob(6, 4<<20)})
		m.A.NewShare("share-01/nested", map[string]string{"file": meshtest.Blob(7, 3<<20)})
		m.A.Volume.Slow(2 << 10)
		protect(m, "nas-b", "nas-c")
		m.WantAlerts(12 * time.Minute)
		for _, n := range m.Nodes {
			if cause := n.OnlyCause("share.pending", 8); !cause.Expected {
				m.T.Errorf("%s: cause: %+v", n.Name, cause)
			}
		}
		for m.A.Overview().Verdict.Level != "" {
			m.WantAlerts(10 * time.Minute)
		}
		m.WantAlerts(10 * time.Minute)
	})
}

//test:full
func TestCauses_StuckFirstCopyAlerts(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 3, func(i int) string { return meshtest.Blob(byte(i), 1<<20) })
		m.A.Volume.Slow(1)
		protect(m, "nas-b")
		m.WantAlerts(20*time.Minute, "nas-a degraded share.pending", "nas-b degraded share.pending", "nas-c degraded share.pending")
	})
}

//test:full
func TestSnooze_HoldsAlertsUntilItEnds(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		newShares(m, 2, func(int) string { return "x" })
		protect(m, "nas-b")
		m.WantAlerts(6 * time.Minute)
		snooze(m.A, control.SnoozeAlerts{Seconds: 1800, Appliance: "nas-b"})
		m.C.Browse().Does("/alerts", "snooze", url.Values{"for": {"2d"}})
		m.B.Halt()
		m.A.LoseDatabase()
		m.WantAlerts(28 * time.Minute)
		if st := m.A.Overview(); st.Exit() == problem.ExitOK || st.Causes[0].SnoozedUntil.IsZero() || !hasCause(m.A, "alert.snoozed") {
			m.T.Errorf("during the snooze: %+v, %+v", st.Verdict, st.Causes)
		}
		m.WantAlerts(4*time.Minute, "nas-a critical appliance.offline")

		m.C.Browse().WantText("/alerts", "Snoozed until")
		m.C.Browse().Does("/alerts", "end-snooze", url.Values{})
		m.WantAlerts(2*time.Minute, "nas-c critical appliance.offline")

		snooze(m.A, control.SnoozeAlerts{Seconds: 300, Appliance: "nas-b"})
		m.WantAlerts(4 * time.Minute)
		m.WantAlerts(10*time.Minute, "nas-a critical appliance.offline")
	})
}

//test:full
func TestSnooze_CoversOnlyItsShare(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		for _, share := range []string{"docs", "home"} {
			m.A.NewShare(share, meshtest.NumberedFiles(0, 100, "good"))
		}
		protect(m, "nas-b")
		m.WantAlerts(6 * time.Minute)
		for _, n := range m.Nodes {
			snooze(n, control.SnoozeAlerts{Seconds: 3600, Share: "docs"})
		}
		snooze(m.A, control.SnoozeAlerts{Seconds: 3600, Appliance: "nas-b"}) // which raises the alarms, but is not their subject
		m.A.Write("docs", meshtest.NumberedFiles(0, 100, "converted"))
		m.WantAlerts(10 * time.Minute)
		m.A.Write("home", meshtest.NumberedFiles(0, 100, "encrypted"))
		m.WantAlerts(7*time.Minute, "nas-a degraded guard.mass_change", "nas-b degraded guard.mass_change", "nas-c degraded share.mass_change")

		for _, req := range []control.SnoozeAlerts{
			{},
			{Seconds: -1},
			{Seconds: 1 << 62},
			{Seconds: 60, Share: "typo"},
			{Seconds: 60, Appliance: "typo"},
			{Seconds: 60, Share: "docs", Appliance: "nas-b"},
		} {
			if _, err := m.A.SnoozeAlerts(m.A.Ctx(), req); err == nil {
				m.T.Errorf("%+v was accepted", req)
			}
		}
	})
}

//test:full
func TestAlertChannels_AreManagedWithoutShowingSecrets(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		a := m.A
		page := a.Browse()
		page.Does("/alerts", "remove-channel", url.Values{"channel": {"webhook-1"}})
		checks, err := a.Doctor(a.Ctx(), control.DoctorRequest{Only: "alerts"})
		a.Check(err)
		if !hasCause(a, "alert.no_channel") || a.Overview().Exit() != problem.ExitOK ||
			len(checks) != 1 || checks[0].Result != control.CheckOK || checks[0].Fixes[0].String() != "sudo btrmesh alert add ntfy" {
			m.T.Errorf("without a channel: %+v, %+v", a.Overview().Causes, checks)
		}

		var shown []string
		for _, invalid := range []url.Values{
			{"do": {"add-channel"}, "kind": {"gotify"}, "url": {m.URL}},
			{"do": {"add-channel"}, "kind": {"command"}, "url": {"/canary"}},
			{"do": {"add-mail-channel"}, "recipients": {"nobody"}, "server": {"smtp://me:canary@127.0.0.1"}, "password": {"canary"}},
		} {
			answer := page.Post("/alerts", invalid)
			if answer.Code < 400 {
				m.T.Errorf("%v was accepted", invalid)
			}
			shown = append(shown, answer.Body.String())
		}
		page.Does("/alerts", "add-channel", url.Values{"kind": {"webhook"}, "url": {m.URL}, "name": {"home"}})
		a.LoseDatabase()
		page = a.Browse()
		page.Does("/alerts", "test-alert", url.Values{})
		m.WantAlerts(0, "nas-a  alert.test")

		list, err := a.Alerts(a.Ctx(), control.None{})
		a.Check(err)
		want := []control.AlertChannel{{Name: "home", Kind: "webhook", Origin: control.ChannelAdded, TestedAt: list.Channels[0].TestedAt}}
		if !slices.Equal(list.Channels, want) || want[0].TestedAt.IsZero() || hasCause(a, "alert.no_channel") {
			m.T.Errorf("channels: %+v", list.Channels)
		}
		exported, err := a.Export(a.Ctx(), control.None{})
		a.Check(err)
		for _, output := range append(shown, exported, page.Get("/alerts").Body.String(), fmt.Sprint(a.Overview())) {
			if strings.Contains(output, "canary") {
				m.T.Errorf("a secret is shown in %s", output)
			}
		}
	})
}
