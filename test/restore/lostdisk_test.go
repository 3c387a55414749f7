package restore

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestLostDisk_EveryPlaceContinuesAfterTheRestore(t *testing.T) {
	restores := map[string]func(a *meshtest.Member){
		"rollback": func(a *meshtest.Member) { a.RollBack("photos", "latest") },
		"restore on the source": func(a *meshtest.Member) {
			a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", As: "photos"}))
		},
	}
	cases := map[string]struct {
		ahead   string // the task that alone has copied the last change
		kind    string // of the next run to nas-b
		isApart bool   // the vault never gets the snapshot that nas-b has
	}{
		"nas-b is ahead":                      {"photos-nas-b", "incremental", true},
		"vault is ahead of a common snapshot": {"photos-usb", "incremental", false},
		"vault is ahead":                      {"photos-usb", "full", true},
	}
	for command, restore := range restores {
		for name, c := range cases {
			t.Run(command+"/"+name, func(t *testing.T) {
				meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
					a.MustAddVault("usb")
					if c.isApart {
						a.Write("photos", map[string]string{"one": "not on nas-b"})
					}
					a.MustProtect(meshtest.HourlyTo("usb"))
					time.Sleep(time.Second)
					const want = "newest"
					a.Write("photos", map[string]string{"one": want})
					a.Trigger(c.ahead, false)
					a.ReplaceDisk()
					time.Sleep(time.Minute)
					restore(a)
					a.WantFile("photos", "one", want)

					a.Write("photos/raw", map[string]string{"two": "afterwards"})
					a.WantSynced()
					b.WantFile(b.NewestPath("photos@nas-a"), "one", want)
					b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "afterwards")
					history := strings.Join(a.RunLog("photos-nas-b"), " ")
					if sentAgain := strings.Count(history, "full") > 1; sentAgain != (c.kind == "full") {
						a.T.Errorf("the runs to nas-b are %s, want the last one %s", history, c.kind)
					}
					time.Sleep(time.Minute)
					a.WantShare("photos", "safe", 1)
				})
			})
		}
	}
}

//test:long
func TestLostDisk_RestoreSurvivesACrashAndAWrongClock(t *testing.T) {
	const day = 24 * time.Hour
	for _, ahead := range []string{"photos-nas-b", "photos-usb"} {
		for _, skew := range []time.Duration{0, -30 * day, 30 * day} {
			t.Run(ahead+"/"+skew.String(), func(t *testing.T) {
				meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
					a.MustAddVault("usb")
					a.Write("photos", map[string]string{"one": "not on nas-b"})
					a.MustProtect(meshtest.HourlyTo("usb"))
					a.Write("photos", map[string]string{"one": "newest"})
					a.Trigger(ahead, false)
					a.ReplaceDisk()
					a.SetClock(skew)
					time.Sleep(time.Minute)
					a.RollBack("photos", "latest")
					a.Crash()
					a.Start()
					a.WantFile("photos", "one", "newest")

					a.Write("photos/raw", map[string]string{"two": "afterwards"})
					time.Sleep(2 * time.Hour)
					b.WantFile(b.NewestPath("photos@nas-a"), "one", "newest")
					b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "afterwards")
				})
			})
		}
	}
}

//test:full
func TestLostDisk_PendingFullRunDoesNotAcceptAnUnrelatedShare(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		a.Write("photos", map[string]string{"one": "not on nas-b"})
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.Write("photos", map[string]string{"one": "newest"})
		a.Trigger("photos-usb", false)
		a.ReplaceDisk()
		time.Sleep(time.Minute)
		before := b.NewestPath("photos@nas-a")
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", As: "photos"}))

		a.Fake.HideShare("photos/raw")
		a.Fake.HideShare("photos")
		a.NewShare("photos", map[string]string{"one": "unrelated"})
		a.Crash()
		a.Start()
		time.Sleep(2 * time.Hour)
		if newest := b.NewestPath("photos@nas-a"); newest != before {
			a.T.Errorf("the replica gained %s without consent", newest)
		}

		a.Trigger("photos-nas-b", true)
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "unrelated")
	})
}
