//go:build root

package upgrade

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/chores"
	"btrmesh/test/support/lab"
)

// The release in these tests is the last whose guard only counts files.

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

// newOffice starts the named appliances with the release.
func newOffice(t *testing.T, old ...string) office {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	o := office{t: t, source: l.Nodes[0], target: l.Nodes[1], path: l.Nodes[0].Share("office")}
	o.files = o.fill(o.path, officeFiles)
	for _, a := range l.Nodes {
		if slices.Contains(old, a.Name) {
			a.StartRelease(lab.Release6018cfc7)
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
	return isMassChange(c) && strings.HasPrefix(c.Text, accusation)
}

func isRaisedBy(holder *lab.Appliance) func(control.Cause) bool {
	return func(c control.Cause) bool {
		return slices.ContainsFunc(c.Alarms, func(a control.Alarm) bool { return a.Holder == holder.Name })
	}
}

// paste runs the hints of the source that contain text.
func (o office) paste(warning control.Cause, text string) {
	o.t.Helper()
	hints := slices.DeleteFunc(slices.Clone(warning.Hints), func(hint string) bool { return !strings.Contains(hint, text) })
	if len(hints) == 0 {
		o.t.Fatalf("no hint contains %q: %q", text, warning.Hints)
	}
	for _, hint := range hints {
		intro, command, _ := strings.Cut(hint, "sudo btrmesh ")
		a := o.source
		if strings.Contains(intro, "on "+o.target.Name) {
			a = o.target
		}
		lab.MustRun(o.t, "sh", "-c", `"$0" --socket "$1" --yes `+command, a.Binary, a.Socket())
	}
}

func (o office) wantHealth() {
	o.t.Helper()
	o.source.Must("sync")
	lab.WantShares("safe", o.source, o.target)
	lab.WantSame(o.t, o.path, o.target.Newest(o.source.Name, "office"))
}

//test:full
func TestGuard_SourceRemembersRoutineForOlderTarget(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "nas-b")
	o.doChore()
	awaitAlarms(o.target, 1)
	awaitCause(o.source, "the target's alarm", isRaisedBy(o.target))
	if stdout, stderr, exit := o.source.Run("status", "--check"); exit == 0 || strings.Contains(stdout+stderr, "ransomware") {
		t.Errorf("want a neutral warning, got exit %d:\n%s%s", exit, stdout, stderr)
	}
	o.source.Must("acknowledge", "office", "--routine", "--yes")
	o.source.Must("status", "--check")

	// The target repeats its alarm each time, and its owner never answers.
	for round := 2; round <= model.MaxAlarms-1; round++ {
		o.doChore()
		awaitAlarms(o.target, round)
		o.source.Must("sync")
		o.source.Must("status", "--check")
	}
	o.target.Must("acknowledge", "--yes")
	o.source.Eventually(2*lab.Patience, "the notice ends", func() bool {
		return !strings.Contains(o.source.Must("status", "--json"), "guard.accepted")
	})
	o.doChore()
	awaitAlarms(o.target, 1)
	awaitCause(o.source, "the notice about the target's alarm", func(c control.Cause) bool { return c.Code == "guard.accepted" })
	if status := o.source.Must("status", "--check", "--json"); strings.Contains(status, "guard.mass_change") {
		t.Errorf("the routine change raises a warning: %s", status)
	}
}

//test:full
func TestGuard_SourceFindsAttackThatOlderTargetMisses(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "nas-b")
	o.doChore()
	awaitAlarms(o.target, 1)
	good := lab.DigestOf(t, o.path)
	o.attack()
	both := awaitCause(o.source, accusation, func(c control.Cause) bool { return isAccusation(c) && isRaisedBy(o.target)(c) })
	if strings.Contains(both.Text+strings.Join(both.Hints, " "), "inbox") {
		t.Errorf("the accusation points to the folder of the chore: %s %q", both.Text, both.Hints)
	}
	if got := countPins(o.target, hasAlarm); got != 1 {
		t.Fatalf("the target has %d alarms, want only that of the chore", got)
	}

	o.target.Must("acknowledge", "--yes")
	o.source.Must("sync")
	warning := awaitCause(o.source, "the end of only the target's alarm", func(c control.Cause) bool {
		return isAccusation(c) && !isRaisedBy(o.target)(c)
	})
	o.paste(warning, "--before-alarm")
	lab.WantDigest(t, "the rollback", o.path, good)
	o.source.Must("sync")
	o.paste(awaitCause(o.source, "the alarm after the rollback", isMassChange), "acknowledge")
	o.wantHealth()
}

//test:full
func TestGuard_TargetFindsAttackThatOlderSourceMisses(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "nas-a")
	good := lab.DigestOf(t, o.path)
	o.attack()
	awaitCause(o.target, accusation, isAccusation)
	o.paste(awaitCause(o.source, "the target's alarm", isMassChange), "--before-alarm")
	lab.WantDigest(t, "the rollback", o.path, good)
	o.source.Must("sync")
	o.paste(awaitCause(o.source, "the alarm after the rollback", isMassChange), "acknowledge")
	o.wantHealth()
}

//test:full
func TestDowngrade_KeepsRoutineAndEvidence(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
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
		a.Kill(syscall.SIGTERM)
		a.StartRelease(lab.Release6018cfc7)
		awaitAlarms(a, 1)
		if got := countPins(a, isGuard); got != pins {
			t.Errorf("the release lists %d of the guard's %d pins on %s", got, pins, a.Name)
		}
	}
	o.source.Eventually(lab.Patience, "the target is back", func() bool { return o.source.Pings(o.target) == nil })
	o.paste(awaitCause(o.source, "the alarm", isRaisedBy(o.target)), "--before-alarm")
	lab.WantDigest(t, "the rollback", o.path, good)
	o.source.Must("sync")
	o.paste(awaitCause(o.source, "the alarm after the rollback", isMassChange), "acknowledge")
	o.wantHealth()
}
