package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/state"
	"btrmesh/state/task"
)

// setClock restarts m with a clock that is wrong by skew, as after a flat battery or a bad time server.
func (m *member) setClock(skew time.Duration) {
	m.halt()
	m.skew = skew
	m.start()
	time.Sleep(20 * time.Second)
}

func TestWrongClock_EndsNoProtection(t *testing.T) {
	protections := map[string]func(a, b *member){
		"pin":         func(_, b *member) { b.pin("photos@nas-a", 3600) },
		"minimum age": func(_, b *member) { allow(b.t, b, control.AllowPool{MinKeepSeconds: 3600}) },
	}
	clocks := map[string]struct{ before, after time.Duration }{
		"jumps ahead":             {0, tenYears},
		"jumps back":              {0, -tenYears},
		"was behind and is fixed": {-tenYears, 0},
		"was ahead and is fixed":  {tenYears, 0},
	}
	for protection, protect := range protections {
		for name, clock := range clocks {
			t.Run(protection+"/"+name, func(t *testing.T) {
				pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
					a.set(task, `{"keep_target":"1"}`)
					a.setClock(clock.before)
					b.setClock(clock.before)
					a.editEachMinute(1, 1)
					protect(a, b)
					a.setClock(clock.after)
					b.setClock(clock.after)
					a.editEachMinute(2, 3)
					if !b.hasVersion(a, "1") {
						f.t.Fatalf("the protected snapshot was deleted: %s", b.keptBy("photos@nas-a"))
					}

					pause(time.Hour, a, b)
					a.editEachMinute(4, 5)
					if b.hasVersion(a, "1") {
						f.t.Errorf("the protection outlasts its hour: %s", b.keptBy("photos@nas-a"))
					}
				})
			})
		}
	}
}

// pause lets time pass while the members are switched off, which costs the test nothing.
func pause(d time.Duration, members ...*member) {
	for _, m := range members {
		m.halt()
	}
	time.Sleep(d)
	for _, m := range members {
		m.start()
	}
	time.Sleep(20 * time.Second)
}

// hasVersion reports whether a snapshot of the replica has a version of the file that editEachMinute writes.
func (m *member) hasVersion(source *member, version string) bool {
	return slices.ContainsFunc(m.committed(source, "photos"), func(snap receive.Received) bool {
		files, err := m.fake.FilesOf(snap.UUID)
		m.check(err)
		return files["diary"] == version
	})
}

func TestWrongClock_LongPauseCountsOnceAMemberAgrees(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_target":"1"}`)
		b.pin("photos@nas-a", 10*24*3600)
		pause(11*24*time.Hour, a, b)
		a.editEachMinute(1, 2)
		b.wantVersions(a, "2")
	})
}

func TestWrongClock_DisplacesNoHistory(t *testing.T) {
	for _, skew := range []time.Duration{tenYears, -tenYears, 366 * 24 * time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
				a.set(task, `{"keep_target":"last=1,daily=3"}`)
				for day := 1; day <= 3; day++ {
					pause(24*time.Hour, a, b)
					a.editEachMinute(day, day)
				}
				for i, now := range []time.Duration{skew, 0} {
					a.setClock(now)
					b.setClock(now)
					a.editEachMinute(4+i, 4+i)
				}
				for _, version := range []string{"1", "2", "5"} {
					if !b.hasVersion(a, version) {
						f.t.Errorf("version %s was deleted: %s", version, b.keptBy("photos@nas-a"))
					}
				}
			})
		})
	}
}

func TestWrongClock_ReordersNoList(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, _ string) {
		a.setClock(tenYears)
		a.editEachMinute(1, 1)
		a.setClock(0)
		a.editEachMinute(2, 2)
		committed := b.committed(a, "photos")
		newest := committed[len(committed)-1].Dir
		if pinned := a.pin("photos", 0); pinned != newest {
			f.t.Errorf("the latest snapshot is %s, want %s", pinned, newest)
		}
	})
}

func TestWrongClock_KeepsTheBacklogInOrder(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"window":"12:00-12:01","keep_target":"2","keep_source":1}`)
		a.setClock(tenYears)
		a.editEachMinute(1, 2)
		a.setClock(0)
		a.editEachMinute(3, 5)
		a.set(task, `{"window":""}`)
		time.Sleep(time.Minute)
		b.wantVersions(a, "4 5")
	})
}

func TestRetention_CountsDaysInTheZoneOfTheSource(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		a.zone.Store(time.FixedZone("PST", -8*3600))
		pairNodes(a, b)
		small(a)
		a.addWith(control.AddTask{
			Share: "photos", To: b.name, TaskSettings: task.Settings{EverySeconds: 60, KeepTarget: "last=1,daily=2"},
		})
		start := time.Now().UTC().Truncate(24 * time.Hour)
		for i, hour := range []int{23, 26, 33} { // 15:00, 18:00 and, the next day, 01:00 on the source
			pause(time.Until(start.Add(time.Duration(hour)*time.Hour)), a, b)
			a.editEachMinute(i+1, i+1)
		}
		b.wantVersions(a, "2 3")
	})
}

func TestWrongClock_MakesNoOldCopyCurrent(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, _ string) {
		a.setClock(tenYears)
		a.editEachMinute(1, 1)
		a.switchService(false)
		a.setClock(0)
		b.update(func(tx *state.Tx) error { return tx.DeleteReplica(a.identity.ID(), b.fake.UUID(), "photos") })
		a.editEachMinute(2, 6)
		wantProtection("late", a, b)
	})
}
