package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

// conditionsOf returns the warnings of m with the given code.
func (m *member) conditionsOf(code string) []control.Condition {
	time.Sleep(time.Second) // reports are reused for this long
	return slices.DeleteFunc(m.overview().Warnings, func(c control.Condition) bool { return c.Code != code })
}

func TestAlarm_NeverExpires(t *testing.T) {
	skipIfRace(t)
	withGuardedShare(t, func(a, b *member, _ string) {
		a.rewrite(0, 100, "encrypted")
		for range 20 {
			pause(47*time.Hour, a, b)
		}
		a.rewrite(0, 1, "ransom note")
		b.wantGuarded(a, 100)
		wantProtection("mass_change", a, b)
	})
}

func TestAlarm_EachIsShown(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		a.rewrite(0, 50, "on purpose")
		a.rewrite(100, 105, "new work")
		a.rewrite(0, 105, "encrypted")
		for _, m := range []*member{a, b} {
			alarms := m.conditionsOf("guard.mass_change")
			if len(alarms) != 2 || alarms[0].Subject == alarms[1].Subject || alarms[0].Hints[2] == alarms[1].Hints[2] {
				m.t.Errorf("%s shows the alarms %+v", m.name, alarms)
			}
		}
	})
}

// withOutage stops the target of a guarded share, adds new work, and then encrypts everything.
func withOutage(t *testing.T, keepTarget string, test func(a, b *member)) {
	t.Helper()
	withGuardedShare(t, func(a, b *member, task string) {
		a.set(task, `{"keep_target":"`+keepTarget+`"}`)
		b.halt()
		time.Sleep(2 * time.Minute)
		a.write("docs", map[string]string{"thesis": "new work"})
		time.Sleep(time.Minute)
		a.write("docs", map[string]string{"thesis": "encrypted"})
		a.rewrite(0, 100, "encrypted")
		test(a, b)
	})
}

// hasSourceSnapshotWith reports whether a source snapshot on m has a file with the given content.
func (m *member) hasSourceSnapshotWith(file, content string) bool {
	all, err := m.fake.Snapshots(m.ctx())
	m.check(err)
	return slices.ContainsFunc(all, func(snap btrfs.Snapshot) bool {
		files, err := m.fake.FilesOf(snap.UUID)
		m.check(err)
		return files[file] == content
	})
}

func TestAlarm_KeepsUnsentSnapshotBeforeAMassChange(t *testing.T) {
	for name, c := range map[string]struct {
		keepTarget string
		lowSpace   bool
	}{"short retention": {"1", false}, "low space": {"24", true}} {
		t.Run(name, func(t *testing.T) {
			withOutage(t, c.keepTarget, func(a, _ *member) {
				if c.lowSpace {
					space, err := a.fake.Space()
					a.check(err)
					a.fake.Resize((space.Total - space.Free) * 101 / 100)
				}
				time.Sleep(10 * time.Minute)
				if !a.hasSourceSnapshotWith("thesis", "new work") {
					a.t.Error("the only snapshot with the new work was deleted")
				}
				a.wantCondition("guard.mass_change", true)
			})
		})
	}
}
