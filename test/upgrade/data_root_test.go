//go:build root

package upgrade

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// addTightPolicy adds the quick start's policy with the shortest retention. It leaves out restored
// copies, which eca60df would adopt.
func addTightPolicy(a *lab.Appliance, copies int) {
	a.T.Helper()
	a.Must("policy", "add", "everything", "--all", "--exclude", "restored*", "--copies", fmt.Sprint(copies), "--every", "1h",
		"--keep-source", "1", "--keep-target", "1", "--yes")
}

// replicateVersion writes a version into the nested set, replicates it, and returns the snapshot's name.
func replicateVersion(a *lab.Appliance, version string, holder *lab.Appliance) string {
	a.T.Helper()
	a.Stamp(version, lab.NestedSet...)
	a.RunAll()
	return holder.SnapshotNames("photos@" + a.Name)[0]
}

// awaitExpiry waits until retention has deleted a snapshot of each part of the nested set.
func awaitExpiry(a *lab.Appliance, snapshot string) {
	a.T.Helper()
	a.Eventually(lab.Patience, "retention deletes "+snapshot, func() bool {
		return !slices.ContainsFunc(lab.NestedSet, func(share string) bool {
			return slices.Contains(a.SnapshotNames(share+"@nas-a"), snapshot)
		})
	})
}

// listedSnapshot returns the row of "snapshot list" for a snapshot of a replica.
func listedSnapshot(a *lab.Appliance, replica, name string) control.Snapshot {
	a.T.Helper()
	for _, s := range lab.Items[control.Snapshot](a, "snapshot", "list", replica) {
		if s.Name == name {
			return s
		}
	}
	a.T.Fatalf("%s: %s has lost the snapshot %s", a.Name, replica, name)
	return control.Snapshot{}
}

// wantPin checks that the local copy of a snapshot of photos has a pin.
func wantPin(a *lab.Appliance, snapshot string, kind control.PinKind, note string) {
	a.T.Helper()
	copies := listedSnapshot(a, "photos@nas-a", snapshot).Copies
	isWanted := func(p control.Pin) bool { return p.Kind == kind && p.Note == note }
	if !slices.ContainsFunc(copies, func(c control.SnapshotCopy) bool { return c.Self && slices.ContainsFunc(c.Pins, isWanted) }) {
		a.T.Errorf("%s: %s lacks its %s pin: %+v", a.Name, snapshot, kind, copies)
	}
}

// holdersOf returns the sorted targets of each share of the only policy.
func holdersOf(a *lab.Appliance) map[string]string {
	a.T.Helper()
	holders := map[string]string{}
	for _, s := range lab.Items[control.Policy](a, "policy", "list")[0].Selected {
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
func writeMarkedHistory(a *lab.Appliance, holders ...*lab.Appliance) (h markedHistory) {
	a.T.Helper()
	h.pinned = replicateVersion(a, "pinned", holders[0])
	for _, holder := range holders {
		holder.Must("snapshot", "pin", "photos@nas-a", h.pinned, "--note", pinNote)
	}
	photos := filepath.Join(a.Pool.Path(), "photos")
	lab.MustRun(a.T, "bash", "-ec", `cd "$0"; for i in $(seq $1); do echo -n $i >doc$i; done`, photos, fmt.Sprint(documents))
	h.intact = replicateVersion(a, "intact", holders[0])
	for _, holder := range holders { // eca60df may prune this part before the guard has pinned the snapshot around it
		holder.Must("snapshot", "pin", "photos/raw@nas-a", h.intact)
	}
	lab.MustRun(a.T, "bash", "-ec", `rm "$0"/doc*`, photos)
	h.attacked = replicateVersion(a, "attacked", holders[0])
	for _, holder := range holders {
		holder.Must("snapshot", "pin", "photos@nas-a", h.attacked) // keeps its change counts visible
		btrfstest.CorruptAt(a.T, holder.Pool, filepath.Join(holder.Newest("nas-a", "music"), "song"), 0)
		if out, diag, code := holder.Run("replica", "verify", "music@nas-a", "--deep"); code == problem.ExitOK {
			a.T.Fatalf("%s: verification missed the damage: %s%s", holder.Name, out, diag)
		}
	}
	return h
}

// wantShown checks that a holder shows everything that writeMarkedHistory left.
func (h markedHistory) wantShown(holder *lab.Appliance) {
	t := holder.T
	t.Helper()
	wantPin(holder, h.pinned, control.PinManual, pinNote)
	wantPin(holder, h.intact, control.PinGuard, "")

	holder.AwaitWarning("guard.mass_change")
	alarms := map[string]control.MassChange{}
	for _, r := range lab.Items[control.Replica](holder, "replica", "list") {
		alarms[r.Name] = r.MassChange
	}
	if alarm := alarms["photos@nas-a"]; alarm.Snapshot != h.intact || alarm.Lost < documents {
		t.Errorf("%s: alarm = %+v, want the loss of %d files after %s", holder.Name, alarm, documents, h.intact)
	}
	if changes := listedSnapshot(holder, "photos@nas-a", h.attacked).Changes; changes == nil || changes.Deleted != documents {
		t.Errorf("%s: changes = %+v, want %d deleted files", holder.Name, changes, documents)
	}

	holder.AwaitWarning("replica.damaged")
	if holder.Binary != lab.Program(t) {
		if out := holder.Must("replica", "snapshots", "music@nas-a"); !strings.Contains(out, "damaged") {
			t.Errorf("%s: no snapshot is marked as damaged: %s", holder.Name, out)
		}
		return
	}
	music := lab.Items[control.Snapshot](holder, "snapshot", "list", "music@nas-a")
	if !slices.ContainsFunc(music, func(s control.Snapshot) bool { return strings.HasPrefix(s.Copies[0].Problem.String(), "damaged") }) {
		t.Errorf("%s: no snapshot is marked as damaged: %+v", holder.Name, music)
	}
}

// wantRestorable restores the snapshots that the pins of a holder protect.
func (h markedHistory) wantRestorable(holder *lab.Appliance) {
	holder.T.Helper()
	holder.WantRestored("pinned", "restore", "photos@nas-a", "--at", h.pinned)
	dir := holder.WantRestored("intact", "restore", "photos@nas-a", "--at", h.intact)
	for i := 1; i <= documents; i++ {
		if got := lab.ReadText(holder.T, fmt.Sprintf("%s/doc%d", dir, i)); got != fmt.Sprint(i) {
			holder.T.Errorf("%s: document %d contains %q", holder.Name, i, got)
		}
	}
}

//test:full
func TestUpgrade_KeepsPinsAlarmDamageAndHolders(t *testing.T) {
	t.Parallel()
	lab.ForReleasesSince(t, lab.ReleaseEca60df, upgradeMarkedHistory)
}

func upgradeMarkedHistory(t *testing.T, old lab.Release) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	for _, node := range l.Nodes {
		node.StartRelease(old)
	}
	lab.Pair(a, b)
	lab.Pair(b, c)
	l.WaitUntilOnline()
	a.MakeShares(lab.NestedSet...)
	lab.Fill(t, a.Share("music"), "song", 1<<20)
	addTightPolicy(a, 2)
	// nas-a never paired with nas-c, and the grant is newer than the policy. Only the upgrade can make it a holder.
	c.Must("pool", "allow", "tank", "nas-a")
	if old.Commit != lab.ReleaseEca60df.Commit { // later releases ask for trust themselves
		a.Must("appliance", "trust", "nas-c")
	}
	l.WaitForPolicy(a, 3)
	holders := holdersOf(a)
	history := writeMarkedHistory(a, b, c)
	history.wantShown(b)
	expiring := replicateVersion(a, "before the upgrade", b)

	if old == lab.PreviousRelease() {
		history.upgradeOneByOne(l)
	} else {
		lab.UpgradeTogether(a, b, c)
	}
	l.WaitUntilOnline()
	a.AwaitWarning("guard.mass_change")
	a.WantRestored("pinned", "restore", "photos-nas-b", "--at", history.pinned)
	a.MakeShares("video")
	a.Eventually(4*lab.Patience, "the policy is reconciled", func() bool {
		time.Sleep(time.Second)
		return holdersOf(a)["video"] != ""
	})
	now := holdersOf(a)
	delete(now, "video")
	if !maps.Equal(now, holders) {
		t.Errorf("holders = %v, want %v", now, holders)
	}
	replicateVersion(a, "upgraded", b)
	for _, holder := range []*lab.Appliance{b, c} {
		awaitExpiry(holder, expiring)
		history.wantShown(holder)
		history.wantRestorable(holder)
		holder.WantRestored("upgraded", "restore", "photos@nas-a")
	}
}

// upgradeOneByOne upgrades a target, the source and the other target, and uses the mesh after each of the first two.
func (h markedHistory) upgradeOneByOne(l *lab.Lab) {
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.T.Helper()
	a.T.Log("an old source with a new target")
	b.Upgrade()
	l.WaitUntilOnline()
	h.wantShown(b)
	a.WantRestored("pinned", "task", "restore", "photos-nas-b", "--snapshot", h.pinned)
	replicateVersion(a, "from the old source", b)

	a.T.Log("a new source with an old target")
	a.Upgrade()
	l.WaitUntilOnline()
	a.AwaitWarning("guard.mass_change")
	b.Kill(syscall.SIGTERM) // leaves only the old target to restore from
	a.WantRestored("intact", "restore", "photos-nas-c", "--at", h.intact)
	b.Start()
	l.WaitUntilOnline()
	replicateVersion(a, "from the new source", b)
	c.WantRestored("from the new source", "replica", "restore", "photos@nas-a")
	c.Upgrade()
}

// In each script, a release stores something, and the current code then uses it.
//
//test:full
func TestUpgrade_UsesStoredData(t *testing.T) {
	t.Parallel()
	for _, s := range lab.ReadScripts(t, "upgrade/*") {
		for _, old := range lab.EndsUnlessLong(lab.ReleasesSince(t, s.Since)) {
			t.Run(s.Name+"/"+old.Commit, func(t *testing.T) {
				t.Parallel()
				p := lab.NewPlayer(t, s, old.Binary(t))
				if s.StatesStatus() {
					p.PlayWithStatus(old)
				} else {
					p.Play()
				}
			})
		}
	}
}
