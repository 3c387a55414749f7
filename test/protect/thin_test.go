package protect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

const videoBytes = 100 << 10

// fillingPlace is a source whose shares photos, photos/raw and docs go to a pool that its tests fill.
type fillingPlace struct {
	a, b     *meshtest.Member
	versions int
}

func withFillingPlace(t *testing.T, set task.Patch, test func(p *fillingPlace)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		p := &fillingPlace{a: f.Nodes[0], b: f.Nodes[1]}
		meshtest.PairNodes(p.a, p.b)
		p.a.NewShare("photos", map[string]string{"version": "0"})
		p.a.NewShare("photos/raw", map[string]string{"version": "0"})
		p.a.NewShare("docs", meshtest.NumberedFiles(0, 20, "good"))
		set.EverySeconds = new(int64(24 * 3600))
		p.a.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Set: set})
		test(p)
	})
}

func stopWhenFull() task.Patch { return task.Patch{WhenFull: new(task.Stop)} }

func thinTo(rules string) task.Patch {
	return task.Patch{WhenFull: new(task.Thin), KeepAtLeast: &rules}
}

// replaceVideo gives a share a new video of some multiples of videoBytes, and numbers the state of photos.
func (p *fillingPlace) replaceVideo(share string, size int) {
	p.versions++
	p.a.Write(share, map[string]string{"video": meshtest.Blob(byte(p.versions), size*videoBytes)})
	for _, share := range []string{"photos", "photos/raw"} {
		p.a.Write(share, map[string]string{"version": fmt.Sprint(p.versions)})
	}
}

// fill sends several videos in the nested part, and shrinks the pool so that no other fits.
func (p *fillingPlace) fill(videos int, interval time.Duration) {
	for range videos {
		meshtest.Pause(interval, p.a, p.b)
		time.Sleep(time.Minute)
		p.replaceVideo("photos/raw", 1)
		p.a.WantSynced()
	}
	p.b.Fake.Resize(uint64(videos*videoBytes+videoBytes/2) * 100 / 95)
	time.Sleep(time.Minute)
}

// history returns the versions in a replica, oldest first.
func (p *fillingPlace) history(share string) []string {
	var versions []string
	for _, snap := range p.b.Committed(p.a, share) {
		files, err := p.b.Fake.FilesOf(snap.UUID)
		p.b.Check(err)
		versions = append(versions, files["version"])
	}
	return slices.Compact(versions)
}

// wantHistory checks the versions of photos, and that each has its part.
func (p *fillingPlace) wantHistory(want string) {
	p.a.T.Helper()
	for _, share := range []string{"photos", "photos/raw"} {
		if got := strings.Join(p.history(share), " "); got != want {
			p.a.T.Errorf("%s has the versions %s, want %s", share, got, want)
		}
	}
}

// wantUnthinned checks that a sync fails for a reason, and deletes nothing.
func (p *fillingPlace) wantUnthinned(reason string) {
	p.a.T.Helper()
	before := p.history("photos/raw")
	p.a.WantSyncFailure(reason)
	time.Sleep(time.Hour) // for the retries
	p.a.WantMention(reason)
	if after := p.history("photos/raw"); !strings.HasPrefix(strings.Join(after, " "), strings.Join(before, " ")) {
		p.a.T.Errorf("the versions went from %v to %v", before, after)
	}
}

//test:full
func TestWhenFull_StopOffersThinning(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		p.fill(5, 0)
		p.a.Write("docs", map[string]string{"video": meshtest.Blob(99, videoBytes)})
		p.wantUnthinned("sudo btrmesh policy edit everything --when-full thin")
		if guessed := p.a.HintsWith("--keep-target"); len(guessed) > 0 {
			t.Errorf("nothing has measured that these help: %v", guessed)
		}

		p.a.MustEditPolicy(control.SetPolicy{Set: thinTo("last=2")})
		time.Sleep(time.Minute)
		p.a.WantCondition("task.no_space", false)
		p.a.WantSynced()
		p.b.WantFile(p.b.NewestPath("docs@nas-a"), "video", meshtest.Blob(99, videoBytes))
		p.wantHistory("2 3 4 5")
		time.Sleep(time.Minute)
		_, err := p.a.DismissNotice(p.a.Ctx(), control.DismissNotice{Code: warncode.PlaceThinned})
		p.a.Check(err)
		p.a.WantQuiet()
		p.b.WantQuiet()
	})
}

//test:long
func TestThin_StaysCurrentAndKeepsThirtyDays(t *testing.T) {
	const week = 7 * 24 * time.Hour
	withFillingPlace(t, task.Patch{WhenFull: new(task.Thin)}, func(p *fillingPlace) {
		p.fill(8, week)
		for range 3 {
			meshtest.Pause(week, p.a, p.b)
			time.Sleep(time.Minute)
			p.replaceVideo("photos/raw", 1)
			p.a.WantSynced()
		}
		p.wantHistory("4 5 6 7 8 9 10 11")
		p.b.WantFile(p.b.NewestPath("photos/raw@nas-a"), "video", meshtest.Blob(11, videoBytes))
		time.Sleep(time.Minute)
		_, err := p.a.DismissNotice(p.a.Ctx(), control.DismissNotice{Code: warncode.PlaceThinned})
		p.a.Check(err)
		p.a.WantQuiet()
		reaches := say.Reaches(p.a.Overview())
		if oldest := p.b.Committed(p.a, "photos")[0].Taken; len(reaches) != 1 || !reaches[0].OldestAt.Equal(oldest) {
			t.Errorf("status has %+v, want a history back to %s", reaches, oldest)
		}

		p.a.Write("docs", map[string]string{"video": meshtest.Blob(99, 3*videoBytes)})
		p.wantUnthinned("the run would still not fit")
		p.a.Write("docs", map[string]string{"video": meshtest.Blob(99, 2*videoBytes)})
		p.a.WantSynced()
		p.wantHistory("6 7 8 9 10 11")
	})
}

//test:full
func TestThin_KeepsAPinnedSnapshotWithItsParts(t *testing.T) {
	withFillingPlace(t, thinTo("last=1"), func(p *fillingPlace) {
		p.fill(5, 48*time.Hour)
		pinned := p.b.Committed(p.a, "photos")[1].Dir
		_, err := p.b.PinSnapshot(p.b.Ctx(), control.PinSnapshot{Share: "photos@nas-a", Snapshot: pinned})
		p.b.Check(err)
		p.replaceVideo("photos/raw", 2)
		p.a.WantSynced()
		p.wantHistory("1 4 5 6")
	})
}

//test:full
func TestThin_ObeysTheMinimumOfTheTarget(t *testing.T) {
	withFillingPlace(t, thinTo("last=1"), func(p *fillingPlace) {
		meshtest.Allow(t, p.b, control.AllowPool{MinKeepSeconds: 30 * 24 * 3600})
		p.fill(5, 48*time.Hour)
		p.replaceVideo("photos/raw", 1)
		p.wantUnthinned("the run would still not fit")
	})
}

//test:full
func TestThin_MakesRoomInAQuota(t *testing.T) {
	withFillingPlace(t, thinTo("last=1"), func(p *fillingPlace) {
		meshtest.Allow(t, p.b, control.AllowPool{QuotaBytes: 5*videoBytes + videoBytes/2})
		for range 8 {
			meshtest.Pause(48*time.Hour, p.a, p.b)
			time.Sleep(time.Minute)
			p.replaceVideo("photos/raw", 1)
			p.a.WantSynced()
		}
		p.wantHistory("4 5 6 7 8")
	})
}

//test:full
func TestThin_SparesTheSharesOfOtherPolicies(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		p.a.MustEditPolicy(control.SetPolicy{Exclude: []string{"music*"}, Set: thinTo("last=1")})
		p.fill(5, 48*time.Hour)
		p.a.NewShare("music", map[string]string{"song": meshtest.Blob(99, videoBytes)})
		add := control.AddTask{
			Share: "music", To: "nas-b", Pool: "tank",
			EverySeconds: 3600, WhenFull: task.Thin, KeepAtLeast: "last=1",
		}
		p.a.AddWith(add)
		p.wantUnthinned("the run would still not fit")
	})
}

//test:full
func TestThin_DeletesNothingForRansomware(t *testing.T) {
	withFillingPlace(t, thinTo("last=1"), func(p *fillingPlace) {
		p.fill(5, 48*time.Hour)
		for i := range 20 {
			p.a.Write("docs", map[string]string{fmt.Sprint(i): meshtest.Blob(byte(100+i), videoBytes/10)})
		}
		p.wantUnthinned("an alarm is open")
		p.replaceVideo("photos/raw", 1) // nor for a share that it has spared
		p.wantUnthinned("an alarm is open")
		p.b.WantFile(p.b.NewestPath("docs@nas-a"), "7", "good")

		_, err := p.a.Acknowledge(p.a.Ctx(), control.Acknowledge{})
		p.a.Check(err)
		time.Sleep(time.Minute)
		p.a.WantSynced()
		p.b.WantFile(p.b.NewestPath("docs@nas-a"), "7", meshtest.Blob(107, videoBytes/10))
	})
}

func TestThin_DeletesNothingForAStateThatWasRolledBack(t *testing.T) {
	for _, c := range []struct {
		name         string
		laterBytes   int // of a file that only the snapshots between the rollback and the current state have
		wantVersions []string
	}{
		{"later snapshots fit", 1, []string{"", "first", "second", "current"}},
		{"later snapshots never fit", 10 * videoBytes, []string{"", "current"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFillingPlace(t, thinTo("last=1"), func(p *fillingPlace) {
				p.fill(5, 48*time.Hour)
				p.b.Halt()
				p.a.Write("docs", map[string]string{"version": "attack", "junk": meshtest.Blob(100, 2*videoBytes)})
				p.a.WantSyncFailure("nas-b")
				p.a.RollBack("docs", "20000101T000000Z")
				time.Sleep(time.Minute)
				_, err := p.a.DeleteSnapshots(p.a.Ctx(), control.DeleteSnapshots{Share: "docs", Snapshot: "latest"}) // it would always fit
				p.a.Check(err)
				for _, version := range []string{"first", "second"} {
					p.a.Write("docs", map[string]string{"version": version, "draft": meshtest.Blob(101, c.laterBytes)})
					p.a.WantSyncFailure("nas-b")
				}
				p.a.Write("docs", map[string]string{"version": "current", "draft": "done"})

				p.b.Start()
				time.Sleep(time.Minute)
				p.a.WantSynced()
				p.wantHistory("0 1 2 3 4 5")
				if got := p.history("docs"); !slices.Equal(got, c.wantVersions) {
					t.Errorf("docs has the versions %q, want %q", got, c.wantVersions)
				}
			})
		})
	}
}

func TestThin_ApplyRestoresTheExportedSetting(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		stops := p.a.MustExport()
		p.a.MustEditPolicy(control.SetPolicy{Set: thinTo("1 year")})
		thins := p.a.MustExport()
		for _, document := range []string{stops, thins} {
			p.a.WantApplied(control.Apply{TOML: document}, 1)
			if got := p.a.MustExport(); got != document || stops == thins {
				t.Errorf("applied:\n%s\nexported:\n%s", document, got)
			}
		}
	})
}

//test:full
func TestWhenFull_HintsNoDeletionThatWouldNotSuffice(t *testing.T) {
	withFillingPlace(t, thinTo("last=2"), func(p *fillingPlace) {
		p.fill(5, 48*time.Hour)
		p.a.Write("docs", map[string]string{"video": meshtest.Blob(99, 20*videoBytes)})
		p.wantUnthinned("the run would still not fit")
		if hints := p.a.HintsWith("snapshot delete"); len(hints) > 0 {
			t.Errorf("the hints are %q", hints)
		}
	})
}

//test:full
func TestThin_ReachIncludesParts(t *testing.T) {
	withFillingPlace(t, thinTo("last=2"), func(p *fillingPlace) {
		p.fill(3, 48*time.Hour)
		kept := p.b.Committed(p.a, "photos/raw")[2]
		_, err := p.b.DeleteSnapshots(p.b.Ctx(), control.DeleteSnapshots{Share: "photos/raw@nas-a", Before: kept.Dir})
		p.b.Check(err)
		time.Sleep(time.Minute)
		if reaches := say.Reaches(p.a.Overview()); len(reaches) != 1 || !reaches[0].OldestAt.Equal(kept.Taken) {
			t.Errorf("status has %+v, want a history back to %s", reaches, kept.Taken)
		}
	})
}
