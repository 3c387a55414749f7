package protect

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

func TestWrongClock_ReachesEveryRecord(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, name string) {
		a.SetClock(meshtest.TenYears)
		b.SetClock(meshtest.TenYears)
		a.EditEachMinute(1, 1)
		stored, err := state.Read(a.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(name) })
		a.Check(err)
		runs, err := state.Read(b.Store, func(tx *state.Tx) ([]state.Run, error) { return tx.Runs(state.RunFilter{Side: state.Receive}) })
		b.Check(err)
		events, _ := a.Events.After(0)
		committed := b.Committed(a, "photos")
		peer := a.Peers.Get(b.Identity.ID())
		for record, at := range map[string]time.Time{
			"commit of the task":   stored.CommittedAt,
			"start of the run":     runs[0].Started,
			"end of the run":       runs[0].Ended,
			"event":                events[0].Time,
			"received snapshot":    committed[len(committed)-1].Received,
			"sighting of the peer": peer.Seen,
			"clock of the peer":    a.Now().Add(peer.Offset),
		} {
			if a.Now().Sub(at).Abs() > time.Hour {
				f.T.Errorf("%s: %s, but the clock shows %s", record, at, a.Now())
			}
		}
	})
}

//test:full
func TestWrongClock_EndsNoProtection(t *testing.T) {
	protections := map[string]func(a, b *meshtest.Member){
		"pin":         func(_, b *meshtest.Member) { b.Pin("photos@nas-a", 3600) },
		"minimum age": func(_, b *meshtest.Member) { meshtest.Allow(b.T, b, control.AllowPool{MinKeepSeconds: 3600}) },
	}
	clocks := map[string]struct{ before, after time.Duration }{
		"jumps ahead":             {0, meshtest.TenYears},
		"jumps back":              {0, -meshtest.TenYears},
		"was behind and is fixed": {-meshtest.TenYears, 0},
		"was ahead and is fixed":  {meshtest.TenYears, 0},
	}
	for protection, protect := range protections {
		for name, clock := range clocks {
			t.Run(protection+"/"+name, func(t *testing.T) {
				meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
					a.Set(task, `{"keep_target":"1"}`)
					a.SetClock(clock.before)
					b.SetClock(clock.before)
					a.EditEachMinute(1, 1)
					protect(a, b)
					a.SetClock(clock.after)
					b.SetClock(clock.after)
					a.EditEachMinute(2, 3)
					if !hasVersion(b, a, "1") {
						f.T.Fatalf("the protected snapshot was deleted: %s", b.KeptBy("photos@nas-a"))
					}

					meshtest.Pause(time.Hour, a, b)
					a.EditEachMinute(4, 5)
					if hasVersion(b, a, "1") {
						f.T.Errorf("the protection outlasts its hour: %s", b.KeptBy("photos@nas-a"))
					}
				})
			})
		}
	}
}

// hasVersion reports whether a snapshot of the replica has a version of the file that EditEachMinute writes.
func hasVersion(m *meshtest.Member, source *meshtest.Member, version string) bool {
	return slices.ContainsFunc(m.Committed(source, "photos"), func(snap receive.Received) bool {
		files, err := m.Fake.FilesOf(snap.UUID)
		m.Check(err)
		return files["diary"] == version
	})
}

//test:full
func TestWrongClock_LongPauseCountsOnceAMemberAgrees(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"1"}`)
		b.Pin("photos@nas-a", 10*24*3600)
		meshtest.Pause(11*24*time.Hour, a, b)
		a.EditEachMinute(1, 2)
		b.WantVersions(a, "2")
	})
}

//test:full
func TestWrongClock_DisplacesNoHistory(t *testing.T) {
	for _, skew := range []time.Duration{meshtest.TenYears, -meshtest.TenYears, 366 * 24 * time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				a.Set(task, `{"keep_target":"last=1,daily=3"}`)
				for day := 1; day <= 3; day++ {
					meshtest.Pause(24*time.Hour, a, b)
					a.EditEachMinute(day, day)
				}
				for i, now := range []time.Duration{skew, 0} {
					a.SetClock(now)
					b.SetClock(now)
					a.EditEachMinute(4+i, 4+i)
				}
				for _, version := range []string{"1", "2", "5"} {
					if !hasVersion(b, a, version) {
						f.T.Errorf("version %s was deleted: %s", version, b.KeptBy("photos@nas-a"))
					}
				}
			})
		})
	}
}

func TestWrongClock_ReordersNoList(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.SetClock(meshtest.TenYears)
		a.EditEachMinute(1, 1)
		a.SetClock(0)
		a.EditEachMinute(2, 2)
		committed := b.Committed(a, "photos")
		newest := committed[len(committed)-1].Dir
		if pinned := a.Pin("photos", 0); pinned != newest {
			f.T.Errorf("the latest snapshot is %s, want %s", pinned, newest)
		}
	})
}

func TestWrongClock_KeepsTheBacklogInOrder(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"window":"12:00-12:01","keep_target":"2","keep_source":1}`)
		a.SetClock(meshtest.TenYears)
		a.EditEachMinute(1, 2)
		a.SetClock(0)
		a.EditEachMinute(3, 5)
		a.Set(task, `{"window":""}`)
		time.Sleep(time.Minute)
		b.WantVersions(a, "4 5")
	})
}

//test:full
func TestRetention_CountsDaysInTheZoneOfTheSource(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		a.Zone.Store(time.FixedZone("PST", -8*3600))
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		a.AddWith(control.AddTask{
			Share: "photos", To: b.Name, EverySeconds: 60, KeepTarget: "last=1,daily=2",
		})
		start := time.Now().UTC().Truncate(24 * time.Hour)
		for i, hour := range []int{23, 26, 33} { // 15:00, 18:00 and, the next day, 01:00 on the source
			meshtest.Pause(time.Until(start.Add(time.Duration(hour)*time.Hour)), a, b)
			a.EditEachMinute(i+1, i+1)
		}
		b.WantVersions(a, "2 3")
	})
}

func TestWrongClock_MakesNoOldCopyCurrent(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.SetClock(meshtest.TenYears)
		a.EditEachMinute(1, 1)
		a.SwitchService(false)
		a.SetClock(0)
		b.Update(func(tx *state.Tx) error { return tx.DeleteReplica(a.Identity.ID(), b.Fake.UUID(), "photos") })
		a.EditEachMinute(2, 6)
		meshtest.WantProtection("late", a, b)
	})
}

// After a correction of the clock, the last report of a silent member lies in the future.
//
//test:race
func TestWrongClock_OldReportAllowsNoDeletion(t *testing.T) {
	corrections := map[string]func(*meshtest.Member, time.Duration){
		"while running":    (*meshtest.Member).SetSkew,
		"across a restart": (*meshtest.Member).SetClock,
	}
	for name, setClock := range corrections {
		t.Run(name, func(t *testing.T) {
			meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				b.SetClock(meshtest.TenYears)
				meshtest.DisableTask(a, task)
				request := control.DeleteReplica{Replica: "photos@nas-a", DryRun: true}
				_, err := b.DeleteReplica(b.Ctx(), request)
				b.Check(err)
				a.Halt()
				setClock(b, 0)
				if would, err := b.DeleteReplica(b.Ctx(), request); err == nil {
					f.T.Errorf("the replica of a silent source may be deleted: %+v", would)
				}
			})
		})
	}
}

// withDiskAway runs test two days after the only disk was unplugged. It may be away for three.
func withDiskAway(t *testing.T, skew time.Duration, test func(a *meshtest.Member, disk *meshtest.PlainDisk)) {
	t.Helper()
	withLoneAppliance(t, func(a *meshtest.Member) {
		a.SetClock(skew)
		disk := a.NewPlainDisk()
		req := toDisk(disk.Path)
		req.Set.AwaySeconds = new(int64(3 * day / time.Second))
		protectToDisk(a, req)
		a.WantSynced()
		disk.Unplug()
		a.Write("photos", map[string]string{"note": "meanwhile"})
		passDays(a, 1)
		passDays(a, 1)
		meshtest.WantProtection("away away", a)
		test(a, disk)
	})
}

//test:full
func TestWrongClock_ProlongsNoAbsenceOfADisk(t *testing.T) {
	for name, clock := range map[string]struct{ before, after time.Duration }{
		"back by a day":          {0, -day},
		"back by a week":         {0, -7 * day},
		"back by years":          {0, -meshtest.TenYears},
		"ahead by years":         {0, meshtest.TenYears},
		"was ahead and is fixed": {meshtest.TenYears, 0},
	} {
		for how, setClock := range map[string]func(*meshtest.Member, time.Duration){
			"while running": (*meshtest.Member).SetSkew, "across a restart": (*meshtest.Member).SetClock,
		} {
			t.Run(name+"/"+how, func(t *testing.T) {
				withDiskAway(t, clock.before, func(a *meshtest.Member, disk *meshtest.PlainDisk) {
					setClock(a, clock.after)
					passDays(a, 1)
					meshtest.WantProtection("late late", a)
					a.OnlyCause("disk.overdue", 2)

					setClock(a, clock.after-40*time.Hour)
					time.Sleep(time.Minute)
					meshtest.WantProtection("late late", a)

					disk.PlugIn()
					time.Sleep(10 * time.Minute)
					meshtest.WantProtection("safe safe", a)
					disk.Unplug()
					passDays(a, 1)
					meshtest.WantProtection("away away", a)
				})
			})
		}
	}
}

//test:full
func TestWrongClock_LeavesTheDueDateOnceItIsFixed(t *testing.T) {
	for _, skew := range []time.Duration{meshtest.TenYears, -meshtest.TenYears} {
		t.Run(skew.String(), func(t *testing.T) {
			withDiskAway(t, 0, func(a *meshtest.Member, _ *meshtest.PlainDisk) {
				due := a.Overview().Disks[0].DueAt
				a.SetClock(skew)
				time.Sleep(time.Minute)
				a.SetClock(0)
				time.Sleep(time.Minute)
				meshtest.WantProtection("away away", a)
				if got := a.Overview().Disks[0].DueAt; got.Sub(due).Abs() > time.Minute {
					a.T.Errorf("the disk is due at %s, want %s", got, due)
				}
			})
		})
	}
}
