//go:build root

package failover

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestFailover_AsksALiveSourceForALastRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		start         func(*lab.Appliance)
		want, warning string
	}{
		"current":  {(*lab.Appliance).Start, "latest", "changes after its last run stay there"},
		"previous": {func(a *lab.Appliance) { a.StartRelease(lab.PreviousRelease()) }, "first", "cannot be asked for them"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b")
			a, b := l.Nodes[0], l.Nodes[1]
			c.start(a)
			b.Start()
			lab.Pair(a, b)
			l.WaitUntilOnline()
			a.InPool("btrfs subvolume create photos; echo first >photos/file")
			a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "1h")
			a.Must("sync")
			a.InPool("echo latest >photos/file")
			out, warnings, exit := b.Run("failover", "--all", "--from", "nas-a", "--yes")
			if exit != 0 || !strings.Contains(out+warnings, c.warning) {
				t.Errorf("the failover exits with %d, and must say %q:\n%s%s", exit, c.warning, out, warnings)
			}
			b.WantInPool("photos/file", c.want)
		})
	}
}
