package monitor

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// rotPart makes one subvolume of the tree, such as "/raw", read back wrongly on m.
func rotPart(m *meshtest.Member, part string) {
	m.Volume.CorruptReads(func(dir string) error {
		version, err := os.ReadFile(filepath.Join(dir, "version"))
		if err != nil || string(version) != part+"1" {
			return err
		}
		return meshtest.Overwrite("version")(dir)
	})
}

func repair(m *meshtest.Member, req control.RepairReplica) (end control.Operation) {
	m.T.Helper()
	m.Check(m.RepairReplica(m.Ctx(), req, func(o control.Operation) error { end = o; return nil }))
	return end
}

func verifications(m *meshtest.Member) int {
	return len(slices.DeleteFunc(eventTypes(m, control.EventsRequest{Types: "replica"}), func(kind string) bool {
		return kind != "replica.verified"
	}))
}

//test:full
func TestVerifyTree_NamesDamagedPart(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTree(t, byPolicy, func(_ *meshtest.Cluster, _, b, _ *meshtest.Member) {
				const part = "photos/raw/2026@nas-a"
				rotPart(b, "/raw/2026")
				b.WantEnd(b.VerifyOne(control.Verify{}), problem.CodeReplicaDamaged, part)
				b.WantEnd(b.VerifyOne(control.Verify{Deep: new(false)}), problem.CodeReplicaDamaged, part)
				b.WantEnd(b.RehearseRestore("photos@nas-a"), problem.CodeReplicaDamaged, part)
				b.WantEnd(repair(b, control.RepairReplica{Replica: "photos@nas-a"}), problem.CodeReplicaDamaged, part)
			})
		})
	}
}

func TestVerifyTree_ContinuesAfterDamage(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, _, b, _ *meshtest.Member) {
		b.Volume.CorruptReads(meshtest.Overwrite("version"))
		end := b.VerifyOne(control.Verify{})
		b.WantEnd(end, problem.CodeReplicaDamaged, "photos@nas-a", "photos/raw@nas-a", "photos/raw/2026@nas-a")
	})
}

func TestVerifyTree_NamesMissingPart(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.SwitchService(false)
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: "photos-raw-2026-nas-b"})
		a.Check(err)
		time.Sleep(time.Minute)
		_, err = b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos/raw/2026@nas-a"})
		b.Check(err)
		_, err = b.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "copy"})
		meshtest.WantCode(b.T, err, problem.CodePartMissing)
		b.WantEnd(b.RehearseRestore("photos@nas-a"), problem.CodePartMissing, "raw/2026")
		if end := b.VerifyOne(control.Verify{Deep: new(false)}); end.Error != nil || len(end.Verified.Nested) != 1 {
			b.T.Errorf("the replicas that exist were verified with %+v, %+v", end.Verified, end.Error)
		}
		end, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a", Test: true, AllowMissing: true})
		if err != nil || len(end.Verified.Nested) != 1 {
			b.T.Errorf("with --allow-missing, the test ended with %+v, %v", end.Verified, err)
		}
	})
}

func TestVerifyTree_ReadsEachPartOnce(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, _, b, _ *meshtest.Member) {
		end := b.RehearseRestore("photos@nas-a")
		if want := int64(len("1" + "/raw1" + "/raw/20261")); end.Error != nil || end.Verified.ReadBytes != want {
			f.T.Fatalf("the test ended with %+v, %+v; want %d bytes read", end.Verified, end.Error, want)
		}
		if end.Subject != "photos@nas-a" || verifications(b) != 3 {
			f.T.Errorf("%s took %d verifications, want 3", end.Subject, verifications(b))
		}
	})
}

//test:full
func TestVerifyTree_ScheduleReadsEachPartOnce(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		change := control.SetPolicy{}
		change.Set.VerifyEverySeconds = new(int64(3600))
		a.MustEditPolicy(change)
		a.WriteTree("2")
		time.Sleep(40 * time.Minute)
		if got := verifications(b); got != 3 {
			f.T.Errorf("%d verifications, want 3", got)
		}
	})
}

func TestVerifyTree_CancelStopsTheCurrentPart(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.Volume.CorruptReads(func(string) error { time.Sleep(10 * time.Second); return nil })
		ended := make(chan control.Operation)
		go func() { ended <- b.VerifyOne(control.Verify{}) }()
		time.Sleep(15 * time.Second)
		b.VerifyOne(control.Verify{Cancel: true})
		b.WantEnd(<-ended, problem.CodeRunCancelled)
		if running := b.Operations(); len(running) > 0 {
			f.T.Errorf("still running: %+v", running)
		}
		time.Sleep(time.Minute)
		if got := verifications(b); got != 1 {
			f.T.Errorf("%d verifications, want only that of the outer subvolume", got)
		}
	})
}
