package mesh

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func (m *member) spaceOf(share string) ([]control.PoolSpace, []control.Silence) {
	m.t.Helper()
	ctx, silences := control.WithSilences(m.ctx())
	pools, err := m.Space(ctx, control.SpaceRequest{Share: share})
	m.check(err)
	return pools, silences()
}

func (m *member) freeBytes() int64 {
	m.t.Helper()
	space, err := m.fake.Space()
	m.check(err)
	return int64(space.Free)
}

// rewriteVideo gives the file video a new content of 1000 bytes for each letter, and waits for a run after each.
func (m *member) rewriteVideo(letters string) {
	for _, letter := range letters {
		m.write("photos", map[string]string{"video": strings.Repeat(string(letter), 1000)})
		time.Sleep(6 * time.Minute)
	}
}

func withProtectedPhotos(t *testing.T, test func(a, b *member)) {
	t.Helper()
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"video": strings.Repeat("a", 1000)})
		a.protectAll()
		test(a, b)
	})
}

func (m *member) wantHeld(use control.SpaceUse, want string) {
	m.t.Helper()
	if got := fmt.Sprint(use.HeldBy); got != want {
		m.t.Errorf("%s is held by %s, want %s", use.Name, got, want)
	}
}

func TestSpace_NamesWhatHoldsDataAndWhatFreesIt(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		b.pin("photos@nas-a", 0)
		a.rewriteVideo("bcde")
		pools, gaps := a.spaceOf("photos")
		if len(pools) != 2 || len(gaps) > 0 || pools[1].Appliance != "nas-b" || pools[0].Trend != "unknown" {
			t.Fatalf("pools %+v, gaps %+v", pools, gaps)
		}
		a.wantHeld(pools[0].Uses[0], "[{live 1000} {retention 1000}]")
		replica := pools[1].Uses[0]
		a.wantHeld(replica, "[{newest 1000} {pinned 1000} {retention 3000}]")
		for _, option := range replica.Options[:1] {
			before := b.freeBytes()
			_, err := b.DeleteSnapshots(b.ctx(), control.DeleteSnapshots{Share: replica.Name, Before: option.Snapshot})
			b.check(err)
			if freed := b.freeBytes() - before; freed != option.FreesBytes || freed != 2000 {
				t.Errorf("%+v freed %d", option, freed)
			}
		}
		a.browse().wantText("/space", "photos@nas-a")

		b.halt()
		a.rewriteVideo("fgh")
		pools, gaps = a.spaceOf("")
		if len(pools) != 1 || len(gaps) != 1 || gaps[0].Appliance != "nas-b" {
			t.Fatalf("pools %+v, gaps %+v", pools, gaps)
		}
		if !slices.ContainsFunc(pools[0].Uses[0].HeldBy, func(h control.SpaceHold) bool { return h.Reason == "unsent" }) {
			t.Errorf("no unsent data: %+v", pools[0].Uses[0])
		}
		_, err := a.Space(a.ctx(), control.SpaceRequest{Share: "nothing"})
		wantCode(t, err, control.CodeShareNotFound)
	})
}

func TestSpace_NamesTheStateBeforeARollback(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		first := b.newestName(a, "photos")
		a.rewriteVideo("b")
		a.rollBack("photos", first)
		a.rewriteVideo("cde")
		pools, _ := a.spaceOf("photos")
		if use := pools[0].Uses[0]; !slices.Contains(use.HeldBy, control.SpaceHold{Reason: "before_rollback", Bytes: 1000}) {
			t.Errorf("use: %+v", use)
		}
	})
}

func TestSpace_FullTargetNamesADeletionThatIsEnough(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		a.rewriteVideo("bcdefgh")
		b.fake.Resize(9000) // more than the reserve is free, but too little for the run
		a.write("photos", map[string]string{"video": strings.Repeat("z", 2000)})
		time.Sleep(7 * time.Minute)
		if b.overview().Exit() == control.ExitOK {
			t.Error("the status of the full target is fine")
		}
		onTarget, onSource := b.hintsWith("snapshot delete"), a.hintsWith("snapshot delete")
		if len(onTarget) == 0 || len(onSource) == 0 || len(a.hintsWith("--keep-target")) == 0 {
			t.Fatalf("target: %+v\nsource: %+v", b.overview().Warnings, a.overview().Warnings)
		}
		words := strings.Fields(onSource[0]) // on nas-b: sudo btrmesh snapshot delete REPLICA --before SNAPSHOT
		if !strings.HasPrefix(onTarget[0], strings.Join(words[2:], " ")) {
			t.Errorf("the hints differ: %q, %q", onTarget[0], onSource[0])
		}
		deleted, err := b.DeleteSnapshots(b.ctx(), control.DeleteSnapshots{Share: words[6], Before: words[8]})
		b.check(err)
		if len(deleted.Snapshots) != 2 {
			t.Errorf("deleted %q, want only the two that are needed", deleted.Snapshots)
		}
		b.wantCondition("pool.low_space", false)
		a.trigger("photos-nas-b", false)
		b.wantReplicaOf(a, "photos")
	})
}

func TestSpace_ForecastsFromSamplesThatSurviveARestart(t *testing.T) {
	skipIfRace(t)
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.fake.Resize(100_000)
		a.newShare("photos", nil)
		for i := range 14 {
			a.write("photos", map[string]string{fmt.Sprint(i): strings.Repeat(string(rune('a'+i)), 250)})
			time.Sleep(6*time.Hour + time.Second)
		}
		a.restart()
		pools, _ := a.spaceOf("")
		if p := pools[0]; p.Trend != "growing" || p.GrowthBytesPerDay != 1000 || time.Until(p.FullAt) != 91*24*time.Hour {
			t.Errorf("pool: %+v", p)
		}
	})
}

func (m *member) wantLosses(want ...string) {
	m.t.Helper()
	plan, err := m.Purge(m.ctx(), control.Purge{Dry: control.Dry{DryRun: true}})
	m.check(err)
	var kinds []string
	for _, loss := range plan.Losses {
		kinds = append(kinds, loss.Kind+" "+loss.Subject)
	}
	if !slices.Equal(kinds, want) {
		m.t.Errorf("a purge of %s loses %q, want %q", m.name, kinds, want)
	}
}

func (m *member) wantOnlyShares(want int) {
	m.t.Helper()
	subvolumes, err := m.fake.Dump()
	m.check(err)
	data, err := m.fake.PrivateData(m.ctx())
	m.check(err)
	if len(subvolumes) != want || data.Exists {
		m.t.Errorf("%s has %+v and %+v", m.name, subvolumes, data)
	}
}

func TestPurge_NamesLossesAndNothingReturns(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		a.wantLosses()
		b.wantLosses()
		a.pin("photos", 0)
		b.halt()
		a.rewriteVideo("b")
		a.wantLosses("pinned photos", "unsent photos")
		b.start()
		time.Sleep(time.Hour)
		a.halt()
		b.wantLosses("last_copy photos@nas-a")
		a.start()
		time.Sleep(time.Minute)

		b.browse().does("/space", "purge", url.Values{"typed": {"nas-b"}})
		a.rewriteVideo("cd")
		b.wantOnlyShares(0)

		a.fake.Inject(fault(btrfstest.OpDelete))
		if _, err := a.Purge(a.ctx(), control.Purge{}); err == nil {
			t.Fatal("a purge that could not delete succeeded")
		}
		a.crash()
		a.start()
		_, err := a.Purge(a.ctx(), control.Purge{})
		a.check(err)
		a.restart()
		a.rewriteVideo("ef")
		a.wantOnlyShares(1)
		a.wantFile("photos", "video", strings.Repeat("f", 1000))
	})
}

func TestPurge_ArchivedTasksCanReturn(t *testing.T) {
	for name, resume := range map[string]func(*member){
		"by a policy": func(a *member) { a.protectAll() },
		"by name": func(a *member) {
			_, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: "photos-nas-b"})
			a.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProtectedPhotos(t, func(a, b *member) {
				_, err := a.Purge(a.ctx(), control.Purge{})
				a.check(err)
				_, err = a.Service(a.ctx(), control.SetService{}) // so that no run claims the pool
				a.check(err)
				resume(a)
				a.restart()
				_, err = a.Service(a.ctx(), control.SetService{On: true})
				a.check(err)
				_, err = a.RunTask(a.ctx(), control.RunTask{Task: "photos-nas-b", Full: true})
				a.check(err)
				a.wantSynced()
				b.wantReplicaOf(a, "photos")
			})
		})
	}
}

func TestPurge_DoesNotCountItsOwnCopies(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		a.deleteShares("photos")
		time.Sleep(time.Minute)
		a.wantLosses()
		_, err := b.Purge(b.ctx(), control.Purge{})
		b.check(err)
		a.wantLosses("last_copy photos-nas-b")
	})
}

func TestPurge_ExplainsAHandedOverShare(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		a.handOverAll(b)
		for range 2 {
			purged, err := a.Purge(a.ctx(), control.Purge{})
			a.check(err)
			if len(purged.ReadOnlyShares) != 1 || !strings.HasSuffix(purged.ReadOnlyShares[0].Command, "/photos ro false") {
				t.Errorf("purged: %+v", purged)
			}
		}
		a.wantWritable(false, "photos")
		a.wantOnlyShares(1)
	})
}

func TestPurge_FailsUntilEveryPoolIsClean(t *testing.T) {
	withProtectedPhotos(t, func(_, b *member) {
		b.volume.unmount(syscall.ENOENT)
		purged, err := b.Purge(b.ctx(), control.Purge{})
		b.check(err)
		if purged.Error == nil || purged.Blocked || len(purged.Grants) != 1 {
			t.Fatalf("purged: %+v", purged)
		}
		b.volume.unmount(nil)
		purged, err = b.Purge(b.ctx(), control.Purge{})
		if err != nil || purged.Error != nil {
			t.Fatalf("purged: %+v, %v", purged, err)
		}
		b.wantOnlyShares(0)
	})
}

func TestPurge_KeepsTheSnapshotsOfAHalfRestoredShare(t *testing.T) {
	withProtectedPhotos(t, func(a, b *member) {
		first := b.newestName(a, "photos")
		a.rewriteVideo("b")
		a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Err: syscall.EIO, Every: true})
		a.tryRollback(control.Rollback{Shares: []string{"photos"}, To: first})
		_, err := a.Purge(a.ctx(), control.Purge{})
		wantCode(t, err, control.CodePoolInUse)
		a.fake.Heal()
		a.rollBack("photos", first)
		a.wantFile("photos", "video", strings.Repeat("a", 1000))
	})
}
