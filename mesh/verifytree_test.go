package mesh

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// rotPart makes one subvolume of the tree, such as "/raw", read back wrongly on m.
func (m *member) rotPart(part string) {
	m.volume.corruptReads(func(dir string) error {
		version, err := os.ReadFile(filepath.Join(dir, "version"))
		if err != nil || string(version) != part+"1" {
			return err
		}
		return overwrite("version")(dir)
	})
}

func (m *member) repair(req control.RepairReplica) (end control.Operation) {
	m.t.Helper()
	m.check(m.RepairReplica(m.ctx(), req, func(o control.Operation) error { end = o; return nil }))
	return end
}

func (m *member) wantEnd(end control.Operation, code string, names ...string) {
	m.t.Helper()
	if end.Error == nil || end.Error.Code != code {
		m.t.Fatalf("the operation ended with %+v, want %s", end.Error, code)
	}
	for _, name := range names {
		if text := fmt.Sprint(end.Error.Msg, end.Error.Facts); !strings.Contains(text, name) {
			m.t.Errorf("the error does not name %s: %s", name, text)
		}
	}
}

func (m *member) verifications() int {
	return len(slices.DeleteFunc(m.eventTypes(control.EventsRequest{Types: "replica"}), func(kind string) bool {
		return kind != "replica.verified"
	}))
}

func TestVerifyTree_NamesDamagedPart(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		t.Run(name, func(t *testing.T) {
			withTree(t, byPolicy, func(_ *cluster, _, b, _ *member) {
				const part = "photos/raw/2026@nas-a"
				b.rotPart("/raw/2026")
				b.wantEnd(b.verify(control.VerifyReplica{Deep: true}), control.CodeReplicaDamaged, part)
				b.wantEnd(b.verify(control.VerifyReplica{}), control.CodeReplicaDamaged, part)
				b.wantEnd(b.verify(control.VerifyReplica{Deep: true, Restored: true}), control.CodeReplicaDamaged, part)
				b.wantEnd(b.repair(control.RepairReplica{Replica: "photos@nas-a"}), control.CodeReplicaDamaged, part)
			})
		})
	}
}

func TestVerifyTree_ContinuesAfterDamage(t *testing.T) {
	withTree(t, true, func(_ *cluster, _, b, _ *member) {
		b.volume.corruptReads(overwrite("version"))
		end := b.verify(control.VerifyReplica{Deep: true})
		b.wantEnd(end, control.CodeReplicaDamaged, "photos@nas-a", "photos/raw@nas-a", "photos/raw/2026@nas-a")
	})
}

func TestVerifyTree_NamesMissingPart(t *testing.T) {
	withTree(t, true, func(_ *cluster, a, b, _ *member) {
		a.switchService(false)
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: "photos-raw-2026-nas-b"})
		a.check(err)
		time.Sleep(time.Minute)
		_, err = b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos/raw/2026@nas-a"})
		b.check(err)
		_, err = b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a", As: "copy"})
		wantCode(b.t, err, control.CodePartMissing)
		b.wantEnd(b.verify(control.VerifyReplica{Deep: true, Restored: true}), control.CodePartMissing, "raw/2026")
		if end := b.verify(control.VerifyReplica{}); end.Error != nil || len(end.Verified.Nested) != 1 {
			b.t.Errorf("the replicas that exist were verified with %+v, %+v", end.Verified, end.Error)
		}
		for want, scope := range []control.VerifyScope{{NoNested: true}, {AllowMissing: true}} {
			end := b.verify(control.VerifyReplica{Deep: true, Restored: true, VerifyScope: scope})
			if end.Error != nil || len(end.Verified.Nested) != want {
				b.t.Errorf("with %+v, it ended with %+v, %+v", scope, end.Verified, end.Error)
			}
		}
	})
}

func TestVerifyTree_ReadsEachPartOnce(t *testing.T) {
	withTree(t, true, func(f *cluster, _, b, _ *member) {
		end := b.verify(control.VerifyReplica{Deep: true, Restored: true})
		if want := int64(len("1" + "/raw1" + "/raw/20261")); end.Error != nil || end.Verified.ReadBytes != want {
			f.t.Fatalf("the test ended with %+v, %+v; want %d bytes read", end.Verified, end.Error, want)
		}
		if end.Subject != "photos@nas-a" || b.verifications() != 3 {
			f.t.Errorf("%s took %d verifications, want 3", end.Subject, b.verifications())
		}
	})
}

func TestVerifyTree_ScheduleReadsEachPartOnce(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		change := control.SetPolicy{}
		change.Set.VerifyEverySeconds = new(int64(3600))
		a.editPolicy(change)
		a.writeTree("2")
		time.Sleep(40 * time.Minute)
		if got := b.verifications(); got != 3 {
			f.t.Errorf("%d verifications, want 3", got)
		}
	})
}

func TestVerifyTree_CancelStopsTheCurrentPart(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		a.volume.corruptReads(func(string) error { time.Sleep(10 * time.Second); return nil })
		b.check(b.VerifyReplica(b.ctx(), control.VerifyReplica{Replica: "photos@nas-a", Deep: true}, nil))
		time.Sleep(15 * time.Second)
		b.wantEnd(b.verify(control.VerifyReplica{Cancel: true}), control.CodeRunCancelled)
		if running := b.Operations(); len(running) > 0 {
			f.t.Errorf("still running: %+v", running)
		}
		time.Sleep(time.Minute)
		if got := b.verifications(); got != 1 {
			f.t.Errorf("%d verifications, want only that of the outer subvolume", got)
		}
	})
}
