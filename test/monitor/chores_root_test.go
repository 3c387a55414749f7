//go:build root

package monitor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/chores"
	"btrmesh/test/support/lab"
)

const (
	// smallAttack is enough files for evidence, and far below the threshold of the count in a share of largeShare files.
	smallAttack = 24
	largeShare  = 300
)

// guardLab is an appliance that copies its shares to a second pool.
type guardLab struct {
	*lab.Appliance
	t *testing.T
}

func newGuardLab(t *testing.T) guardLab {
	t.Helper()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Shelf = btrfstest.NewPool(t, btrfstest.PoolOptions{Size: lab.PoolSize}).Path()
	t.Cleanup(func() { a.Kill(syscall.SIGKILL) }) // before that pool is unmounted
	a.Start()
	return guardLab{a, t}
}

func (g guardLab) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g guardLab) path(share string) string { return filepath.Join(g.Pool.Path(), share) }

func (g guardLab) fill(dir string, count int) []string {
	g.t.Helper()
	paths, err := chores.Fill(dir, count)
	g.must(err)
	return paths
}

func (g guardLab) protect() {
	g.t.Helper()
	g.Must("protect", "--to", "nas-a:usb", "--yes")
	g.Must("sync")
}

// awaitAlarms returns the warning about mass changes once it includes each share.
func (g guardLab) awaitAlarms(shares ...string) (warning control.Cause) {
	g.t.Helper()
	g.Eventually(lab.Patience, "an alarm for each of "+strings.Join(shares, ", "), func() bool {
		warning = g.massChange()
		return !slices.ContainsFunc(shares, func(share string) bool { return !slices.Contains(warning.Shares, share) })
	})
	return warning
}

// massChange returns the zero value if there is no such warning.
func (g guardLab) massChange() control.Cause {
	g.t.Helper()
	for _, c := range lab.JSONOf[control.Status](g.t, g.Must("status", "--json")).Causes {
		if c.Code == "guard.mass_change" {
			return c
		}
	}
	return control.Cause{}
}

func hasEvidenceIn(warning control.Cause, share string) bool {
	return slices.ContainsFunc(warning.Alarms, func(a control.Alarm) bool { return a.Share == share && a.Scrambled > 0 })
}

// awaitPins waits until the source and the second pool each have a guard's pin of some sort, so both have judged a change.
func (g guardLab) awaitPins(share, sort string, isOfSort func(control.Pin) bool) {
	g.t.Helper()
	g.Eventually(lab.Patience, share+" has "+sort+" in both pools", func() bool {
		pools := map[string]bool{}
		for _, s := range lab.Items[control.Snapshot](g.Appliance, "snapshot", "list", "tank:"+share) {
			for _, c := range s.Copies {
				pools[c.Pool] = pools[c.Pool] || slices.ContainsFunc(c.Pins, isOfSort)
			}
		}
		return pools["tank"] && pools["usb"]
	})
}

func (g guardLab) awaitAlarmPins(shares ...string) {
	g.t.Helper()
	for _, share := range shares {
		g.awaitPins(share, "an alarm", func(p control.Pin) bool { return p.Alarm })
	}
}

func (g guardLab) wantNoAccusation() {
	g.t.Helper()
	for _, command := range [][]string{{"status"}, {"status", "--check"}, {"status", "--json"}} {
		if stdout, stderr, _ := g.Run(command...); strings.Contains(stdout+stderr, "ransomware") {
			g.t.Fatalf("%q accuses without evidence:\n%s%s", command, stdout, stderr)
		}
	}
}

func (g guardLab) wantHealth() {
	g.t.Helper()
	g.Must("status", "--check")
	if warning := g.massChange(); warning.Code != "" {
		g.t.Fatalf("got the warning %q about %q", warning.Text, warning.Shares)
	}
}

// paste runs the first hint that contains text, as the plain status prints it.
func (g guardLab) paste(text string) {
	g.t.Helper()
	status := g.Must("status", "--verbose")
	for line := range strings.Lines(status) {
		if _, hint, isHint := strings.Cut(line, "sudo btrmesh "); isHint && strings.Contains(hint, text) {
			g.t.Log("paste: " + hint)
			lab.MustRun(g.t, "sh", "-c", `"$0" --socket "$1" --yes `+hint, g.Binary, g.Socket())
			return
		}
	}
	g.t.Fatalf("no hint contains %q:\n%s", text, status)
}

func shareFor(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "-")) }

// doChores does one round of every chore, each in its own share.
func (g guardLab) doChores(round int) {
	g.t.Helper()
	for _, c := range chores.Housekeeping() {
		g.must(c.Prepare(g.t.Context(), g.path(shareFor(c.Name)), round))
	}
	g.protect()
	for _, c := range chores.Housekeeping() {
		g.must(c.Apply(g.t.Context(), g.path(shareFor(c.Name)), round))
	}
	g.Must("sync")
}

//test:long
func TestChores_AreNeverAccusedAndSilentAfterOneAnswer(t *testing.T) {
	t.Parallel()
	g := newGuardLab(t)
	var shares []string
	for _, c := range chores.Housekeeping() {
		shares = append(shares, shareFor(c.Name))
		g.Share(shareFor(c.Name))
	}

	g.doChores(1)
	g.awaitAlarmPins(shares...)
	g.awaitAlarms(shares...)
	g.wantNoAccusation()
	for _, share := range shares {
		g.Must("acknowledge", share, "--routine", "--yes")
	}
	g.wantHealth()

	g.doChores(2)
	for _, share := range shares {
		g.awaitPins(share, "a routine pin", func(p control.Pin) bool { return p.Routine })
	}
	g.wantHealth()

	g.attackRoutineShares(shares)
}

// attackRoutineShares gives each attack that leaves evidence one of the shares, and no more files than its routine covers.
func (g guardLab) attackRoutineShares(shares []string) {
	g.t.Helper()
	attacks := slices.DeleteFunc(chores.Attacks(), func(a chores.Attack) bool { return !a.LeavesEvidence })
	victims := map[string][]string{}
	for _, share := range shares[:len(attacks)] {
		victims[share] = g.fill(g.path(share), smallAttack)
	}
	g.Must("sync")
	for i, attack := range attacks {
		share := shares[i]
		g.must(attack.Apply(victims[share]))
		g.Must("sync")
		g.awaitAlarmPins(share)
		warning := g.awaitAlarms(share)
		if !hasEvidenceIn(warning, share) || !strings.HasPrefix(warning.Text.String(), "possible ransomware") {
			g.t.Errorf("%s: got the warning %q with %+v", attack.Name, warning.Text, warning.Alarms)
		}
		wantMention(g.Appliance, "possible ransomware", "status", "tank:"+share)
	}
}

//test:full
func TestAttack_WithoutEvidenceReachesTheCount(t *testing.T) {
	t.Parallel()
	g := newGuardLab(t)
	attacks := slices.DeleteFunc(chores.Attacks(), func(a chores.Attack) bool { return a.LeavesEvidence })
	victims := map[string][]string{}
	for _, attack := range attacks {
		victims[attack.Name] = g.fill(g.Share(shareFor(attack.Name)), smallAttack)
	}
	g.protect()
	for _, attack := range attacks {
		g.must(attack.Apply(victims[attack.Name]))
	}
	g.Must("sync")
	for _, attack := range attacks {
		share := shareFor(attack.Name)
		g.awaitAlarmPins(share)
		warning := g.awaitAlarms(share)
		if !slices.ContainsFunc(warning.Alarms, func(a control.Alarm) bool { return a.Share == share && a.Lost == smallAttack }) {
			t.Errorf("%s: no alarm counts all %d files: %+v", attack.Name, smallAttack, warning.Alarms)
		}
	}
	if stdout, _, exit := g.Run("status", "--check"); exit != problem.ExitDegraded {
		t.Errorf("status --check exits with %d:\n%s", exit, stdout)
	}
}

//test:full
func TestAttack_InOneFolderIsRolledBackAlone(t *testing.T) {
	t.Parallel()
	g := newGuardLab(t)
	share := g.Share("office")
	files := g.fill(share, largeShare)
	folder := filepath.Dir(files[0])
	other := filepath.Dir(files[largeShare-1])
	g.protect()
	good := lab.DigestOf(t, folder)

	g.must(os.WriteFile(other+"/during", []byte("saved during the attack"), 0o644))
	g.must(chores.Attacks()[0].Apply(files[:smallAttack]))
	g.Must("sync")
	g.awaitAlarmPins("office")
	wantMention(g.Appliance, "possible ransomware", "status", "--verbose")
	g.must(os.WriteFile(other+"/after", []byte("saved after the alarm"), 0o644))
	g.must(os.WriteFile(files[largeShare-1], []byte("edited after the alarm"), 0o644))
	newWork := lab.DigestOf(t, other)

	g.paste("# only the folder")
	lab.WantDigest(t, "the rollback", folder, good)
	lab.WantDigest(t, "the rollback", other, newWork)

	g.Must("sync")
	if status := g.Must("status", "--verbose"); strings.Contains(status, "btrmesh rollback") {
		t.Errorf("the status still offers a rollback:\n%s", status)
	}
	g.paste("acknowledge")
	g.Must("sync")
	g.wantHealth()
	lab.WantDigest(t, "the acknowledgement", folder, good)
	lab.WantDigest(t, "the acknowledgement", other, newWork)
	lab.WantSame(t, share, filepath.Join(g.Shelf, ".btrmesh/replicas/nas-a/office/latest")+"/")
}
