package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// read returns the contents of a subvolume as one string.
func (o *owners) read(disk *btrfstest.Fake, subvolume btrfs.UUID) string {
	o.T.Helper()
	files, err := disk.FilesOf(subvolume)
	if err != nil {
		o.T.Errorf("subvolume %s in %s: %v", subvolume, disk.Label(), err)
	}
	return fmt.Sprintf("%q", files)
}

// check verifies the invariants.
func (o *owners) check() {
	synctest.Wait()
	for _, m := range o.Nodes {
		for _, disk := range m.Disks() {
			o.checkContents(m, disk)
		}
	}
	o.tasks(o.checkBase)
	o.tasks(o.checkHandover)
	if o.T.Failed() {
		o.T.Fatalf("after: %q", o.log)
	}
}

// checkContents checks that each share is as its owner left it, and that each snapshot,
// sent or received, equals a past state of a share and never changes.
func (o *owners) checkContents(m *meshtest.Member, disk *btrfstest.Fake) {
	ctx := o.T.Context()
	shares, err := disk.Shares(ctx)
	sent, unsent := disk.Snapshots(ctx)
	replicas, unread := disk.Replicas(ctx)
	if err != nil || unsent != nil || unread != nil {
		o.T.Fatal(err, unsent, unread)
	}
	for _, s := range shares {
		o.is(m.Name+" "+s.Name, s.UUID, o.read(disk, s.UUID))
	}
	for _, s := range sent {
		o.is(m.Name+" "+s.Name, s.Origin, o.read(disk, s.UUID))
	}
	for _, r := range replicas {
		for _, s := range r.Snapshots {
			o.is(m.Name+" "+r.Path+"/"+s.Dir, s.Snapshot, o.read(disk, s.UUID))
		}
	}
}

// acceptReturnInPlace lets a share of m change if a failover has given it the newest state of the replica, and a snapshot keeps its
// former state.
func (o *owners) acceptReturnInPlace(m *meshtest.Member, replica string) {
	name, _, _ := strings.Cut(replica, "@")
	for _, disk := range m.Disks() {
		shares, err := disk.Shares(o.T.Context())
		sent, unsent := disk.Snapshots(o.T.Context())
		replicas, unread := disk.Replicas(o.T.Context())
		m.Check(errors.Join(err, unsent, unread))
		kept, arrived := map[string]bool{}, map[string]bool{}
		for _, s := range sent {
			kept[o.read(disk, s.UUID)] = true
		}
		for _, r := range replicas {
			if len(r.Snapshots) > 0 && strings.HasSuffix(r.Path, "/"+name) {
				arrived[o.read(disk, r.Snapshots[len(r.Snapshots)-1].UUID)] = true
			}
		}
		for _, s := range shares {
			if was, seen := o.holds[s.UUID]; seen && kept[was] && arrived[o.read(disk, s.UUID)] {
				delete(o.holds, s.UUID)
			}
		}
	}
}

// is checks that a subvolume is unchanged or, if it is new, equals a past state of a share.
func (o *owners) is(name string, id btrfs.UUID, now string) {
	if was, seen := o.holds[id]; seen && was != now {
		o.T.Errorf("%s holds %s, and held %s", name, now, was)
	} else if !seen && !o.known[now] {
		o.T.Errorf("%s holds %s, which no share ever did", name, now)
	}
	o.holds[id] = now
}

// received returns the snapshots on the task's target, oldest first.
func (o *owners) received(source, target *meshtest.Member, t state.Task) []receive.Received {
	for _, disk := range target.Disks() {
		if disk.Label() == t.TargetPool {
			r, _, err := disk.Find(o.T.Context(), source.ID(), t.Replica())
			if err != nil {
				o.T.Error(err)
			}
			return r.Snapshots
		}
	}
	return nil
}

// checkBase checks that the newest snapshot on both sides of a task is never lost.
func (o *owners) checkBase(source, target *meshtest.Member, t state.Task) {
	var newest time.Time
	there := o.received(source, target, t)
	for _, disk := range source.Disks() {
		sent, err := disk.Snapshots(o.T.Context())
		if err != nil {
			o.T.Error(err)
		}
		for _, s := range sent {
			if s.HeldBy(t.Name) && slices.ContainsFunc(there, func(r receive.Received) bool { return r.Snapshot == s.Origin }) && s.Time.After(newest) {
				newest = s.Time
			}
		}
	}
	id := source.Name + " " + t.Name
	if was := o.common[id]; newest.Before(was) {
		o.T.Errorf("%s: the newest snapshot on both sides was of %s, and is of %s", id, was, newest)
	}
	o.common[id] = newest
}

// checkHandover checks that a share that was handed over is read-only
// and complete on the target.
func (o *owners) checkHandover(source, target *meshtest.Member, t state.Task) {
	if t.Phase != task.HandedOver {
		return
	}
	there := o.received(source, target, t)
	if len(there) == 0 || o.holds[there[len(there)-1].Snapshot] != o.holds[t.ShareUUID] {
		o.T.Errorf("%s handed over %s, and %s does not have all of it", source.Name, t.Name, target.Name)
	}
}

// rest clears all faults, resumes every task and checks that it makes progress.
func (o *owners) rest() {
	o.heal()
	o.repairDisks()
	for _, m := range o.Nodes {
		if m.Stop == nil {
			m.Start()
		}
	}
	time.Sleep(time.Minute)
	for _, repeat := range o.halfWay {
		repeat()
	}
	o.tasks(func(m, _ *meshtest.Member, t state.Task) {
		_, err := m.EnableTask(m.Ctx(), control.TaskRequest{Task: t.Name})
		_, unset := m.EditTask(m.Ctx(), control.EditTask{Task: t.Name, Set: []byte(`{"every_seconds":60,"limit_bytes_per_second":0}`)})
		o.note("%s enables %s: %v, %v", m.Name, t.Name, err, unset)
	})
	time.Sleep(20 * time.Minute)
	for _, m := range o.Nodes {
		for _, disk := range m.Disks() {
			shares, _ := disk.Shares(m.Ctx())
			for _, share := range shares {
				o.fill(disk, share)
			}
		}
	}
	time.Sleep(10 * time.Minute)
	o.check()
	o.tasks(o.checkProgress)
	o.WantConsistent()
}

// checkProgress checks that the target of a task has the newest state, or that the task says
// why it does not.
func (o *owners) checkProgress(source, target *meshtest.Member, t state.Task) {
	shown := source.Shown(t.Name)
	switch shown.State {
	case control.StateRefused, control.StateDisabled:
		o.note("%s of %s is %s: %s", t.Name, source.Name, shown.State, shown.Reason)
		return
	case control.StateOK:
	case control.State(copystate.Uncounted):
		if t.ReceivedFrom != t.Target { // only a relay can lead back to the disk of its share
			o.T.Errorf("%s of %s is not counted: %s", t.Name, source.Name, shown.Reason)
		}
	default:
		o.T.Errorf("%s of %s is %s: %s; %q", t.Name, source.Name, shown.State, shown.Reason, source.RunLog(t.Name))
		return
	}
	there := o.received(source, target, t)
	sent := t.ShareUUID
	if !t.ReceivedFrom.IsZero() { // a relay task
		replica, _, err := source.Fake.Find(o.T.Context(), t.ReceivedFrom.String(), t.Received())
		if err != nil {
			o.T.Error(err)
		}
		sent = replica.Snapshots[len(replica.Snapshots)-1].Snapshot
	}
	if now, ok := o.holds[sent]; ok && len(there) > 0 && o.holds[there[len(there)-1].Snapshot] != now {
		o.T.Errorf("%s of %s is ok, and %s has not all of it: %q", t.Name, source.Name, target.Name, source.RunLog(t.Name))
	}
}
