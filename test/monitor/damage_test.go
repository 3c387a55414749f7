package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

func TestDamage_FailsAQuickVerification(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, _, b *meshtest.Member, _ string) {
		b.DamageReplica("one")
		end := b.VerifyOne(control.Verify{Deep: new(false)})
		if end.Error == nil || end.Error.Code != problem.CodeReplicaDamaged || !slices.Contains(phrase.Strings(end.Error.Facts), "one") {
			f.T.Errorf("the verification ended with %+v", end.Error)
		}
	})
}

func TestDamage_OutlivesTheDatabaseAndTheMarkedSnapshot(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"1"}`)
		a.EditEachMinute(1, 1)
		b.DamageReplica("one")
		forgetDamage := func() {
			b.Update(func(tx *state.Tx) error { return tx.DeleteReplica(a.Identity.ID(), b.Fake.UUID(), "photos") })
		}
		forgetDamage()
		meshtest.WantProtection("no_copy", a, b)
		a.EditEachMinute(2, 3)
		b.WantVersions(a, "3")
		forgetDamage()
		b.Restart()
		time.Sleep(20 * time.Second)
		meshtest.WantProtection("no_copy", a, b)

		if end := b.VerifyOne(control.Verify{}); end.Error != nil {
			b.T.Fatal(end.Error)
		}
		a.EditEachMinute(4, 4)
		meshtest.WantProtection("safe", a, b)
	})
}

func TestDamage_RetentionKeepsTheLastIntactSnapshot(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"2"}`)
		a.EditEachMinute(1, 2)
		replica, _, err := b.Fake.Find(b.Ctx(), a.ID(), "photos")
		b.Check(err)
		b.Halt()
		b.Check(b.Fake.WriteNote(replica, replica.Snapshots[1], "damage", []byte(`{"confirmed":true,"files":["diary"]}`)))
		b.Start()
		time.Sleep(20 * time.Second)
		a.EditEachMinute(3, 6)
		b.WantVersions(a, "1 5 6")
	})
}

func TestDamage_IsNotRelayed(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		meshtest.SmallShare(a)
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		b.DamageReplica("one")
		b.Add("photos@nas-a", c, 60)
		time.Sleep(time.Minute)
		if got := c.Committed(b, "photos@nas-a"); len(got) > 0 {
			f.T.Errorf("nas-c has %d snapshots of a damaged replica", len(got))
		}
		meshtest.WantProtection("no_copy", a)
	})
}

//test:full
func TestVerify_ScheduleGivesWayToRunsOnlyForAWhile(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"verify_every_seconds":3600}`)
		a.NewShare("video", map[string]string{"film": meshtest.Blob(1, 1<<20)})
		a.AddWith(control.AddTask{Share: "video", To: b.Name, EverySeconds: 60})
		b.Volume.SlowCommits(2 * time.Hour) // the target is never idle
		time.Sleep(70 * time.Minute)
		replicas, err := b.Replicas(b.Ctx(), control.Where{})
		b.Check(err)
		if len(b.Engine.Runs.All()) == 0 || replicas[0].VerifiedAt.IsZero() {
			f.T.Errorf("%d runs are active, and %s was verified at %v", len(b.Engine.Runs.All()), replicas[0].Name, replicas[0].VerifiedAt)
		}
		meshtest.Pause(time.Hour, a)
	})
}

//test:race
func TestDamage_HidesFileNamesFromReadOnlyClients(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Write("photos", map[string]string{"secret-name": "1"})
		a.Trigger(task, false)
		b.DamageReplica("secret-name")
		for role, wantName := range map[control.Access]bool{control.Read: false, control.Change: true} {
			answer := b.Request(role, "POST", "/v1/verify", `{"deep":false}`).Body.String()
			if !strings.Contains(answer, problem.CodeReplicaDamaged) || strings.Contains(answer, "secret-name") != wantName {
				f.T.Errorf("role %v gets %s", role, answer)
			}
		}
	})
}

//test:race
func TestRepair_RunsWaitWithoutFailing(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		replicas, err := b.Daemon.Services.Inventory.List(b.Ctx())
		b.Check(err)
		b.Check(b.Daemon.Services.Verify.Gate.Exclude(b.Ctx(), replicas.Items[0].ID, func() error {
			a.EditEachMinute(1, 1)
			b.WantVersions(a, "-")
			return nil
		}))
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
		if runs := a.RunLog(task); len(runs) != 2 {
			f.T.Errorf("runs = %q, want two", runs)
		}
	})
}
