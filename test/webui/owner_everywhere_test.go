package webui

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// ownedMesh has three appliances of one owner, and a friend's. Each grants its pool to nas-a.
type ownedMesh struct {
	*meshtest.Cluster
	a, b, c, friend *meshtest.Member
	passphrase      string
}

func withOwnedMesh(t *testing.T, test func(m ownedMesh)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 4, func(f *meshtest.Cluster) {
		m := ownedMesh{Cluster: f, a: f.Nodes[0], b: f.Nodes[1], c: f.Nodes[2], friend: f.Nodes[3]}
		for _, other := range f.Except(m.a) {
			meshtest.PairNodes(m.a, other)
		}
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		m.passphrase = claim(m.a, m.b, m.c)
		test(m)
	})
}

// wantOn checks on which appliances a fact holds.
func (m ownedMesh) wantOn(fact string, holds func(*meshtest.Member) bool, want ...*meshtest.Member) {
	m.T.Helper()
	for _, node := range m.Nodes {
		if got := holds(node); got != slices.Contains(want, node) {
			m.T.Errorf("%s %s: %t", node.Name, fact, got)
		}
	}
}

// whileOff runs a command while an appliance is off.
func (m ownedMesh) whileOff(off *meshtest.Member, command func()) {
	m.T.Helper()
	off.Halt()
	command()
	off.Start()
	m.WantSeen(time.Minute, control.Online, m.Nodes, m.Nodes)
}

// wantParts checks the outcome on the other appliances, such as "nas-b done, nas-c failed".
func wantParts[T any](t *testing.T, parts []control.Part[T], want string) {
	t.Helper()
	var got []string
	for _, p := range parts {
		switch {
		case p.Error == nil:
			got = append(got, p.Appliance+" done")
		case p.IsSkipped():
			got = append(got, p.Appliance+" skipped")
		default:
			got = append(got, p.Appliance+" failed")
			if err := control.Unfinished(parts); err == nil || !strings.Contains(err.Error(), p.Appliance) {
				t.Errorf("the error %v does not name %s", err, p.Appliance)
			}
		}
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("the parts are %q, want %q; %v", got, want, control.Unfinished(parts))
	}
}

func hasChannel(name string) func(*meshtest.Member) bool {
	return func(m *meshtest.Member) bool {
		channels := mustCall(m, "", control.RouteAlerts, control.None{}).Channels
		return slices.ContainsFunc(channels, func(c control.AlertChannel) bool { return c.Name == name })
	}
}

func TestEverywhere_AlertChannels(t *testing.T) {
	server := httptest.NewServer(new(meshtest.AlertReceiver))
	t.Cleanup(server.Close)
	withOwnedMesh(t, func(m ownedMesh) {
		a := m.a
		add := control.AddAlertChannel{Kind: "webhook", Name: "phone", URL: server.URL}
		mustCall(m.friend, "", control.RouteAlertAdd, control.AddAlertChannel{Kind: "webhook", Name: "theirs", URL: server.URL})
		wantParts(m.T, mustCall(a, "", control.RouteAlertAdd, add).Others, "nas-b skipped, nas-c skipped")
		m.wantOn("has the channel", hasChannel("phone"), a)
		m.whileOff(m.c, func() {
			wantParts(m.T, mustCall(a, m.passphrase, control.RouteAlertAdd, add).Others, "nas-b done, nas-c failed")
		})
		wantParts(m.T, mustCall(a, m.passphrase, control.RouteAlertAdd, add).Others, "nas-b done, nas-c done")
		m.wantOn("has the channel", hasChannel("phone"), a, m.b, m.c)

		mustCall(a, m.passphrase, control.RouteAlertAdd, control.AddAlertChannel{Kind: "heartbeat", Name: "pulse", URL: server.URL})
		m.wantOn("has the heartbeat", hasChannel("pulse"), a)

		remove := control.RemoveAlertChannel{Name: "phone"}
		m.whileOff(m.c, func() {
			wantParts(m.T, mustCall(a, m.passphrase, control.RouteAlertRemove, remove).Others, "nas-b done, nas-c failed")
		})
		wantParts(m.T, mustCall(a, m.passphrase, control.RouteAlertRemove, remove).Others, "nas-c done")
		m.wantOn("has the channel", hasChannel("phone"))

		for _, name := range []string{"pulse", "theirs"} {
			_, err := control.Call(a.Ctx(), clientOf(m.b).AsOwner(m.passphrase), control.RouteAlertRemove, control.RemoveAlertChannel{Name: name})
			if err == nil {
				m.T.Errorf("nas-b has removed %s", name)
			}
		}
		m.wantOn("has the heartbeat", hasChannel("pulse"), a)
		m.wantOn("has the friend's channel", hasChannel("theirs"), m.friend)
	})
}

func isSnoozed(m *meshtest.Member) bool {
	return len(mustCall(m, "", control.RouteAlerts, control.None{}).Snoozes) > 0
}

//test:race
func TestEverywhere_Snooze(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		snooze := func(passphrase string, req control.SnoozeAlerts, want string) {
			m.T.Helper()
			wantParts(m.T, mustCall(m.a, passphrase, control.RouteAlertSnooze, req).Others, want)
		}
		hour := control.SnoozeAlerts{Seconds: 3600}
		snooze(m.passphrase, control.SnoozeAlerts{Seconds: 3600, DryRun: true}, "nas-b done, nas-c done")
		m.wantOn("is snoozed", isSnoozed)
		snooze("", hour, "nas-b skipped, nas-c skipped")
		_, err := control.Call(m.a.Ctx(), clientOf(m.a).AsOwner(m.passphrase).On(m.b.Name), control.RouteAlertSnooze, hour)
		m.a.Check(err)
		m.wantOn("is snoozed", isSnoozed, m.a, m.b)
		m.whileOff(m.c, func() { snooze(m.passphrase, hour, "nas-b done, nas-c failed") })
		snooze(m.passphrase, hour, "nas-b done, nas-c done")
		m.wantOn("is snoozed", isSnoozed, m.a, m.b, m.c)
		snooze(m.passphrase, control.SnoozeAlerts{End: true}, "nas-b done, nas-c done")
		m.wantOn("is snoozed", isSnoozed)
	})
}

func TestEverywhere_Forget(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		a := m.a
		meshtest.SmallShare(a)
		a.AddAll("photos", m.Except(a), 3600)
		time.Sleep(10 * time.Second)
		hasCopy := func(holder *meshtest.Member) bool { return len(holder.Committed(a, "photos")) > 0 }
		wantLoss := func(passphrase string, want ...string) {
			m.T.Helper()
			would := mustCall(a, passphrase, control.RouteShareForget, control.Forget{Share: "photos", DryRun: true})
			if would.History == nil || len(would.History.Shares) != 1 {
				m.T.Fatalf("the preview is %+v", would)
			}
			var got []string
			for _, place := range would.History.Shares[0].Places {
				if len(place.Deleted) > 0 {
					got = append(got, place.Place)
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				m.T.Errorf("the preview deletes history in %q, want %q: %+v", got, want, would.Plan)
			}
		}
		wantLoss("", "nas-a:tank")
		wantLoss(m.passphrase, "nas-a:tank", "nas-b:tank", "nas-c:tank")
		m.wantOn("has a copy", hasCopy, m.b, m.c, m.friend)

		forget := control.Forget{Share: "photos"}
		m.whileOff(m.c, func() {
			wantParts(m.T, mustCall(a, m.passphrase, control.RouteShareForget, forget).Others, "nas-b done, nas-c failed")
		})
		wantParts(m.T, mustCall(a, "", control.RouteShareForget, forget).Others, "nas-c skipped")
		m.wantOn("has a copy", hasCopy, m.c, m.friend)
		wantLoss(m.passphrase, "nas-c:tank")
		done := mustCall(a, m.passphrase, control.RouteShareForget, forget)
		wantParts(m.T, done.Others, "nas-c done")
		m.wantOn("has a copy", hasCopy, m.friend)
		if len(done.Next) != 1 || !strings.Contains(done.Next[0].String(), "on "+m.friend.Name) {
			m.T.Errorf("the next steps are %v", done.Next)
		}
		a.WantFile("photos", "one", "1")
	})
}

func TestEverywhere_Tidy(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		a, b := m.a, m.b
		meshtest.SmallShare(a)
		a.Add("photos", b, 300)
		time.Sleep(10 * time.Second)
		a.Succeeds(a.HandOverAll(b))
		b.Succeeds(b.TryFailover(a))
		time.Sleep(time.Minute)
		b.Succeeds(b.HandOverAll(a))
		a.Succeeds(a.TryFailback(b))
		time.Sleep(time.Minute)

		wantParts(m.T, mustCall(a, "", control.RouteTidy, control.Tidy{}).Others, "nas-b skipped, nas-c skipped")
		m.whileOff(b, func() {
			wantParts(m.T, mustCall(a, m.passphrase, control.RouteTidy, control.Tidy{}).Others, "nas-b failed, nas-c done")
		})
		if would := mustCall(a, m.passphrase, control.RouteTidy, control.Tidy{DryRun: true}); would.Plan == nil {
			m.T.Errorf("the preview is %+v", would)
		}
		b.WantFile("photos", "one", "1")
		done := mustCall(a, m.passphrase, control.RouteTidy, control.Tidy{})
		wantParts(m.T, done.Others, "nas-b done, nas-c done")
		b.WantNoShare("photos")
		a.WantReplicas("")
		b.WantReplicas("photos")
		if requests := eventsOf(m.friend, "owner"); len(requests) > 0 || len(done.Next) > 0 {
			m.T.Errorf("the friend has the events %q, and the next steps are %v", requests, done.Next)
		}
	})
}

func TestEverywhere_TidyReachesTheThirdHolder(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		a, b, c := m.a, m.b, m.c
		meshtest.SmallShare(a)
		a.Add("photos", b, 300)
		a.Add("photos", c, 300)
		time.Sleep(10 * time.Second)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.Add("photos", c, 300)
		time.Sleep(time.Minute)
		b.Write("photos", map[string]string{"new": "3"})
		b.WantSynced()
		c.WantReplicas("photos photos")
		mustCall(a, m.passphrase, control.RouteTidy, control.Tidy{})
		c.WantReplicas("photos photos") // the failover is open

		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantSynced()
		mustCall(a, m.passphrase, control.RouteTidy, control.Tidy{})
		c.WantReplicas("photos")
		c.WantFile(c.NewestPath("photos@nas-a"), "new", "3")
	})
}

func TestEverywhere_ProtectForm(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		meshtest.SmallShare(m.a)
		m.b.NewShare("music", map[string]string{"song": "1"})
		mustCall(m.a, "", control.RouteTrust, control.TrustAppliance{Appliance: m.friend.Name, Undo: true})
		browser := logInWith(m.a, m.passphrase)
		browser.WantText("/policies", "Protect all your appliances")
		submit := func() { browser.Submit(browser.OpenForm("/policies?do=protect-owned")) }
		m.whileOff(m.b, submit)
		m.c.WantReplicas("photos")
		submit()
		time.Sleep(2 * time.Minute)
		m.a.WantReplicas("music")
		m.b.WantReplicas("photos")
		m.c.WantReplicas("music photos")
	})
}

func hasAlarmAbout(share string) func(*meshtest.Member) bool {
	return func(m *meshtest.Member) bool {
		would, err := control.Call(m.Ctx(), clientOf(m).On(m.Name), control.RouteAcknowledge, control.Acknowledge{DryRun: true})
		m.Check(err)
		return len(would.Value.Changes) > 0 && slices.ContainsFunc(would.Value.Shares, func(s string) bool { return strings.HasPrefix(s, share) })
	}
}

func TestEverywhere_Acknowledge(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		a, b, c := m.a, m.b, m.c
		a.NewShare("docs", meshtest.NumberedFiles(0, 100, "good"))
		a.AddAll("docs", m.Except(a), 60)
		b.NewShare("mail", meshtest.NumberedFiles(0, 100, "good"))
		b.Add("mail", c, 60)
		time.Sleep(10 * time.Second)
		b.Write("mail", meshtest.NumberedFiles(0, 100, "evil"))
		a.Rewrite(0, 100, "evil")
		time.Sleep(time.Minute)
		m.wantOn("has an alarm about docs", hasAlarmAbout("docs"), m.Nodes...)

		wantParts(m.T, mustCall(a, "", control.RouteAcknowledge, control.Acknowledge{}).Others, "nas-b skipped, nas-c skipped")
		m.wantOn("has an alarm about docs", hasAlarmAbout("docs"), b, c, m.friend)
		m.whileOff(c, func() {
			wantParts(m.T, mustCall(a, m.passphrase, control.RouteAcknowledge, control.Acknowledge{}).Others, "nas-b done, nas-c failed")
		})
		done := mustCall(a, m.passphrase, control.RouteAcknowledge, control.Acknowledge{})
		wantParts(m.T, done.Others, "nas-b done, nas-c done")
		m.wantOn("has an alarm about docs", hasAlarmAbout("docs"), m.friend)
		m.wantOn("has an alarm about mail", hasAlarmAbout("mail"), b, c)

		mustCall(c, m.passphrase, control.RouteAcknowledge, control.Acknowledge{})
		m.wantOn("has an alarm about mail", hasAlarmAbout("mail"))
	})
}

func TestEverywhere_AcknowledgeLeavesOtherSharesOfTheSource(t *testing.T) {
	withOwnedMesh(t, func(m ownedMesh) {
		a, b, c := m.a, m.b, m.c
		for share, holders := range map[string][]*meshtest.Member{"docs": {b, c}, "mail": {c}} {
			a.NewShare(share, meshtest.NumberedFiles(0, 100, "good"))
			a.AddAll(share, holders, 60)
		}
		time.Sleep(10 * time.Second)
		a.Write("mail", meshtest.NumberedFiles(0, 100, "evil"))
		a.Rewrite(0, 100, "evil")
		time.Sleep(time.Minute)
		mustCall(b, m.passphrase, control.RouteAcknowledge, control.Acknowledge{})
		m.wantOn("has an alarm about docs", hasAlarmAbout("docs"))
		m.wantOn("has an alarm about mail", hasAlarmAbout("mail"), a, c)
	})
}
