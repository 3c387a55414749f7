package monitor

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

//test:race
func TestVerify_ComparesReplicaWithSource(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Write("photos", map[string]string{"dir/deep/three": "3", "-four": "4"})
		time.Sleep(90 * time.Second)
		if o := b.VerifyOne(control.Verify{Deep: new(false)}); o.Error != nil || o.Verified.Snapshots != 1 ||
			o.Verified.Compared != "" {
			t.Errorf("quick verification: %+v %v", o, o.Error)
		}
		if o := b.VerifyOne(control.Verify{}); o.Error != nil || o.Verified.Compared == "" ||
			o.Verified.ReadBytes != 4 {
			t.Errorf("compared: %+v %v", o, o.Error)
		}
		if o := b.RehearseRestore("photos@nas-a"); o.Error != nil || o.Verified.Compared == "" {
			t.Errorf("restored and compared: %+v %v", o, o.Error)
		}
		if at := b.Overview().Verdict.RestoreTestedAt; time.Since(at) > time.Minute {
			t.Errorf("the restore was last tried at %s", at)
		}
		b.Volume.CorruptReads(meshtest.Overwrite("dir/deep/three"))
		o := b.VerifyOne(control.Verify{})
		if o.Error == nil || o.Error.Code != problem.CodeReplicaDamaged ||
			!slices.Equal(phrase.Strings(o.Error.Facts), []string{"dir/deep/three: content"}) {
			t.Fatalf("compared with another file: %+v %v", o, o.Error)
		}
		if all, err := b.Replicas(b.Ctx(), control.Where{}); err != nil || all[0].State != control.StateFailed ||
			all[0].VerifiedAt.IsZero() || all[0].Health.State != copystate.Damaged {
			t.Errorf("the replica is %+v (%v)", all, err)
		}
		b.Volume.CorruptReads(func(dir string) error { return os.RemoveAll(filepath.Join(dir, "dir")) })
		if o := b.VerifyOne(control.Verify{}); o.Error == nil ||
			!slices.Equal(phrase.Strings(o.Error.Facts), []string{"dir: missing on the target"}) {
			t.Errorf("compared without a directory: %v", o.Error)
		}
		if got := eventTypes(b, control.EventsRequest{Types: "replica"}); !slices.Equal(got, []string{
			"replica.verified", "replica.verified", "replica.damaged", "replica.damaged",
		}) {
			t.Errorf("events = %q", got)
		}
		for _, snap := range a.SnapshotsOf() {
			if !slices.Equal(snap.Tasks, []string{task}) {
				t.Errorf("%s is held by %q", snap.Name, snap.Tasks)
			}
		}
	})
}

//test:race
func TestVerify_ModifiedOlderSnapshotIsNotFailure(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Fake.Tamper(b.Committed(a, "photos")[0].Snapshot)
		if o := b.VerifyOne(control.Verify{}); o.Error == nil ||
			o.Error.Code != problem.CodeReplicaDamaged || !strings.Contains(o.Error.Hints[0].String(), "--full") {
			t.Errorf("newest snapshot modified: got %+v %v", o, o.Error)
		}
		a.Write("photos", map[string]string{"two": "changed"})
		a.Trigger(task, true)
		o := b.VerifyOne(control.Verify{})
		if o.Error != nil || o.Verified.Compared == "" || o.Verified.Snapshots != 1 || len(o.Verified.Altered) != 1 {
			t.Errorf("compared after a full run: %+v %v", o, o.Error)
		}
		if all, err := b.Replicas(b.Ctx(), control.Where{}); err != nil || all[0].State != control.StateOK {
			t.Errorf("the replica is %+v (%v)", all, err)
		}
	})
}

func TestVerify_HintResumesAStoppedTaskFirst(t *testing.T) {
	for resume, stop := range map[string]func(a *meshtest.Member, task string){
		"handover tank:photos --undo": (*meshtest.Member).MustHandOver,
		"task enable":                 meshtest.DisableTask,
	} {
		t.Run(resume, func(t *testing.T) {
			meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				time.Sleep(5 * time.Second)
				stop(a, task)
				time.Sleep(time.Minute)
				all := b.Committed(a, "photos")
				b.Fake.Tamper(all[len(all)-1].Snapshot)
				o := b.VerifyOne(control.Verify{})
				if o.Error == nil {
					f.T.Fatal("the modified copy has passed")
				}
				got := o.Error.Hints.Strings()
				if len(got) != 2 || !strings.Contains(got[0], resume) || !strings.Contains(got[1], "--full") {
					f.T.Errorf("the hints are %q", got)
				}
			})
		})
	}
}

//test:full
func TestVerify_RunsOnSchedule(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Edit(control.EditTask{Task: task, Set: json.RawMessage(`{"verify_every_seconds": 3600}`)})
		time.Sleep(195 * time.Minute)
		if got := eventTypes(b, control.EventsRequest{Types: "replica"}); len(got) != 4 {
			f.T.Errorf("events in three hours = %q, want 4", got)
		}
	})
}

//test:race
func TestVerify_ResumesAfterOutage(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		a.Volume.CorruptReads(func(string) error { time.Sleep(time.Minute); return nil }) // slow down the source
		time.AfterFunc(20*time.Second, func() { f.Cut(a, b) })
		time.AfterFunc(50*time.Second, func() { f.DropPackets(nil); a.Volume.CorruptReads(nil) })
		began := time.Now()
		if o := b.VerifyOne(control.Verify{}); o.Error != nil {
			f.T.Errorf("verification failed: %v", o.Error)
		}
		if took := time.Since(began); took < 50*time.Second || took > 3*time.Minute {
			f.T.Errorf("verification took %v", took)
		}
	})
}

func TestDigests_ServedOnlyToTarget(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.NewShare("photos", map[string]string{"one": "1"})
		a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		q := wire.DigestQuery{Share: "photos", Snapshot: a.SnapshotsOf()[0].UUID}
		hear := func(wire.Digests) error { return nil }
		if err := b.Net.Digests(b.Ctx(), a.Identity.ID(), q, hear); err != nil {
			f.T.Errorf("query by the target: %v", err)
		}
		if err := c.Net.Digests(c.Ctx(), a.Identity.ID(), q, hear); !errors.Is(err, &wire.Refusal{Code: wire.NoParent}) {
			f.T.Errorf("query by another member: %v, want a refusal", err)
		}
	})
}

//test:race
func TestVerify_Cancel(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		a.Volume.CorruptReads(func(string) error { time.Sleep(time.Minute); return nil }) // slow down the source
		time.AfterFunc(10*time.Second, func() {
			if all := b.Operations(); len(all) != 1 {
				f.T.Errorf("operations: %+v", all)
			}
			b.VerifyOne(control.Verify{Cancel: true})
		})
		if o := b.VerifyOne(control.Verify{}); o.Error == nil ||
			o.Error.Code != problem.CodeRunCancelled || o.EndedAt.Sub(o.StartedAt) > 11*time.Second {
			f.T.Errorf("verification = %+v, %v; want prompt cancellation", o, o.Error)
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestVerify_LocalTarget(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.AddWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", EverySeconds: 3600,
		})
		time.Sleep(10 * time.Second)
		if o := a.VerifyOne(control.Verify{}); o.Error != nil {
			f.T.Error(o.Error)
		}
		a.USB.CorruptReads(meshtest.Overwrite("one"))
		if o := a.VerifyOne(control.Verify{}); o.Error == nil ||
			!slices.Equal(phrase.Strings(o.Error.Facts), []string{"one: content"}) {
			f.T.Errorf("error = %v, want a content difference", o.Error)
		}
	})
}

//test:race
func TestVerify_RelayedReplica(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		a.NewShare("photos", map[string]string{"one": "1"})
		a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		b.Add("photos@nas-a", c, 3600)
		time.Sleep(5 * time.Second)
		if o := c.VerifyOne(control.Verify{}); o.Error != nil {
			f.T.Error(o.Error)
		}
	})
}

// Random digests must end in a refusal or a bounded list of differences.
//
//test:race
func TestVerify_BoundsHostileDigests(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		a.ReplaceWithHostilePeer()
		if o := b.VerifyOne(control.Verify{}); o.Error == nil || len(o.Error.Facts) > 110 {
			f.T.Errorf("error = %v, want a bounded list of differences", o.Error)
		}
		a.Halt()
		a.Start()
	})
}
