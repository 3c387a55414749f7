//go:build root

package restore

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:long
func TestGuard_ComparesAConvertedPartWithItsFolder(t *testing.T) {
	t.Parallel()
	const (
		attack = `for f in photos/raw/2026/*; do echo encrypted >$f; done`
		work   = `echo edited >photos/raw/2026/1; rm photos/raw/2026/2; chmod -R g+w photos/raw`
	)
	one := []string{"photos/raw"}
	nested := []string{"photos/raw", "photos/raw/2026"}
	for name, c := range map[string]struct {
		place  string
		parts  []string
		change string

		sharePattern, partPattern string
	}{
		"attack":                      {"nas-b", one, attack, "", ""},
		"nested attack":               {"nas-b", nested, attack, "", ""},
		"attack in a vault":           {"usb", one, attack, "", ""},
		"attack with patterns":        {"usb", one, attack, "*.tmp", "*.tmp"},
		"nested attack with patterns": {"usb", nested, attack, "*.tmp", "*.tmp"},
		"work":                        {"nas-b", nested, work, "", ""},
		"work in a vault":             {"usb", nested, work, "", ""},
		"work with patterns":          {"usb", nested, work, "1*", "1*"},
		"work with new patterns":      {"usb", one, work, "*.tmp", "[12]?"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := lab.NewMesh(t, 2).Nodes
			a := nodes[0]
			a.InPool(`btrfs subvolume create photos; cd photos; mkdir -p raw/2026
				for i in {1..30}; do seq $i 999 | tee $i >raw/2026/$i; done; cp -a . ../good`)
			if c.place == "usb" {
				a.Must("vault", "add", c.place, t.TempDir()+"/vault", "--key-file", t.TempDir()+"/key", "--yes")
			}
			addTask := func(share, pattern string) {
				args := []string{"task", "add", share, "--to", c.place, "--every", "1h", "--keep-target", "1"}
				if pattern != "" {
					args = append(args, "--ignore", pattern)
				}
				a.Must(args...)
			}
			addTask("photos", c.sharePattern)
			a.Must("sync")
			for _, part := range c.parts {
				a.Must("share", "convert", part)
			}
			a.Run("sync") // it reports the parts
			a.InPool(c.change)
			for _, part := range c.parts {
				addTask(part, c.partPattern)
			}
			a.Run("sync")
			if c.change != attack {
				a.InPool(`echo more | tee photos/log >photos/raw/log`)
				a.Must("sync") // it follows the reviews of the first copies
			}
			hasAlarm := func() bool {
				status, _, _ := a.Run("status", "--json")
				return strings.Contains(status, "guard.mass_change")
			}
			if c.change == attack {
				a.Eventually(lab.Patience, "the guard raises the alarm", hasAlarm)
				a.Must("rollback", "tank:photos", "--before-alarm", "--yes")
				a.InPool(`diff -r good photos`)
				a.Must("sync")
				holder := map[string]*lab.Appliance{"usb": a, "nas-b": nodes[1]}[c.place]
				holder.Must("acknowledge", "photos@nas-a")
				// The replica of the part has never had the good files, so it cannot confirm the rollback.
				holder.Must("acknowledge", c.parts[len(c.parts)-1]+"@nas-a")
				a.Must("sync")
			}
			if hasAlarm() {
				t.Errorf("an alarm remains:\n%s", a.Must("status", "--verbose"))
			}
		})
	}
}
