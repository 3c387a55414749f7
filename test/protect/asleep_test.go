package protect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// sleepsFor returns a policy that lets nas-b be off for a time.
func sleepsFor(d time.Duration) control.SetPolicy {
	return control.SetPolicy{To: []string{"nas-b:tank"}, Set: task.Patch{AwaySeconds: new(int64(d / time.Second))}}
}

// withSleeper runs test on a mesh with alerts in which nas-a sends a share and its part to nas-b.
func withSleeper(t *testing.T, policy control.SetPolicy, test func(m *meshtest.AlertMesh)) {
	t.Helper()
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		m.A.NewShare("photos", map[string]string{"note": "first"})
		m.A.NewShare("photos/raw", map[string]string{"negative": "first"})
		m.A.MustProtect(policy)
		m.WantAlerts(time.Minute)
		test(m)
	})
}

//test:full
func TestSleepingNAS_IsCalmUntilOverdue(t *testing.T) {
	withSleeper(t, sleepsFor(time.Hour), func(m *meshtest.AlertMesh) {
		m.B.Halt()
		m.A.Write("photos/raw", map[string]string{"negative": "second"})
		m.WantAlerts(45 * time.Minute)
		m.A.WantQuiet()
		m.C.WantQuiet()
		meshtest.WantProtection("away away", m.A, m.C)
		if copies := m.A.WantSyncFailure("photos/raw → nas-b:tank: nas-b is off").Copies; copies[0].Result != control.ResultAway || copies[0].Place != "nas-b:tank" {
			t.Errorf("the sync has %+v", copies)
		}
		st := m.A.Overview()
		isAway := func(a control.Appliance) bool { return a.Name == "nas-b" && a.Away }
		if !slices.ContainsFunc(st.Appliances, isAway) || st.Disks[0].State != control.DiskAway {
			t.Errorf("status has %+v and %+v", st.Appliances, st.Disks)
		}

		m.B.Start()
		m.WantAlerts(time.Minute)
		m.B.WantFile(m.B.NewestPath("photos/raw@nas-a"), "negative", "second")
		meshtest.WantProtection("safe safe", m.A, m.B, m.C)

		m.B.Halt()
		m.WantAlerts(55 * time.Minute)
		m.WantAlerts(30*time.Minute, "nas-a critical appliance.offline", "nas-c critical appliance.offline")
		m.A.WantCondition("appliance.offline", true)
		m.A.WantSyncFailure("nas-b does not answer")
		m.B.Start()
		m.WantAlerts(10*time.Minute, "nas-a resolved appliance.offline", "nas-c resolved appliance.offline")
		m.A.WantQuiet()
	})
}

func TestSleepingNAS_IsTriedByASync(t *testing.T) {
	withSleeper(t, sleepsFor(time.Hour), func(m *meshtest.AlertMesh) {
		m.Silence(m.B, true)
		m.A.Write("photos", map[string]string{"note": "second"})
		time.Sleep(time.Minute)
		m.Silence(m.B, false)
		m.A.WantSynced()
		m.B.WantFile(m.B.NewestPath("photos@nas-a"), "note", "second")
	})
}

//test:full
func TestSleepingNAS_MayBeSwitchedOffDuringARun(t *testing.T) {
	for name, switchOff := range map[string]func(*meshtest.AlertMesh){
		"shutdown": func(m *meshtest.AlertMesh) { m.B.Halt() },
		"power cut": func(m *meshtest.AlertMesh) {
			m.Silence(m.B, true)
			m.B.Halt()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSleeper(t, sleepsFor(2*time.Hour), func(m *meshtest.AlertMesh) {
				video := meshtest.Blob(1, 4<<20)
				m.A.Volume.Slow(256 << 10)
				m.A.Write("photos", map[string]string{"video": video})
				m.A.Trigger("photos-tank", false)
				switchOff(m)
				m.A.WantSyncFailure("nas-b is off")
				m.WantAlerts(30 * time.Minute)
				m.A.WantQuiet()

				m.Silence(m.B, false)
				m.B.Start()
				for range 60 {
					time.Sleep(time.Second)
					m.A.WantQuiet()
				}
				m.B.WantFile(m.B.NewestPath("photos@nas-a"), "video", video)
			})
		})
	}
}

//test:full
func TestSleepingNAS_WarnsIfSomethingElseNeedsIt(t *testing.T) {
	warns := sleepsFor(time.Hour)
	warns.Set.AwayMode = new(task.AwayWarn)
	for name, c := range map[string]struct {
		policy  control.SetPolicy
		prepare func(*meshtest.AlertMesh)
	}{
		"no --away":      {control.SetPolicy{To: []string{"nas-b:tank"}}, func(*meshtest.AlertMesh) {}},
		"--away 1h,warn": {warns, func(*meshtest.AlertMesh) {}},
		"a task without --away": {sleepsFor(time.Hour), func(m *meshtest.AlertMesh) {
			m.B.Grant(m.C)
			m.C.NewShare("music", map[string]string{"song": "first"})
			m.C.Add("music", m.B, 300)
		}},
		"shares of its own": {sleepsFor(time.Hour), func(m *meshtest.AlertMesh) {
			m.C.Grant(m.B)
			m.B.NewShare("music", map[string]string{"song": "first"})
			m.B.Add("music", m.C, 300)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withSleeper(t, c.policy, func(m *meshtest.AlertMesh) {
				c.prepare(m)
				time.Sleep(time.Minute)
				m.B.Halt()
				time.Sleep(time.Minute)
				m.A.WantCondition("appliance.offline", true)
			})
		})
	}
}

//test:full
func TestSleepingNAS_GetsNoDefaultFromADisk(t *testing.T) {
	for name, order := range map[string][]string{"disk first": {"disk", "nas-b"}, "appliance first": {"nas-b", "disk"}} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				meshtest.SmallShare(a)
				places := map[string]string{"disk": a.NewPlainDisk().Path, "nas-b": "nas-b:tank"}
				for _, place := range order {
					protectToDisk(a, toDisk(places[place]))
					time.Sleep(time.Minute)
				}
				b.Halt()
				time.Sleep(time.Minute)
				a.WantCondition("appliance.offline", true)
			})
		})
	}
}

//test:full
func TestSleepingNAS_IsCalmBesideAVault(t *testing.T) {
	withSleeper(t, sleepsFor(time.Hour), func(m *meshtest.AlertMesh) {
		m.A.MustAddVault("usb")
		m.A.MustProtect(meshtest.HourlyTo("usb"))
		m.A.WantSynced()
		m.B.Halt()
		m.WantAlerts(45 * time.Minute)
		m.A.WantQuiet()
		meshtest.WantProtection("safe safe", m.A)

		err := m.A.Sync(m.A.Ctx(), control.SyncShares{To: "nas-b"}, func(progress control.Sync) error {
			if progress.Done && (progress.Error == nil || !strings.Contains(progress.Error.Text(), "appliance is off")) {
				t.Errorf("the sync has %+v", progress)
			}
			return nil
		})
		m.A.Check(err)
	})
}

func TestSleepingNAS_NeedsOnlyItsTimeAway(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		browser := a.Browse()
		form := browser.OpenForm("/places?do=edit-policy&policy=everything")
		form.Values.Set("away", "7d")
		browser.Submit(form)
		time.Sleep(time.Minute)
		if disks := a.Overview().Disks; len(disks) != 1 || disks[0].Appliance != "nas-b" || disks[0].Pool != "tank" {
			t.Errorf("these places may be away: %+v", disks)
		}
		browser.WantText("/places", "Its pools are listed below.")
	})
}

func TestSleepingNAS_WithItsOwnSharesIsNoDisk(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustEditPolicy(sleepsFor(time.Hour))
		b.NewShare("office", map[string]string{"letter": "first"})
		meshtest.Allow(t, a, control.AllowPool{Appliance: "nas-b"})
		b.Add("office", a, 60)
		time.Sleep(2 * time.Minute)
		page := meshtest.Text(t, a.Browse().Get("/places").Body.String())
		text := page + strings.Join(say.Style{}.Disks(a.Overview().Disks, time.Now()), " ")
		wantWords(t, text, "All 2 places are connected", "leave it mounted")
		if strings.Contains(text, "unplug") || strings.Contains(text, "no pool") {
			t.Errorf("nas-b counts as a disk:\n%s", text)
		}
	})
}
