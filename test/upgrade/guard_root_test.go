//go:build root

package upgrade

import (
	"os"
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/chores"
	"btrmesh/test/support/lab"
)

const (
	officeFiles   = 600
	attackedFiles = 24  // enough for evidence, and far below the threshold of the count
	choreFiles    = 300 // above that threshold

	accusation = "possible ransomware"
)

// office is a share that nas-a copies to nas-b.
type office struct {
	t              *testing.T
	source, target *lab.Appliance
	path           string
	files          []string
}

// newOffice starts the named appliances with the previous release.
func newOffice(t *testing.T, old ...string) office {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	o := office{t: t, source: l.Nodes[0], target: l.Nodes[1], path: l.Nodes[0].Share("office")}
	o.files = o.fill(o.path, officeFiles)
	for _, a := range l.Nodes {
		if slices.Contains(old, a.Name) {
			a.StartRelease(lab.PreviousRelease())
		} else {
			a.Start()
		}
	}
	lab.Pair(o.source, o.target)
	o.source.Must("protect", "--yes")
	o.source.Must("sync")
	return o
}

func (o office) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o office) fill(dir string, count int) []string {
	o.t.Helper()
	paths, err := chores.Fill(dir, count)
	o.must(err)
	return paths
}

// doChore fills a folder and empties it, with a copy after each step.
func (o office) doChore() {
	o.t.Helper()
	o.fill(o.path+"/inbox", choreFiles)
	o.source.Must("sync")
	o.must(os.RemoveAll(o.path + "/inbox"))
	o.source.Must("sync")
}

// attack damages a few files in all folders.
func (o office) attack() {
	o.t.Helper()
	var victims []string
	for i := range attackedFiles {
		victims = append(victims, o.files[i*(officeFiles/attackedFiles)])
	}
	o.must(chores.Attacks()[0].Apply(victims))
	o.source.Must("sync")
}

// countPins returns the number of pins of some sort that an appliance has for the share.
func countPins(a *lab.Appliance, isOfSort func(control.Pin) bool) (count int) {
	a.T.Helper()
	for _, s := range lab.Items[control.Snapshot](a, "snapshot", "list", "office") {
		for _, c := range s.Copies {
			if c.Appliance == a.Name && slices.ContainsFunc(c.Pins, isOfSort) {
				count++
			}
		}
	}
	return count
}

func hasAlarm(p control.Pin) bool { return p.Alarm }

func isRoutine(p control.Pin) bool { return p.Routine }

func awaitAlarms(a *lab.Appliance, want int) {
	a.T.Helper()
	a.Eventually(lab.Patience, "its own alarms", func() bool { return countPins(a, hasAlarm) == want })
}

// awaitCause returns a warning or notice that satisfies a condition.
func awaitCause(a *lab.Appliance, what string, is func(control.Cause) bool) control.Cause {
	a.T.Helper()
	var causes []control.Cause
	defer func() {
		if a.T.Failed() {
			a.T.Logf("%s shows %+v", a.Name, causes)
		}
	}()
	a.Eventually(2*lab.Patience, what, func() bool { // news may take 30 seconds
		causes = lab.JSONOf[control.Status](a.T, a.Must("status", "--json")).Causes
		return slices.ContainsFunc(causes, is)
	})
	return causes[slices.IndexFunc(causes, is)]
}

func isMassChange(c control.Cause) bool { return c.Code == "guard.mass_change" }

func isAccusation(c control.Cause) bool {
	return isMassChange(c) && strings.HasPrefix(c.Text.String(), accusation)
}

func isRaisedBy(holder *lab.Appliance) func(control.Cause) bool {
	return func(c control.Cause) bool {
		return slices.ContainsFunc(c.Alarms, func(a control.Alarm) bool { return a.Holder == holder.Name })
	}
}

// paste runs the hints of an appliance that contain text. Those for the other one come from its own status, as the manual says.
func (o office) paste(a *lab.Appliance, warning control.Cause, text string) {
	o.t.Helper()
	hints := slices.DeleteFunc(warning.Hints.Strings(), func(hint string) bool { return !strings.Contains(hint, text) })
	if len(hints) == 0 {
		o.t.Fatalf("no hint contains %q: %q", text, warning.Hints)
	}
	for _, hint := range hints {
		intro, command, _ := strings.Cut(hint, "sudo btrmesh ")
		switch {
		case a == o.source && strings.Contains(intro, "on "+o.target.Name):
			o.paste(o.target, awaitCause(o.target, "its own alarm", isMassChange), text)
		case a == o.source || !strings.Contains(intro, "on "+o.source.Name):
			lab.MustRun(o.t, "sh", "-c", `"$0" --socket "$1" --yes `+command, a.Binary, a.Socket())
		}
	}
}

// undoAttack follows the hints of the source, and expects the files with the digest good.
func (o office) undoAttack(good btrfstest.Tree) {
	o.t.Helper()
	o.paste(o.source, awaitCause(o.source, "the target's alarm", isRaisedBy(o.target)), "--before-alarm")
	lab.WantDigest(o.t, "the rollback", o.path, good)
	o.source.Must("sync")
	o.paste(o.source, awaitCause(o.source, "the alarm after the rollback", isMassChange), "acknowledge")
	o.source.Must("sync")
	lab.WantShares("safe", o.source, o.target)
	lab.WantSame(o.t, o.path, o.target.Newest(o.source.Name, "office"))
}

//test:full
func TestGuard_FindsAttackWithPreviousReleaseOnEitherSide(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"nas-a", "nas-b"} {
		t.Run(old, func(t *testing.T) {
			t.Parallel()
			o := newOffice(t, old)
			good := lab.DigestOf(t, o.path)
			o.attack()
			awaitCause(o.target, accusation, isAccusation)
			o.undoAttack(good)
		})
	}
}

//test:full
func TestUpgrade_KeepsRoutineAndEvidence(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "nas-a", "nas-b")
	both := []*lab.Appliance{o.source, o.target}
	o.doChore()
	for _, a := range both {
		awaitAlarms(a, 1)
	}
	for _, a := range both {
		a.Must("acknowledge", "office", "--from", o.source.Name, "--routine", "--yes")
	}
	o.doChore()
	good := lab.DigestOf(t, o.path)
	o.attack()
	for _, a := range both {
		awaitAlarms(a, 1)
		awaitCause(a, accusation, isAccusation)
		if got := countPins(a, isRoutine); got != 1 {
			t.Fatalf("%s has %d routine pins, want 1", a.Name, got)
		}
	}

	isGuard := func(p control.Pin) bool { return p.Kind == control.PinGuard }
	for _, a := range both {
		pins := countPins(a, isGuard)
		a.Upgrade()
		awaitAlarms(a, 1)
		if got := countPins(a, isGuard); got != pins {
			t.Errorf("the upgrade kept %d of the guard's %d pins on %s", got, pins, a.Name)
		}
	}
	o.source.Eventually(lab.Patience, "the target is back", func() bool { return o.source.Pings(o.target) == nil })
	o.undoAttack(good)
}
