package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// damageReplica makes a verification on m find that a file differs.
func (m *member) damageReplica(file string) {
	m.t.Helper()
	m.volume.corruptReads(overwrite(file))
	defer m.volume.corruptReads(nil)
	if end := m.verify(control.VerifyReplica{Deep: true}); end.Error == nil {
		m.t.Fatal("the verification found no damage")
	}
}

func TestDamage_FailsAQuickVerification(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, _, b *member, _ string) {
		b.damageReplica("one")
		end := b.verify(control.VerifyReplica{})
		if end.Error == nil || end.Error.Code != control.CodeReplicaDamaged || !slices.Contains(end.Error.Facts, "one") {
			f.t.Errorf("the verification ended with %+v", end.Error)
		}
	})
}

func TestDamage_OutlivesTheDatabaseAndTheMarkedSnapshot(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_target":"1"}`)
		a.editEachMinute(1, 1)
		b.damageReplica("one")
		forgetDamage := func() {
			b.update(func(tx *state.Tx) error { return tx.DeleteReplica(a.identity.ID(), b.fake.UUID(), "photos") })
		}
		forgetDamage()
		wantProtection("no_copy", a, b)
		a.editEachMinute(2, 3)
		b.wantVersions(a, "3")
		forgetDamage()
		b.restart()
		time.Sleep(20 * time.Second)
		wantProtection("no_copy", a, b)

		if end := b.verify(control.VerifyReplica{Deep: true}); end.Error != nil {
			b.t.Fatal(end.Error)
		}
		a.editEachMinute(4, 4)
		wantProtection("safe", a, b)
	})
}

func TestDamage_RetentionKeepsTheLastIntactSnapshot(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_target":"2"}`)
		a.editEachMinute(1, 2)
		replica, _, err := b.fake.Find(b.ctx(), a.id(), "photos")
		b.check(err)
		b.halt()
		b.check(b.fake.WriteNote(replica, replica.Snapshots[1], "damage", []byte(`{"confirmed":true,"files":["diary"]}`)))
		b.start()
		time.Sleep(20 * time.Second)
		a.editEachMinute(3, 6)
		b.wantVersions(a, "1 5 6")
	})
}

func TestDamage_IsNotRelayed(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		small(a)
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		b.damageReplica("one")
		b.add("photos@nas-a", c, 60)
		time.Sleep(time.Minute)
		if got := c.committed(b, "photos@nas-a"); len(got) > 0 {
			f.t.Errorf("nas-c has %d snapshots of a damaged replica", len(got))
		}
		wantProtection("no_copy", a)
	})
}

func TestVerify_ScheduleGivesWayToRunsOnlyForAWhile(t *testing.T) {
	skipIfRace(t)
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		a.set(task, `{"verify_every_seconds":3600}`)
		a.newShare("video", map[string]string{"film": blob(1, 1<<20)})
		a.addWith(control.AddTask{Share: "video", To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 60}})
		b.volume.slowCommits(2 * time.Hour) // the target is never idle
		time.Sleep(70 * time.Minute)
		replicas, err := b.Replicas(b.ctx(), control.Where{})
		b.check(err)
		if len(b.runs.All()) == 0 || replicas[0].VerifiedAt.IsZero() {
			f.t.Errorf("%d runs are active, and %s was verified at %v", len(b.runs.All()), replicas[0].Name, replicas[0].VerifiedAt)
		}
		pause(time.Hour, a)
	})
}

func TestDamage_HidesFileNamesFromReadOnlyClients(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		a.write("photos", map[string]string{"secret-name": "1"})
		a.trigger(task, false)
		b.damageReplica("secret-name")
		for role, wantName := range map[control.Access]bool{control.Read: false, control.Change: true} {
			answer := b.request(role, "POST", "/v1/replicas/photos@nas-a/verify", "{}").Body.String()
			if !strings.Contains(answer, control.CodeReplicaDamaged) || strings.Contains(answer, "secret-name") != wantName {
				f.t.Errorf("role %v gets %s", role, answer)
			}
		}
	})
}
