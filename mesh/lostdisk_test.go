package mesh

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestLostDisk_EveryPlaceContinuesAfterTheRestore(t *testing.T) {
	restores := map[string]func(a *member){
		"rollback":     func(a *member) { a.rollBack("photos", "latest") },
		"task restore": func(a *member) { a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-usb", As: "photos"})) },
	}
	cases := map[string]struct {
		ahead string // the task that alone has copied the last change
		kind  string // of the next run to nas-b
	}{
		"nas-b is ahead": {"photos-nas-b", "incremental"},
		"vault is ahead": {"photos-usb", "full"},
	}
	for command, restore := range restores {
		for name, c := range cases {
			t.Run(command+"/"+name, func(t *testing.T) {
				withProtectedTree(t, func(_ *cluster, a, b *member) {
					a.addVault("usb")
					a.protect(hourlyTo("usb"))
					const want = "newest"
					a.write("photos", map[string]string{"one": want})
					a.trigger(c.ahead, false)
					a.replaceDisk()
					time.Sleep(time.Minute)
					restore(a)
					a.wantFile("photos", "one", want)

					a.write("photos/raw", map[string]string{"two": "afterwards"})
					a.wantSynced()
					b.wantFile(b.newestPath("photos@nas-a"), "one", want)
					b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "afterwards")
					history := strings.Join(a.history("photos-nas-b"), " ")
					if sentAgain := strings.Count(history, "full") > 1; sentAgain != (c.kind == "full") {
						a.t.Errorf("the runs to nas-b are %s, want the last one %s", history, c.kind)
					}
					time.Sleep(time.Minute)
					a.wantShare("photos", "safe", 1)
				})
			})
		}
	}
}

func TestLostDisk_RestoreSurvivesACrashAndAWrongClock(t *testing.T) {
	const day = 24 * time.Hour
	for _, ahead := range []string{"photos-nas-b", "photos-usb"} {
		for _, skew := range []time.Duration{0, -30 * day, 30 * day} {
			t.Run(ahead+"/"+skew.String(), func(t *testing.T) {
				withProtectedTree(t, func(_ *cluster, a, b *member) {
					a.addVault("usb")
					a.protect(hourlyTo("usb"))
					a.write("photos", map[string]string{"one": "newest"})
					a.trigger(ahead, false)
					a.replaceDisk()
					a.setClock(skew)
					time.Sleep(time.Minute)
					a.rollBack("photos", "latest")
					a.crash()
					a.start()
					a.wantFile("photos", "one", "newest")

					a.write("photos/raw", map[string]string{"two": "afterwards"})
					time.Sleep(2 * time.Hour)
					b.wantFile(b.newestPath("photos@nas-a"), "one", "newest")
					b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "afterwards")
				})
			})
		}
	}
}

func TestLostDisk_PendingFullRunDoesNotAcceptAnUnrelatedShare(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.addVault("usb")
		a.protect(hourlyTo("usb"))
		a.write("photos", map[string]string{"one": "newest"})
		a.trigger("photos-usb", false)
		a.replaceDisk()
		time.Sleep(time.Minute)
		before := b.newestPath("photos@nas-a")
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-usb", As: "photos"}))

		a.fake.HideShare("photos/raw")
		a.fake.HideShare("photos")
		a.newShare("photos", map[string]string{"one": "unrelated"})
		a.crash()
		a.start()
		time.Sleep(2 * time.Hour)
		if newest := b.newestPath("photos@nas-a"); newest != before {
			a.t.Errorf("the replica gained %s without consent", newest)
		}

		a.trigger("photos-nas-b", true)
		b.wantFile(b.newestPath("photos@nas-a"), "one", "unrelated")
	})
}
