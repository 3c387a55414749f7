//go:build root

package test

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// wantShares waits until every appliance gives its shares the wanted states, and
// status --check agrees.
func wantShares(want string, appliances ...*appliance) {
	for _, a := range appliances {
		a.t.Helper()
		a.eventually(patience, "shares are "+want, func() bool {
			st, err := control.Call(a.t.Context(), a.client, control.RouteStatus, control.StatusRequest{})
			var states []string
			for _, p := range st.Value.Protection {
				states = append(states, p.State)
			}
			allSafe := !slices.ContainsFunc(states, func(s string) bool { return s != "safe" })
			return err == nil && strings.Join(states, " ") == want && allSafe == (st.Value.Exit() == control.ExitOK)
		})
	}
}

// replicateDaily adds a task for photos and waits for its first run.
func (a *appliance) replicateDaily(target *appliance) {
	a.t.Helper()
	a.must("task", "add", "photos", "--to", target.name, "--pool", "tank", "--every", "1d")
	a.must("task", "run", "photos-"+target.name, "--wait")
}

// wantDeletedReplicaResent deletes the only snapshot of a replica with btrfs-progs.
func wantDeletedReplicaResent(t *testing.T, source, target *appliance, observers ...*appliance) {
	t.Helper()
	wantShares("safe", observers...)
	source.must("service", "off")
	mustRun(t, "btrfs", "subvolume", "delete", strings.TrimSpace(target.must("replica", "path", "photos@"+source.name)))
	wantShares("no_copy", observers...)
	source.must("service", "on")
	wantShares("safe", observers...)
	wantEqual(source, target, "photos-"+target.name, "photos")
}

func TestProtection_ReplicaDeletedOrModifiedOnDisk(t *testing.T) {
	t.Parallel()
	a, b, _ := twoPaired(t)
	a.replicateDaily(b)
	wantDeletedReplicaResent(t, a, b, a, b)
	mustRun(t, "btrfs", "property", "set", "-f", "-ts", b.newest("nas-a", "photos"), "ro", "false")
	wantShares("no_copy", a, b)
}

func TestProtection_PreviousReleaseAsPeer(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "old", "new")
			old, current := l.nodes[0], l.nodes[1]
			old.startRelease(r)
			current.start()
			pair(current, old)
			fill(t, current.share("photos"), "file", 1<<20)
			current.replicateDaily(old)
			wantDeletedReplicaResent(t, current, old, current)

			current.must("pool", "allow", "tank", old.name)
			old.share("photos")
			old.replicateDaily(current)
			wantShares("safe safe", current)
			old.must("task", "disable", "photos-new")
			wantShares("safe", current)
		})
	}
}

func TestProtection_NestedSubvolume(t *testing.T) {
	t.Parallel()
	a, b, share := twoPaired(t)
	mustRun(t, "btrfs", "subvolume", "create", share+"/.snapshots")
	a.replicateDaily(b)
	wantShares("safe", a, b)
	mustRun(t, "btrfs", "subvolume", "create", share+"/raw")
	wantShares("incomplete", a, b)
	for _, attempt := range []string{"first", "repeated"} {
		out := a.must("task", "handover", "photos-nas-b")
		if strings.Contains(out, "has a complete copy") || !strings.Contains(out, "omits") {
			t.Errorf("the %s handover printed:\n%s", attempt, out)
		}
	}
	mustRun(t, "mv", share, share+"-renamed")
	a.must("task", "takeback", "photos-nas-b")
	fill(t, share+"-renamed", "writable", 1<<20)
	a.must("task", "add", "photos-renamed/raw", "--to", "nas-b", "--pool", "tank", "--every", "1d")
	wantShares("safe safe", a, b)
}

// snapper rolls back by making a writable snapshot the default subvolume.
func TestProtection_RollbackByDefaultSubvolume(t *testing.T) {
	t.Parallel()
	a, b, share := twoPaired(t)
	a.replicateDaily(b)
	mustRun(t, "btrfs", "subvolume", "snapshot", share, share+"-2")
	wantShares("safe", a, b)
	mustRun(t, "btrfs", "subvolume", "set-default", share+"-2")
	wantShares("displaced", a, b)
}
