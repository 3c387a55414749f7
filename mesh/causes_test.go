package mesh

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/state/task"
)

// alertMesh is a mesh of three appliances, each with a webhook that was added by a command.
type alertMesh struct {
	*cluster
	a, b, c  *member
	receiver *alertReceiver
	url      string
}

func withAlertMesh(t *testing.T, test func(m *alertMesh)) {
	t.Helper()
	skipIfRace(t)
	receiver := new(alertReceiver)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	withUncheckedCluster(t, 3, func(f *cluster) {
		m := &alertMesh{cluster: f, a: f.nodes[0], b: f.nodes[1], c: f.nodes[2], receiver: receiver, url: server.URL + "/canary"}
		pairNodes(m.a, m.b)
		pairNodes(m.a, m.c)
		for _, n := range f.nodes {
			_, err := n.AddAlertChannel(n.ctx(), control.AddAlertChannel{Kind: "webhook", URL: m.url})
			n.check(err)
		}
		time.Sleep(10 * time.Second)
		test(m)
	})
}

func (m *alertMesh) protect(to ...string) {
	m.t.Helper()
	_, err := m.a.AddPolicy(m.a.ctx(), control.SetPolicy{
		Name: "everything", All: true, To: to, Set: task.Patch{EverySeconds: new(int64(300))},
	})
	m.a.check(err)
}

func (m *alertMesh) newShares(count int, content func(i int) string) {
	for i := range count {
		m.a.newShare(fmt.Sprintf("share-%02d", i), map[string]string{"file": content(i)})
	}
}

// wantAlerts lets time pass and checks what arrived meanwhile, as "APPLIANCE LEVEL CODE" in any order.
func (m *alertMesh) wantAlerts(d time.Duration, want ...string) []alert.Message {
	m.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	m.receiver.mu.Lock()
	messages := m.receiver.messages
	m.receiver.messages = nil
	m.receiver.mu.Unlock()
	var got []string
	for _, one := range messages {
		level := one.Level
		if one.Over {
			level = "resolved"
		}
		got = append(got, one.Appliance+" "+level+" "+one.Code)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		m.t.Fatalf("alerts are %q, want %q:\n%+v", got, want, messages)
	}
	return messages
}

// onlyCause returns the one cause of m that is not a notice.
func (m *member) onlyCause(code string, shares int) control.Cause {
	m.t.Helper()
	causes := slices.DeleteFunc(m.overview().Causes, func(c control.Cause) bool { return c.Level == control.Note })
	if len(causes) != 1 || causes[0].Code != code || len(causes[0].Shares) != shares {
		m.t.Fatalf("%s: causes are %+v, want %s with %d shares", m.name, causes, code, shares)
	}
	return causes[0]
}

func (m *member) hasCause(code string) bool {
	return slices.ContainsFunc(m.overview().Causes, func(c control.Cause) bool { return c.Code == code })
}

func (m *member) snooze(req control.SnoozeAlerts) {
	m.t.Helper()
	_, err := m.SnoozeAlerts(m.ctx(), req)
	m.check(err)
}

func TestCauses_OfflineTargetIsOneAlert(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(20, func(int) string { return "x" })
		m.protect("nas-b")
		m.wantAlerts(6 * time.Minute)
		m.b.halt()
		m.wantAlerts(8*time.Minute, "nas-a degraded appliance.offline", "nas-c degraded appliance.offline")
		for _, sent := range m.wantAlerts(12*time.Minute, "nas-a critical appliance.offline", "nas-c critical appliance.offline") {
			if len(sent.Shares) != 20 || !strings.HasSuffix(sent.Text, "this affects share-00, share-01, share-02 and 17 more.") {
				m.t.Errorf("alert: %+v", sent)
			}
		}
		m.a.onlyCause("appliance.offline", 20)
		if page := m.a.browse().get("/").Body.String(); strings.Count(page, `<section class="card cause`) != 1 {
			m.t.Errorf("the status page does not have one card:\n%s", text(m.t, page))
		}
		m.a.restart()
		m.wantAlerts(7 * time.Minute)
		m.b.start()
		m.wantAlerts(10*time.Minute, "nas-a resolved appliance.offline", "nas-c resolved appliance.offline")
	})
}

func TestCauses_FullPoolIsOneAlert(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(6, func(int) string { return "x" })
		m.protect("nas-b")
		m.wantAlerts(6 * time.Minute)
		m.b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.ENOSPC, Every: true})
		for i := range 6 {
			m.a.write(fmt.Sprintf("share-%02d", i), map[string]string{"file": "changed"})
		}
		m.wantAlerts(30*time.Minute, "nas-a critical task.no_space",
			"nas-b degraded share.late", "nas-b critical share.late", "nas-c degraded share.late", "nas-c critical share.late")
		if cause := m.a.onlyCause("task.no_space", 6); cause.Subject != "nas-b:tank" {
			m.t.Errorf("cause: %+v", cause)
		}
		m.b.onlyCause("share.late", 6)
		if findings := m.a.failedChecks("late"); len(findings) != 1 {
			m.t.Errorf("doctor finds %+v", findings)
		}
	})
}

func TestCauses_UnpluggedSourcePoolIsOneCause(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(6, func(int) string { return "x" })
		m.protect("nas-b", "nas-c")
		m.wantAlerts(6 * time.Minute)
		m.a.volume.unmount(syscall.ENOENT)
		time.Sleep(30 * time.Minute)
		m.a.onlyCause("pool.gone", 6)
		m.b.onlyCause("share.late", 6)
	})
}

func TestCauses_FullSourcePoolIsOneCause(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(6, func(int) string { return "x" })
		m.protect("nas-b", "nas-c")
		m.wantAlerts(6 * time.Minute)
		for i := range 6 {
			m.a.write(fmt.Sprintf("share-%02d", i), map[string]string{"file": "changed"})
		}
		m.a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Err: syscall.ENOSPC, Every: true})
		time.Sleep(20 * time.Minute)
		if cause := m.a.onlyCause("task.no_space", 6); cause.Subject != "nas-a:tank" {
			m.t.Errorf("cause: %+v", cause)
		}
		m.a.write("share-00", map[string]string{"big": blob(1, 2000)})
		m.a.fake.Resize(1000)
		m.a.onlyCause("pool.low_space", 6)
	})
}

func TestCauses_FullTargetPoolIsOneCause(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(6, func(int) string { return "x" })
		m.protect("nas-b", "nas-c")
		m.wantAlerts(6 * time.Minute)
		m.b.newShare("big", map[string]string{"big": blob(1, 2000)})
		m.b.fake.Resize(1000)
		for i := range 6 {
			m.a.write(fmt.Sprintf("share-%02d", i), map[string]string{"file": "changed"})
		}
		time.Sleep(30 * time.Minute)
		m.a.onlyCause("task.no_space", 6)
		m.b.onlyCause("pool.low_space", 6)
	})
}

func TestCauses_MassChangeAlertsAtOnceInQuietHours(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		quiet, err := plan.ParseWindow("23:00-07:00") // virtual time starts at midnight
		m.a.check(err)
		m.a.configure = func(cfg *Config) { cfg.Alerts.Quiet = quiet }
		m.a.restart()
		shares := []string{"docs", "home", "home/alice", "music", "photos"}
		for _, share := range shares {
			m.a.newShare(share, numberedFiles(0, 100, "good"))
		}
		m.protect("nas-b", "nas-c")
		m.wantAlerts(6 * time.Minute)
		encrypt := func(shares ...string) {
			for _, share := range shares {
				m.a.write(share, numberedFiles(0, 100, "encrypted"))
			}
			for _, t := range m.a.overview().Send {
				m.a.trigger(t.Name, false)
			}
		}
		everywhere := []string{"nas-a degraded guard.mass_change", "nas-b degraded guard.mass_change", "nas-c degraded guard.mass_change"}
		encrypt(shares[:4]...)
		for _, sent := range m.wantAlerts(2*time.Minute, everywhere...) {
			if !sent.Urgent || !strings.HasSuffix(sent.Text, "this affects docs, home, music.") {
				m.t.Errorf("alert: %+v", sent)
			}
		}
		for _, n := range m.nodes {
			n.onlyCause("guard.mass_change", 4)
		}
		m.a.restart()
		m.wantAlerts(6 * time.Minute)
		encrypt("photos")
		m.wantAlerts(2*time.Minute, everywhere...)
	})
}

func TestCauses_ProgressingFirstCopiesSendNoAlert(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(6, func(i int) string { return blob(byte(i), 2<<20) })
		m.a.newShare("share-00/nested", map[string]string{"file": blob(6, 4<<20)})
		m.a.newShare("share-01/nested", map[string]string{"file": blob(7, 3<<20)})
		m.a.volume.slow(2 << 10)
		m.protect("nas-b", "nas-c")
		m.wantAlerts(12 * time.Minute)
		for _, n := range m.nodes {
			if cause := n.onlyCause("share.pending", 8); !cause.Expected {
				m.t.Errorf("%s: cause: %+v", n.name, cause)
			}
		}
		for m.a.overview().Verdict.Level != "" {
			m.wantAlerts(10 * time.Minute)
		}
		m.wantAlerts(10 * time.Minute)
	})
}

func TestCauses_StuckFirstCopyAlerts(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(3, func(i int) string { return blob(byte(i), 1<<20) })
		m.a.volume.slow(1)
		m.protect("nas-b")
		m.wantAlerts(20*time.Minute, "nas-a degraded share.pending", "nas-b degraded share.pending", "nas-c degraded share.pending")
	})
}

func TestSnooze_HoldsAlertsUntilItEnds(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		m.newShares(2, func(int) string { return "x" })
		m.protect("nas-b")
		m.wantAlerts(6 * time.Minute)
		m.a.snooze(control.SnoozeAlerts{Seconds: 1800, Appliance: "nas-b"})
		m.c.browse().does("/alerts", "snooze", url.Values{"for": {"2d"}})
		m.b.halt()
		m.a.loseDatabase()
		m.wantAlerts(28 * time.Minute)
		if st := m.a.overview(); st.Exit() == control.ExitOK || st.Causes[0].SnoozedUntil.IsZero() || !m.a.hasCause("alert.snoozed") {
			m.t.Errorf("during the snooze: %+v, %+v", st.Verdict, st.Causes)
		}
		m.wantAlerts(4*time.Minute, "nas-a critical appliance.offline")

		m.c.browse().wantText("/alerts", "Snoozed until")
		m.c.browse().does("/alerts", "end-snooze", url.Values{})
		m.wantAlerts(2*time.Minute, "nas-c critical appliance.offline")

		m.a.snooze(control.SnoozeAlerts{Seconds: 300, Appliance: "nas-b"})
		m.wantAlerts(4 * time.Minute)
		m.wantAlerts(10*time.Minute, "nas-a critical appliance.offline")
	})
}

func TestSnooze_CoversOnlyItsShare(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		for _, share := range []string{"docs", "home"} {
			m.a.newShare(share, numberedFiles(0, 100, "good"))
		}
		m.protect("nas-b")
		m.wantAlerts(6 * time.Minute)
		for _, n := range m.nodes {
			n.snooze(control.SnoozeAlerts{Seconds: 3600, Share: "docs"})
		}
		m.a.snooze(control.SnoozeAlerts{Seconds: 3600, Appliance: "nas-b"}) // which raises the alarms, but is not their subject
		m.a.write("docs", numberedFiles(0, 100, "converted"))
		m.wantAlerts(10 * time.Minute)
		m.a.write("home", numberedFiles(0, 100, "encrypted"))
		m.wantAlerts(7*time.Minute, "nas-a degraded guard.mass_change", "nas-b degraded guard.mass_change", "nas-c degraded share.mass_change")

		for _, req := range []control.SnoozeAlerts{
			{},
			{Seconds: -1},
			{Seconds: 1 << 62},
			{Seconds: 60, Share: "typo"},
			{Seconds: 60, Appliance: "typo"},
			{Seconds: 60, Share: "docs", Appliance: "nas-b"},
		} {
			if _, err := m.a.SnoozeAlerts(m.a.ctx(), req); err == nil {
				m.t.Errorf("%+v was accepted", req)
			}
		}
	})
}

func TestAlertChannels_AreManagedWithoutShowingSecrets(t *testing.T) {
	withAlertMesh(t, func(m *alertMesh) {
		a := m.a
		page := a.browse()
		page.does("/alerts", "remove-channel", url.Values{"channel": {"webhook-1"}})
		checks, err := a.Doctor(a.ctx(), control.DoctorRequest{Only: "alerts"})
		a.check(err)
		if !a.hasCause("alert.no_channel") || a.overview().Exit() != control.ExitOK ||
			len(checks) != 1 || checks[0].Result != control.CheckOK || checks[0].Fixes[0] != "sudo btrmesh alert add ntfy" {
			m.t.Errorf("without a channel: %+v, %+v", a.overview().Causes, checks)
		}

		var shown []string
		for _, invalid := range []url.Values{
			{"do": {"add-channel"}, "kind": {"gotify"}, "url": {m.url}},
			{"do": {"add-channel"}, "kind": {"command"}, "url": {"/canary"}},
			{"do": {"add-mail-channel"}, "recipients": {"nobody"}, "server": {"smtp://me:canary@127.0.0.1"}, "password": {"canary"}},
		} {
			answer := page.post("/alerts", invalid)
			if answer.Code < 400 {
				m.t.Errorf("%v was accepted", invalid)
			}
			shown = append(shown, answer.Body.String())
		}
		page.does("/alerts", "add-channel", url.Values{"kind": {"webhook"}, "url": {m.url}, "name": {"home"}})
		a.loseDatabase()
		page = a.browse()
		page.does("/alerts", "test-alert", url.Values{})
		m.wantAlerts(0, "nas-a  alert.test")

		list, err := a.Alerts(a.ctx(), control.None{})
		a.check(err)
		want := []control.AlertChannel{{Name: "home", Kind: "webhook", Origin: control.ChannelAdded, TestedAt: list.Channels[0].TestedAt}}
		if !slices.Equal(list.Channels, want) || want[0].TestedAt.IsZero() || a.hasCause("alert.no_channel") {
			m.t.Errorf("channels: %+v", list.Channels)
		}
		exported, err := a.Export(a.ctx(), control.None{})
		a.check(err)
		for _, output := range append(shown, exported, page.get("/alerts").Body.String(), fmt.Sprint(a.overview())) {
			if strings.Contains(output, "canary") {
				m.t.Errorf("a secret is shown in %s", output)
			}
		}
	})
}
