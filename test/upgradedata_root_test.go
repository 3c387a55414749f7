//go:build root

package test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// These tests cover the data that releases since eca60df keep in their pools. They use only commands and file
// contents, so they do not depend on how this version stores it.

// nestedSet is a share with a nested subvolume.
var nestedSet = []string{"photos", "photos/raw"}

// addTightPolicy adds the quick start's policy with the shortest retention. It leaves out restored
// copies, which eca60df would adopt.
func (a *appliance) addTightPolicy(copies int) {
	a.t.Helper()
	a.must("policy", "add", "everything", "--all", "--exclude", "restored*", "--copies", fmt.Sprint(copies), "--every", "1h",
		"--keep-source", "1", "--keep-target", "1", "--yes")
}

// replicateVersion writes a version into the nested set, replicates it, and returns the snapshot's name.
func (a *appliance) replicateVersion(version string, holder *appliance) string {
	a.t.Helper()
	a.stamp(version, nestedSet...)
	a.runAll()
	return holder.snapshotNames("photos@" + a.name)[0]
}

// wantRestored runs a restore command and checks that each part of the nested set has the version.
func (a *appliance) wantRestored(version string, command ...string) (dir string) {
	a.t.Helper()
	name := "restored-" + nextTag()
	a.must(append(command, "--as", name)...)
	dir = filepath.Join(a.pool.Path(), name)
	for _, share := range nestedSet {
		path := filepath.Join(dir, strings.TrimPrefix(share, "photos"), "version")
		if got := readText(a.t, path); got != share+" "+version {
			a.t.Errorf("%s: %s restored %q, want version %q", a.name, command, got, version)
		}
	}
	return dir
}

// awaitExpiry waits until retention has deleted a snapshot of each part of the nested set.
func (a *appliance) awaitExpiry(snapshot string) {
	a.t.Helper()
	a.eventually(patience, "retention deletes "+snapshot, func() bool {
		return !slices.ContainsFunc(nestedSet, func(share string) bool {
			return slices.Contains(a.snapshotNames(share+"@nas-a"), snapshot)
		})
	})
}

// listedSnapshot returns the row of "snapshot list" for a snapshot of a replica.
func (a *appliance) listedSnapshot(replica, name string) control.Snapshot {
	a.t.Helper()
	for _, s := range items[control.Snapshot](a, "snapshot", "list", replica) {
		if s.Name == name {
			return s
		}
	}
	a.t.Fatalf("%s: %s has lost the snapshot %s", a.name, replica, name)
	return control.Snapshot{}
}

// wantPin checks that the local copy of a snapshot of photos has a pin.
func (a *appliance) wantPin(snapshot string, kind control.PinKind, note string) {
	a.t.Helper()
	copies := a.listedSnapshot("photos@nas-a", snapshot).Copies
	isWanted := func(p control.Pin) bool { return p.Kind == kind && p.Note == note }
	if !slices.ContainsFunc(copies, func(c control.SnapshotCopy) bool { return c.Self && slices.ContainsFunc(c.Pins, isWanted) }) {
		a.t.Errorf("%s: %s lacks its %s pin: %+v", a.name, snapshot, kind, copies)
	}
}

// holders returns the sorted targets of each share of the only policy.
func (a *appliance) holders() map[string]string {
	a.t.Helper()
	holders := map[string]string{}
	for _, s := range items[control.Policy](a, "policy", "list")[0].Selected {
		holders[s.Share] = strings.Join(slices.Sorted(slices.Values(s.Targets)), " ")
	}
	return holders
}

// markedHistory names the snapshots of photos for which the release has stored something.
type markedHistory struct {
	pinned   string // version "pinned", with a manual pin
	intact   string // version "intact", from before the mass change
	attacked string // version "attacked", which lacks the documents
}

const (
	documents = 20
	pinNote   = "before the upgrade"
)

// writeMarkedHistory leaves pins, an alarm, change counts and a damaged replica of music on both holders.
func writeMarkedHistory(a *appliance, holders ...*appliance) (h markedHistory) {
	a.t.Helper()
	h.pinned = a.replicateVersion("pinned", holders[0])
	for _, holder := range holders {
		holder.must("snapshot", "pin", "photos@nas-a", h.pinned, "--note", pinNote)
	}
	photos := filepath.Join(a.pool.Path(), "photos")
	mustRun(a.t, "bash", "-ec", `cd "$0"; for i in $(seq $1); do echo -n $i >doc$i; done`, photos, fmt.Sprint(documents))
	h.intact = a.replicateVersion("intact", holders[0])
	for _, holder := range holders { // eca60df may prune this part before the guard has pinned the snapshot around it
		holder.must("snapshot", "pin", "photos/raw@nas-a", h.intact)
	}
	mustRun(a.t, "bash", "-ec", `rm "$0"/doc*`, photos)
	h.attacked = a.replicateVersion("attacked", holders[0])
	for _, holder := range holders {
		holder.must("snapshot", "pin", "photos@nas-a", h.attacked) // keeps its change counts visible
		btrfstest.CorruptAt(a.t, holder.pool, filepath.Join(holder.newest("nas-a", "music"), "song"), 0)
		if out, diag, code := holder.run("replica", "verify", "music@nas-a", "--deep"); code == control.ExitOK {
			a.t.Fatalf("%s: verification missed the damage: %s%s", holder.name, out, diag)
		}
	}
	return h
}

// wantShown checks that a holder shows everything that writeMarkedHistory left.
func (h markedHistory) wantShown(holder *appliance) {
	t := holder.t
	t.Helper()
	holder.wantPin(h.pinned, control.PinManual, pinNote)
	holder.wantPin(h.intact, control.PinGuard, "")

	holder.awaitWarning("guard.mass_change")
	alarms := map[string]control.MassChange{}
	for _, r := range items[control.Replica](holder, "replica", "list") {
		alarms[r.Name] = r.MassChange
	}
	if alarm := alarms["photos@nas-a"]; alarm.Snapshot != h.intact || alarm.Lost < documents {
		t.Errorf("%s: alarm = %+v, want the loss of %d files after %s", holder.name, alarm, documents, h.intact)
	}
	if changes := holder.listedSnapshot("photos@nas-a", h.attacked).Changes; changes == nil || changes.Deleted != documents {
		t.Errorf("%s: changes = %+v, want %d deleted files", holder.name, changes, documents)
	}

	holder.awaitWarning("replica.damaged")
	music := items[control.ReplicaSnapshot](holder, "replica", "snapshots", "music@nas-a")
	if !slices.ContainsFunc(music, func(s control.ReplicaSnapshot) bool { return strings.HasPrefix(s.Problem, "damaged") }) {
		t.Errorf("%s: no snapshot is marked as damaged: %+v", holder.name, music)
	}
}

// wantRestorable restores the snapshots that the pins of a holder protect.
func (h markedHistory) wantRestorable(holder *appliance) {
	holder.t.Helper()
	holder.wantRestored("pinned", "replica", "restore", "photos@nas-a", "--snapshot", h.pinned)
	dir := holder.wantRestored("intact", "replica", "restore", "photos@nas-a", "--snapshot", h.intact)
	for i := 1; i <= documents; i++ {
		if got := readText(holder.t, fmt.Sprintf("%s/doc%d", dir, i)); got != fmt.Sprint(i) {
			holder.t.Errorf("%s: document %d contains %q", holder.name, i, got)
		}
	}
}

func TestUpgrade_KeepsPinsAlarmDamageAndHolders(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, releaseEca60df, upgradeMarkedHistory)
}

func upgradeMarkedHistory(t *testing.T, old release) {
	t.Helper()
	l := newLab(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.nodes[0], l.nodes[1], l.nodes[2]
	for _, node := range l.nodes {
		node.startRelease(old)
	}
	pair(a, b)
	pair(b, c)
	l.waitUntilOnline()
	a.makeShares(nestedSet...)
	fill(t, a.share("music"), "song", 1<<20)
	a.addTightPolicy(2)
	// nas-a never paired with nas-c, and the grant is newer than the policy. Only the upgrade can make it a holder.
	c.must("pool", "allow", "tank", "nas-a")
	if old.commit != releaseEca60df.commit { // later releases ask for trust themselves
		a.must("appliance", "trust", "nas-c")
	}
	l.waitForPolicy(a, 3)
	holders := a.holders()
	history := writeMarkedHistory(a, b, c)
	history.wantShown(b)

	t.Log("an old source with a new target")
	b.upgrade()
	l.waitUntilOnline()
	history.wantShown(b)
	a.wantRestored("pinned", "task", "restore", "photos-nas-b", "--snapshot", history.pinned)
	expiring := a.replicateVersion("from the old source", b)

	t.Log("a new source with an old target")
	a.upgrade()
	l.waitUntilOnline()
	a.awaitWarning("guard.mass_change")
	b.kill(syscall.SIGTERM) // leaves only the old target to restore from
	a.wantRestored("intact", "task", "restore", "photos-nas-c", "--snapshot", history.intact)
	b.start()
	l.waitUntilOnline()
	a.replicateVersion("from the new source", b)
	c.wantRestored("from the new source", "replica", "restore", "photos@nas-a")

	t.Log("all are upgraded")
	c.upgrade()
	l.waitUntilOnline()
	a.makeShares("video")
	a.eventually(4*patience, "the policy is reconciled", func() bool {
		time.Sleep(time.Second)
		return a.holders()["video"] != ""
	})
	now := a.holders()
	delete(now, "video")
	if !maps.Equal(now, holders) {
		t.Errorf("holders = %v, want %v", now, holders)
	}
	a.replicateVersion("upgraded", b)
	for _, holder := range []*appliance{b, c} {
		holder.awaitExpiry(expiring)
		history.wantShown(holder)
		history.wantRestorable(holder)
		holder.wantRestored("upgraded", "replica", "restore", "photos@nas-a")
	}
}

// storeAlert records an alert and a channel in the state of a stopped appliance, which takes a daemon minutes.
func (a *appliance) storeAlert() {
	a.t.Helper()
	store, closeStore := a.openStore()
	defer closeStore()
	alert := state.AlertDelivery{Code: "task.late", Subject: "photos-nas-b", Text: "photos is late.", Told: []string{"mail"}}
	channel := state.AlertChannel{Version: state.AlertChannelVersion, Name: "ntfy-1", Kind: "ntfy", URL: "http://127.0.0.1:1/topic"}
	err := store.Update(func(tx *state.Tx) error { return errors.Join(tx.PutAlertDelivery(alert), tx.PutAlertChannel(channel)) })
	if err != nil {
		a.t.Error(err)
	}
}

func TestDowngrade_OldReleaseHonoursNewPins(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, releaseEca60df, downgradeWithPins)
}

func downgradeWithPins(t *testing.T, old release) {
	t.Helper()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	a.makeShares(nestedSet...)
	a.addTightPolicy(1)
	l.waitForPolicy(a, len(nestedSet))
	pinned := a.replicateVersion("pinned", b)
	b.must("snapshot", "pin", "photos@nas-a", pinned, "--note", pinNote)
	pinnedOnSource := a.replicateVersion("pinned on the source", b)
	a.must("snapshot", "pin", "photos", pinnedOnSource)
	expiring := a.replicateVersion("expiring", b)

	for _, node := range l.nodes {
		node.kill(syscall.SIGTERM)
		node.storeAlert()
		node.startRelease(old)
		node.must("state", "check")
	}
	l.waitUntilOnline()
	a.replicateVersion("first after going back", b)
	a.replicateVersion("second after going back", b)
	b.awaitExpiry(expiring)
	b.awaitExpiry(pinnedOnSource)
	b.wantPin(pinned, control.PinManual, pinNote)
	b.wantRestored("pinned", "replica", "restore", "photos@nas-a", "--snapshot", pinned)
	b.wantRestored("second after going back", "replica", "restore", "photos@nas-a")
	a.wantRestored("pinned on the source", "task", "restore", "photos-nas-b", "--snapshot", pinnedOnSource)
}

// In each script, a release stores something, and the current code then uses it.
func TestUpgrade_UsesStoredData(t *testing.T) {
	t.Parallel()
	for _, s := range readScripts(t, "upgrade/*") {
		for _, old := range releasesSince(t, s.since) {
			t.Run(s.name+"/"+old.commit, func(t *testing.T) {
				t.Parallel()
				newPlayer(t, s, old.binary(t)).play()
			})
		}
	}
}
