package protect

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func spaceOf(m *meshtest.Member, share string) ([]control.PoolSpace, []problem.Silence) {
	m.T.Helper()
	ctx, silences := problem.WithSilences(m.Ctx())
	pools, err := m.Space(ctx, control.SpaceRequest{Share: share})
	m.Check(err)
	return pools, silences()
}

func freeBytes(m *meshtest.Member) int64 {
	m.T.Helper()
	space, err := m.Fake.Space()
	m.Check(err)
	return int64(space.Free)
}

// rewriteVideo gives the file video a new content of 1000 bytes for each letter, and waits for a run after each.
func rewriteVideo(m *meshtest.Member, letters string) {
	for _, letter := range letters {
		m.Write("photos", map[string]string{"video": strings.Repeat(string(letter), 1000)})
		m.Cluster.Advance(6 * time.Minute)
	}
}

func withProtectedPhotos(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"video": strings.Repeat("a", 1000)})
		a.ProtectAll()
		test(a, b)
	})
}

func wantHeld(m *meshtest.Member, use control.SpaceUse, want string) {
	m.T.Helper()
	if got := fmt.Sprint(use.HeldBy); got != want {
		m.T.Errorf("%s is held by %s, want %s", use.Name, got, want)
	}
}

//test:full
func TestSpace_NamesWhatHoldsDataAndWhatFreesIt(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		b.Pin("photos@nas-a", 0)
		rewriteVideo(a, "bcde")
		pools, gaps := spaceOf(a, "photos")
		if len(pools) != 2 || len(gaps) > 0 || pools[1].Appliance != "nas-b" || pools[0].Trend != "unknown" {
			t.Fatalf("pools %+v, gaps %+v", pools, gaps)
		}
		wantHeld(a, pools[0].Uses[0], "[{live 1000} {retention 1000}]")
		replica := pools[1].Uses[0]
		wantHeld(a, replica, "[{newest 1000} {pinned 1000} {retention 3000}]")
		for _, option := range replica.Options[:1] {
			before := freeBytes(b)
			_, err := b.DeleteSnapshots(b.Ctx(), control.DeleteSnapshots{Share: replica.Name, Before: option.Snapshot})
			b.Check(err)
			if freed := freeBytes(b) - before; freed != option.FreesBytes || freed != 2000 {
				t.Errorf("%+v freed %d", option, freed)
			}
		}
		a.Browse().WantText("/space", "photos from nas-a")

		b.Halt()
		rewriteVideo(a, "fgh")
		pools, gaps = spaceOf(a, "")
		if len(pools) != 1 || len(gaps) != 1 || gaps[0].Appliance != "nas-b" {
			t.Fatalf("pools %+v, gaps %+v", pools, gaps)
		}
		if !slices.ContainsFunc(pools[0].Uses[0].HeldBy, func(h control.SpaceHold) bool { return h.Reason == "unsent" }) {
			t.Errorf("no unsent data: %+v", pools[0].Uses[0])
		}
		_, err := a.Space(a.Ctx(), control.SpaceRequest{Share: "nothing"})
		meshtest.WantCode(t, err, problem.CodeShareNotFound)
	})
}

func TestSpace_NamesTheStateBeforeARollback(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		first := b.NewestName(a, "photos")
		rewriteVideo(a, "b")
		a.RollBack("photos", first)
		rewriteVideo(a, "cde")
		pools, _ := spaceOf(a, "photos")
		if use := pools[0].Uses[0]; !slices.Contains(use.HeldBy, control.SpaceHold{Reason: "before_rollback", Bytes: 1000}) {
			t.Errorf("use: %+v", use)
		}
	})
}

//test:full
func TestSpace_FullTargetNamesADeletionThatIsEnough(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Set: stopWhenFull()})
		rewriteVideo(a, "bcdefgh")
		b.Fake.Resize(9000) // more than the reserve is free, but too little for the run
		a.Write("photos", map[string]string{"video": strings.Repeat("z", 2000)})
		a.Cluster.Advance(7 * time.Minute)
		if b.Overview().Exit() == problem.ExitOK {
			t.Error("the status of the full target is fine")
		}
		onTarget := b.HintsWith("snapshot delete")
		if len(onTarget) == 0 || len(a.HintsWith("on nas-b: btrmesh space")) == 0 || len(a.HintsWith("--keep-target")) > 0 {
			t.Fatalf("target: %+v\nsource: %+v", b.Overview().Warnings, a.Overview().Warnings)
		}
		a.WantMention("Thinning makes room by deleting 2 snapshots of photos")
		words := strings.Fields(onTarget[0]) // sudo btrmesh snapshot delete REPLICA --before SNAPSHOT
		deleted, err := b.DeleteSnapshots(b.Ctx(), control.DeleteSnapshots{Share: words[4], Before: words[6]})
		b.Check(err)
		if len(deleted.Snapshots) != 2 {
			t.Errorf("deleted %q, want only the two that are needed", deleted.Snapshots)
		}
		b.WantCondition("pool.low_space", false)
		a.Trigger("photos-nas-b", false)
		b.WantReplicaOf(a, "photos")
	})
}

func TestSpace_AdviceFollowsADeletedFile(t *testing.T) {
	withProtectedPhotos(t, func(a, _ *meshtest.Member) {
		a.Fake.Resize(1010)
		time.Sleep(2*time.Minute + 10*time.Second)
		if len(a.HintsWith("is not enough")) == 0 {
			a.T.Fatalf("status has %+v", a.Overview().Warnings)
		}
		a.Write("photos", map[string]string{"video": ""})
		a.WantSynced()
		if len(a.HintsWith("is not enough")) > 0 || len(a.HintsWith("snapshot delete")) == 0 {
			a.T.Errorf("status has %+v", a.Overview().Warnings)
		}
	})
}

//test:long
func TestSpace_ForecastsFromSamplesThatSurviveARestart(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.Fake.Resize(100_000)
		a.NewShare("photos", nil)
		for i := range 14 {
			a.Write("photos", map[string]string{fmt.Sprint(i): strings.Repeat(string(rune('a'+i)), 250)})
			time.Sleep(6*time.Hour + time.Second)
		}
		a.Restart()
		pools, _ := spaceOf(a, "")
		if p := pools[0]; p.Trend != "growing" || p.GrowthBytesPerDay != 1000 || time.Until(p.FullAt) != 91*24*time.Hour {
			t.Errorf("pool: %+v", p)
		}
	})
}

func wantLosses(m *meshtest.Member, want ...string) {
	m.T.Helper()
	plan, err := m.Purge(m.Ctx(), control.Purge{DryRun: true})
	m.Check(err)
	var kinds []string
	for _, loss := range plan.Losses {
		kinds = append(kinds, loss.Kind+" "+loss.Subject)
	}
	if !slices.Equal(kinds, want) {
		m.T.Errorf("a purge of %s loses %q, want %q", m.Name, kinds, want)
	}
}

func wantOnlyShares(m *meshtest.Member, want int) {
	m.T.Helper()
	subvolumes, err := m.Fake.Dump()
	m.Check(err)
	data, err := m.Fake.PrivateData(m.Ctx())
	m.Check(err)
	if len(subvolumes) != want || data.Exists {
		m.T.Errorf("%s has %+v and %+v", m.Name, subvolumes, data)
	}
}

//test:full
func TestPurge_NamesLossesAndNothingReturns(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		wantLosses(a)
		wantLosses(b)
		a.Pin("photos", 0)
		b.Halt()
		rewriteVideo(a, "b")
		wantLosses(a, "pinned photos", "unsent photos")
		b.Start()
		time.Sleep(time.Hour)
		a.Halt()
		wantLosses(b, "pinned photos@nas-a", "last_copy photos@nas-a")
		a.Start()
		time.Sleep(time.Minute)

		b.Browse().Does("/space", "purge", url.Values{"typed": {"nas-b"}})
		rewriteVideo(a, "cd")
		wantOnlyShares(b, 0)

		a.Fake.Inject(meshtest.Fault(btrfstest.OpDelete))
		if _, err := a.Purge(a.Ctx(), control.Purge{}); err == nil {
			t.Fatal("a purge that could not delete succeeded")
		}
		a.Crash()
		a.Start()
		_, err := a.Purge(a.Ctx(), control.Purge{})
		a.Check(err)
		a.Restart()
		rewriteVideo(a, "ef")
		wantOnlyShares(a, 1)
		a.WantFile("photos", "video", strings.Repeat("f", 1000))
	})
}

func TestPurge_ArchivedTasksCanReturn(t *testing.T) {
	for name, resume := range map[string]func(*meshtest.Member){
		"by a policy": func(a *meshtest.Member) { a.ProtectAll() },
		"by name": func(a *meshtest.Member) {
			_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: "photos-nas-b"})
			a.Check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProtectedPhotos(t, func(a, b *meshtest.Member) {
				_, err := a.Purge(a.Ctx(), control.Purge{})
				a.Check(err)
				_, err = a.Service(a.Ctx(), control.SetService{}) // so that no run claims the pool
				a.Check(err)
				resume(a)
				a.Restart()
				_, err = a.Service(a.Ctx(), control.SetService{On: true})
				a.Check(err)
				_, err = a.RunTask(a.Ctx(), control.RunTask{Task: "photos-nas-b", Full: true})
				a.Check(err)
				a.WantSynced()
				b.WantReplicaOf(a, "photos")
			})
		})
	}
}

func TestPurge_DoesNotCountItsOwnCopies(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		a.DeleteShares("photos")
		time.Sleep(time.Minute)
		wantLosses(a)
		_, err := b.Purge(b.Ctx(), control.Purge{})
		b.Check(err)
		wantLosses(a, "last_copy photos-nas-b")
	})
}

func TestPurge_ExplainsAHandedOverShare(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		a.HandOverAll(b)
		for range 2 {
			purged, err := a.Purge(a.Ctx(), control.Purge{})
			a.Check(err)
			if len(purged.ReadOnlyShares) != 1 || !strings.HasSuffix(purged.ReadOnlyShares[0].Command.String(), "/photos ro false") {
				t.Errorf("purged: %+v", purged)
			}
		}
		a.WantWritable(false, "photos")
		wantOnlyShares(a, 1)
	})
}

func TestPurge_FailsUntilEveryPoolIsClean(t *testing.T) {
	withProtectedPhotos(t, func(_, b *meshtest.Member) {
		b.Volume.Unmount(syscall.ENOENT)
		purged, err := b.Purge(b.Ctx(), control.Purge{})
		b.Check(err)
		if purged.Error == nil || purged.Blocked || len(purged.Grants) != 1 {
			t.Fatalf("purged: %+v", purged)
		}
		b.Volume.Unmount(nil)
		purged, err = b.Purge(b.Ctx(), control.Purge{})
		if err != nil || purged.Error != nil {
			t.Fatalf("purged: %+v, %v", purged, err)
		}
		wantOnlyShares(b, 0)
	})
}

func TestPurge_KeepsTheSnapshotsOfAHalfRestoredShare(t *testing.T) {
	withProtectedPhotos(t, func(a, b *meshtest.Member) {
		first := b.NewestName(a, "photos")
		rewriteVideo(a, "b")
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Err: syscall.EIO, Every: true})
		a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: first})
		_, err := a.Purge(a.Ctx(), control.Purge{})
		meshtest.WantCode(t, err, problem.CodePoolInUse)
		a.Fake.Heal()
		a.RollBack("photos", first)
		a.WantFile("photos", "video", strings.Repeat("a", 1000))
	})
}
