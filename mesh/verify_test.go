package mesh

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/stream/wire"
)

// verify verifies the replica of "photos" on m and returns the final state of the operation.
func (m *member) verify(req control.VerifyReplica) (end control.Operation) {
	m.t.Helper()
	req.Replica = cmp.Or(req.Replica, "photos@nas-a")
	if err := m.VerifyReplica(m.ctx(), req, func(o control.Operation) error { end = o; return nil }); err != nil {
		m.t.Fatal(err)
	}
	if end.EndedAt.IsZero() {
		m.t.Errorf("the operation has no end time: %+v", end)
	}
	return end
}

// corruptReads sets a function that modifies each snapshot before it is read.
func (v *volume) corruptReads(how func(dir string) error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.corrupt = how
}

func overwrite(path string) func(string) error {
	return func(dir string) error { return os.WriteFile(filepath.Join(dir, path), []byte("?"), 0o600) }
}

func TestVerify_ComparesReplicaWithSource(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		a.write("photos", map[string]string{"dir/deep/three": "3", "-four": "4"})
		time.Sleep(90 * time.Second)
		if o := b.verify(control.VerifyReplica{}); o.Error != nil || o.Verified.Snapshots != 1 ||
			o.Verified.Compared != "" {
			t.Errorf("quick verification: %+v %v", o, o.Error)
		}
		if o := b.verify(control.VerifyReplica{Deep: true}); o.Error != nil || o.Verified.Compared == "" ||
			o.Verified.ReadBytes != 4 {
			t.Errorf("compared: %+v %v", o, o.Error)
		}
		if o := b.verify(control.VerifyReplica{Deep: true, Restored: true}); o.Error != nil || o.Verified.Compared == "" {
			t.Errorf("restored and compared: %+v %v", o, o.Error)
		}
		if at := b.overview().Verdict.RestoreTestedAt; time.Since(at) > time.Minute {
			t.Errorf("the restore was last tried at %s", at)
		}
		b.volume.corruptReads(overwrite("dir/deep/three"))
		o := b.verify(control.VerifyReplica{Deep: true})
		if o.Error == nil || o.Error.Code != control.CodeReplicaDamaged ||
			!slices.Equal(o.Error.Facts, []string{"dir/deep/three: content"}) {
			t.Fatalf("compared with another file: %+v %v", o, o.Error)
		}
		if all, err := b.Replicas(b.ctx(), control.Where{}); err != nil || all[0].State != control.StateFailed ||
			all[0].VerifiedAt.IsZero() || !strings.Contains(all[0].Reason, "verify") {
			t.Errorf("the replica is %+v (%v)", all, err)
		}
		b.volume.corruptReads(func(dir string) error { return os.RemoveAll(filepath.Join(dir, "dir")) })
		if o := b.verify(control.VerifyReplica{Deep: true}); o.Error == nil ||
			!slices.Equal(o.Error.Facts, []string{"dir: missing on the target"}) {
			t.Errorf("compared without a directory: %v", o.Error)
		}
		if got := b.eventTypes(control.EventsRequest{Types: "replica"}); !slices.Equal(got, []string{
			"replica.verified", "replica.verified", "replica.damaged", "replica.damaged",
		}) {
			t.Errorf("events = %q", got)
		}
		for _, snap := range a.snapshots() {
			if !slices.Equal(snap.Tasks, []string{task}) {
				t.Errorf("%s is held by %q", snap.Name, snap.Tasks)
			}
		}
	})
}

func TestVerify_ModifiedOlderSnapshotIsNotFailure(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.fake.Tamper(b.committed(a, "photos")[0].Snapshot)
		if o := b.verify(control.VerifyReplica{Deep: true}); o.Error == nil ||
			o.Error.Code != control.CodeReplicaDamaged || !strings.Contains(o.Error.Hints[0], "--full") {
			t.Errorf("newest snapshot modified: got %+v %v", o, o.Error)
		}
		a.write("photos", map[string]string{"two": "changed"})
		a.trigger(task, true)
		o := b.verify(control.VerifyReplica{Deep: true})
		if o.Error != nil || o.Verified.Compared == "" || o.Verified.Snapshots != 1 || len(o.Verified.Spoilt) != 1 {
			t.Errorf("compared after a full run: %+v %v", o, o.Error)
		}
		if all, err := b.Replicas(b.ctx(), control.Where{}); err != nil || all[0].State != control.StateOK {
			t.Errorf("the replica is %+v (%v)", all, err)
		}
	})
}

func TestVerify_RunsOnSchedule(t *testing.T) {
	skipIfRace(t)
	withPair(t, 600, func(f *cluster, a, b *member, task string) {
		a.edit(control.EditTask{Task: task, Set: json.RawMessage(`{"verify_every_seconds": 3600}`)})
		time.Sleep(195 * time.Minute)
		if got := b.eventTypes(control.EventsRequest{Types: "replica"}); len(got) != 4 {
			f.t.Errorf("events in three hours = %q, want 4", got)
		}
	})
}

func TestVerify_ResumesAfterOutage(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, _ string) {
		time.Sleep(5 * time.Second)
		a.volume.corruptReads(func(string) error { time.Sleep(time.Minute); return nil }) // slow down the source
		time.AfterFunc(20*time.Second, func() { f.cut(a, b) })
		time.AfterFunc(50*time.Second, func() { f.dropPackets(nil); a.volume.corruptReads(nil) })
		began := time.Now()
		if o := b.verify(control.VerifyReplica{Deep: true}); o.Error != nil {
			f.t.Errorf("verification failed: %v", o.Error)
		}
		if took := time.Since(began); took < 50*time.Second || took > 3*time.Minute {
			f.t.Errorf("verification took %v", took)
		}
	})
}

func TestDigests_ServedOnlyToTarget(t *testing.T) {
	withTwoTargets(t, func(f *cluster, a, b, c *member) {
		a.newShare("photos", map[string]string{"one": "1"})
		a.add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		q := wire.DigestQuery{Share: "photos", Snapshot: a.snapshots()[0].UUID}
		hear := func(wire.Digests) error { return nil }
		if err := b.net.Digests(b.ctx(), a.identity.ID(), q, hear); err != nil {
			f.t.Errorf("query by the target: %v", err)
		}
		if err := c.net.Digests(c.ctx(), a.identity.ID(), q, hear); !errors.Is(err, &wire.Refusal{Code: wire.NoParent}) {
			f.t.Errorf("query by another member: %v, want a refusal", err)
		}
	})
}

func TestVerify_Cancel(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, _ string) {
		time.Sleep(5 * time.Second)
		a.volume.corruptReads(func(string) error { time.Sleep(time.Minute); return nil }) // slow down the source
		time.AfterFunc(10*time.Second, func() {
			if all := b.Operations(); len(all) != 1 {
				f.t.Errorf("operations: %+v", all)
			}
			b.verify(control.VerifyReplica{Cancel: true})
		})
		if o := b.verify(control.VerifyReplica{Deep: true}); o.Error == nil ||
			o.Error.Code != control.CodeRunCancelled || o.EndedAt.Sub(o.StartedAt) > 11*time.Second {
			f.t.Errorf("verification = %+v, %v; want prompt cancellation", o, o.Error)
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestVerify_LocalTarget(t *testing.T) {
	withSecondPool(t, func(f *cluster, a *member) {
		a.addWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 3600},
		})
		time.Sleep(10 * time.Second)
		a.usb.scratch = a.volume.scratch
		if o := a.verify(control.VerifyReplica{Deep: true}); o.Error != nil {
			f.t.Error(o.Error)
		}
		a.usb.corruptReads(overwrite("one"))
		if o := a.verify(control.VerifyReplica{Deep: true}); o.Error == nil ||
			!slices.Equal(o.Error.Facts, []string{"one: content"}) {
			f.t.Errorf("error = %v, want a content difference", o.Error)
		}
	})
}

func TestVerify_RelayedReplica(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		a.newShare("photos", map[string]string{"one": "1"})
		a.add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		b.add("photos@nas-a", c, 3600)
		time.Sleep(5 * time.Second)
		if o := c.verify(control.VerifyReplica{Deep: true}); o.Error != nil {
			f.t.Error(o.Error)
		}
	})
}

// Random digests must end in a refusal or a bounded list of differences.
func TestVerify_BoundsHostileDigests(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, _ string) {
		time.Sleep(5 * time.Second)
		a.replaceWithHostilePeer()
		if o := b.verify(control.VerifyReplica{Deep: true}); o.Error == nil || len(o.Error.Facts) > 110 {
			f.t.Errorf("error = %v, want a bounded list of differences", o.Error)
		}
		a.halt()
		a.start()
	})
}
