//go:build root

package upgrade

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// copyTable has the settings of each copy, by share and place.
type copyTable map[string]map[string]control.TaskSettings

func copiesOf(a *lab.Appliance) copyTable {
	a.T.Helper()
	table := copyTable{}
	for _, t := range lab.Items[control.Task](a, "task", "list") {
		if table[t.Share] == nil {
			table[t.Share] = map[string]control.TaskSettings{}
		}
		t.Delta = t.Delta.OrDefault()
		table[t.Share][t.Target+":"+t.TargetPool] = t.TaskSettings
	}
	return table
}

// addShare makes a share, and returns the copies that the policies give it.
func addShare(a *lab.Appliance, name string) map[string]control.TaskSettings {
	a.T.Helper()
	a.Share(name)
	a.Eventually(lab.Patience, name+" has two copies", func() bool { return len(copiesOf(a)[name]) == 2 })
	return copiesOf(a)[name]
}

//test:full
func TestUpgrade_KeepsTheTableOfCopies(t *testing.T) {
	t.Parallel()
	lab.ForReleasesSince(t, lab.ReleaseEca60df, func(t *testing.T, old lab.Release) {
		t.Helper()
		l := lab.New(t, "nas-a", "nas-b", "nas-c")
		a := l.Nodes[0]
		for _, node := range l.Nodes {
			node.StartRelease(old)
		}
		lab.Pair(a, l.Nodes[1])
		lab.Pair(a, l.Nodes[2])
		l.WaitUntilOnline()
		for _, share := range []string{"photos", "music", "private", "scratch"} {
			a.Share(share)
		}
		a.Must("task", "add", "private", "--to", "nas-b", "--pool", "tank", "--every", "2h", "--keep-target", "7")
		selection := []string{"--all", "--exclude", "private", "--exclude", "scratch", "--yes"}
		a.Must(append([]string{"policy", "add", "near", "--to", "nas-b", "--every", "10m"}, selection...)...)
		a.Must(append([]string{"policy", "add", "far", "--to", "nas-c", "--every", "1d", "--bwlimit", "5M"}, selection...)...)
		a.Must("task", "edit", "photos-nas-b", "--keep-target", "500", "--window", "22:00-06:00")
		ofNewShare := addShare(a, "before")
		before := copiesOf(a)

		lab.UpgradeTogether(l.Nodes...)
		l.WaitUntilOnline()
		if diff := cmp.Diff(before, copiesOf(a)); diff != "" {
			t.Errorf("the upgrade changed the copies (-before +after):\n%s", diff)
		}
		if diff := cmp.Diff(ofNewShare, addShare(a, "after")); diff != "" {
			t.Errorf("a new share gets other copies (-before +after):\n%s", diff)
		}

		// The migrated tasks follow their policy, apart from their exceptions.
		a.Must("policy", "edit", "near", "--every", "20m", "--window", "01:00-02:00", "--yes")
		after := copiesOf(a)
		photos, music := after["photos"]["nas-b:tank"], after["music"]["nas-b:tank"]
		if photos.EverySeconds != 1200 || photos.Window != "22:00-06:00" || music.Window != "01:00-02:00" || after["scratch"] != nil {
			t.Errorf("after an edit of the policy, the copies are %+v", after)
		}
	})
}
