//go:build root

package restore

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

// inPlaceTree is the subvolumes of the share that these tests change.
var inPlaceTree = []string{"photos", "photos/raw"}

// newInPlaceLab protects a tree of random files on nas-a, as the quick start does. It returns a separate mount of
// the share, through which a swapped subvolume would still show the old files.
func newInPlaceLab(t *testing.T) (a, b *lab.Appliance, mount string) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.MakeShares(inPlaceTree...)
	for _, name := range inPlaceTree {
		lab.MustRun(t, "mkdir", filepath.Join(a.Pool.Path(), name, "files"))
	}
	mutateTree(a, 1)
	a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	runTree(a, "photos-nas-b")
	return a, b, mountShare(a, "photos")
}

func mountShare(a *lab.Appliance, share string) string {
	a.T.Helper()
	device, err := exec.Command("findmnt", "-no", "SOURCE", a.Pool.Path()).Output()
	if err != nil {
		a.T.Fatal(err)
	}
	mount := a.T.TempDir()
	lab.MustRun(a.T, "mount", "-o", "subvol="+share, strings.TrimSpace(string(device)), mount)
	a.T.Cleanup(func() { lab.MustRun(a.T, "umount", mount) })
	return mount
}

func mutateTree(a *lab.Appliance, seed uint64) {
	a.T.Helper()
	for i, name := range inPlaceTree {
		if err := btrfstest.Mutate(filepath.Join(a.Pool.Path(), name, "files"), 2*seed+uint64(i), 300); err != nil {
			a.T.Fatal(err)
		}
	}
}

// runTree replicates the share of a task with its nested subvolumes, and returns the name of the snapshot.
func runTree(a *lab.Appliance, task string) string {
	a.T.Helper()
	a.Must("task", "run", task, "--wait")
	return lab.JSONOf[control.Task](a.T, a.Must("task", "show", task, "--json")).Base
}

// killer kills a daemon at a random point of a command.
type killer struct {
	*lab.Appliance
	took map[string]time.Duration // by command, without a kill
}

// complete runs a command to its end. From the second call with a command on, it kills the daemon during a first
// attempt, restarts it, and repeats the command.
func (k killer) complete(name string, args ...string) {
	k.T.Helper()
	args = append(args, "--yes")
	if took, isMeasured := k.took[name]; isMeasured {
		client := exec.Command(k.Binary, append([]string{"--socket", k.Socket()}, args...)...)
		if err := client.Start(); err != nil {
			k.T.Fatal(err)
		}
		delay := rand.N(took)
		<-time.After(delay)
		k.Kill(syscall.SIGKILL)
		k.T.Logf("killed the %s after %v of %v: %v", name, delay, took, client.Wait())
		k.Start()
		k.Eventually(lab.Patience, "the other appliance is back", func() bool {
			_, _, code := k.Run("ping", "nas-b")
			return code == 0
		})
		k.Must(args...)
		return
	}
	began := time.Now()
	k.Must(args...)
	k.took[name] = time.Since(began)
}

//test:long
func TestRollback_SurvivesKillsAndShowsThroughASeparateMount(t *testing.T) {
	t.Parallel()
	a, b, mount := newInPlaceLab(t)
	k := killer{a, map[string]time.Duration{}}
	for round := range uint64(testtier.Choose(5, 40)) {
		good := runTree(a, "photos-nas-b")
		before := lab.DigestOf(t, mount)
		for run := range round % 4 { // after three runs, only nas-b has the snapshot
			mutateTree(a, 100*round+run+10)
			runTree(a, "photos-nas-b")
		}
		mutateTree(a, 100*round+20)
		changed := lab.DigestOf(t, mount)

		k.complete("rollback", "rollback", "photos", "--to", good)
		lab.WantDigest(t, "the rollback", mount, before)
		runTree(a, "photos-nas-b")
		lab.WantSame(t, filepath.Join(mount, "files"), filepath.Join(b.Newest("nas-a", "photos"), "files"))
		// By now the local snapshot is pruned. A second rollback to the target's copy would be the one to undo.
		a.Must("rollback", "photos", "--to", good, "--yes")

		k.complete("undo", "rollback", "photos", "--undo")
		lab.WantDigest(t, "the undo", mount, changed)
	}
}

//test:long
func TestFailback_SurvivesKillsAndShowsThroughASeparateMount(t *testing.T) {
	t.Parallel()
	a, b, mount := newInPlaceLab(t)
	a.Must("pool", "allow", "tank", "nas-b")
	k := killer{a, map[string]time.Duration{}}
	away := filepath.Join(b.Pool.Path(), "photos")
	for round := range uint64(testtier.Choose(4, 30)) {
		mutateTree(a, 100*round+10) // this never reaches nas-b
		b.Must("failover", "--all", "--from", "nas-a", "--yes")
		mutateTree(b, 100*round+20)
		b.Must("handover", "--all", "--to", "nas-a")

		k.complete("failback", "failback", "--all", "--from", "nas-b")
		lab.WantDigest(t, "the failback", mount, lab.DigestOf(t, away))
		mutateTree(a, 100*round+30)
		runTree(a, "photos-nas-b")
		lab.WantSame(t, filepath.Join(mount, "raw/files"), filepath.Join(b.Newest("nas-a", "photos%2Fraw"), "files"))
	}
}

// sentSince returns the stream bytes of the runs of a task after the given one.
func sentSince(a *lab.Appliance, task string, number uint64) (bytes int64) {
	for _, run := range a.Sends(task) {
		if run.Number > number {
			bytes += run.StreamBytes
		}
	}
	return bytes
}

//test:long
func TestRollback_AfterRansomwareSendsAlmostNothing(t *testing.T) {
	t.Parallel()
	for name, laterRuns := range map[string]int{"local snapshot": 0, "fetched snapshot": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, share := lab.TwoPaired(t)
			lab.FillDocuments(t, share, "")
			lab.Fill(t, share, "spared", 64<<20)
			a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
			runTree(a, "photos-nas-b")
			before := lab.DigestOf(t, share)
			good := lab.Items[control.Snapshot](a, "snapshot", "list", "photos")[0].Name
			lab.FillDocuments(t, share, ".locked")
			runTree(a, "photos-nas-b")
			if laterRuns > 0 { // so that only the target keeps it
				a.Must("snapshot", "unpin", "photos", good)
			}
			for run := range laterRuns {
				lab.Fill(t, share, fmt.Sprint("note", run), 1<<20)
				runTree(a, "photos-nas-b")
			}
			alarms := func() (count int) {
				for _, warning := range lab.JSONOf[control.Status](t, b.Must("status", "--json")).Warnings {
					if warning.Code == "guard.mass_change" {
						count++
					}
				}
				return count
			}
			b.Eventually(lab.Patience, "the guard raises the alarm", func() bool { return alarms() == 1 })
			last := a.Sends("photos-nas-b")[0].Number

			out := a.Must("rollback", "--before-alarm", "--yes")
			lab.WantDigest(t, "the rollback", share, before)
			runTree(a, "photos-nas-b")
			lab.WantEqual(a, b, "photos-nas-b", "photos")
			sent := sentSince(a, "photos-nas-b", last)
			t.Logf("sent %d bytes for %d restored bytes after:\n%s", sent, lab.AttackedBytes, out)
			if sent == 0 || sent > lab.AttackedBytes/100 {
				t.Errorf("the next run sent %d bytes, want under 1%% of %d", sent, lab.AttackedBytes)
			}
			for _, fetch := range lab.Items[control.Run](a, "history", "--receive") {
				if fetch.StreamBytes > lab.AttackedBytes*11/10 {
					t.Errorf("the fetch took %d bytes, want only the attacked files", fetch.StreamBytes)
				}
			}
			lab.Fill(t, share, "later", 1<<20)
			runTree(a, "photos-nas-b") // the guard has reviewed the rollback once this is committed
			if count := alarms(); count != 1 {
				t.Errorf("there are %d alarms after the rollback, want only the first", count)
			}
		})
	}
}

//test:full
func TestFailback_SendsNothingBackThatTheTargetWrote(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	lab.Fill(t, share, "old", 16<<20)
	a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	runTree(a, "photos-nas-b")
	last := a.Sends("photos-nas-b")[0].Number
	a.Kill(syscall.SIGKILL)
	t.Log(b.Must("failover", "--all", "--from", "nas-a", "--yes"))
	away := filepath.Join(b.Pool.Path(), "photos")
	lab.FillDocuments(t, away, "")
	a.Start()
	b.Eventually(lab.Patience, "nas-a is back", func() bool { return b.Pings(a) == nil })

	t.Log(b.Must("handover", "--all", "--to", "nas-a"))
	t.Log(a.Must("failback", "--all", "--from", "nas-b", "--yes"))
	lab.WantDigest(t, "the failback", share, lab.DigestOf(t, away))
	lab.WantEqual(a, b, "photos-nas-b", "photos")
	if sent := sentSince(a, "photos-nas-b", last); sent == 0 || sent > lab.AttackedBytes/100 {
		t.Errorf("the next run sent %d bytes, want under 1%% of %d", sent, lab.AttackedBytes)
	}
	lab.WantShares("safe", a, b)
}

//test:full
func TestRollback_StopsForAnOpenWriter(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	good := runTree(a, "photos-nas-b")
	file, err := os.Create(filepath.Join(share, "open"))
	if err != nil {
		t.Fatal(err)
	}
	a.Refuses(problem.ExitConflict, "open for writing", "rollback", "photos", "--to", good, "--yes")
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	a.Must("rollback", "photos", "--to", good, "--yes")
	if _, err := os.Stat(file.Name()); err == nil {
		t.Error("the file is still there")
	}
}

// The outer subvolume does not change between the first alarm and the second.
//
//test:long
func TestRollback_BeforeTwoAlarmsChangesNothingWhenRepeated(t *testing.T) {
	t.Parallel()
	a, _, mount := newInPlaceLab(t)
	change := func(script string) {
		lab.MustRun(t, "bash", "-ec", `cd "$0"; `+script, a.Pool.Path())
		a.Must("sync")
	}
	change(`mkdir photos/raw/sub; for i in $(seq 900); do seq $i >photos/raw/sub/$i; seq $i >photos/$i; done`)
	change(`mv photos/raw/sub .`)
	change(`mv sub photos/raw; echo work >photos/raw/honest`)
	change(`for file in photos/[0-9]* photos/raw/sub/*; do echo encrypted >$file; done`)
	a.Eventually(lab.Patience, "the alarms of both subvolumes", func() bool {
		return strings.Count(a.Must("status", "--verbose"), "mass change") >= len(inPlaceTree)
	})
	a.Must("rollback", "--before-alarm", "--yes")
	if text := lab.ReadText(t, filepath.Join(mount, "raw", "sub", "2")); text != "1\n2\n" {
		t.Fatalf("a file of the nested subvolume has %q after the rollback", text)
	}
	change(`echo work >photos/later`)
	want := lab.DigestOf(t, mount)
	a.Must("rollback", "--before-alarm", "--yes")
	lab.WantDigest(t, "a repeated rollback", mount, want)
}

//test:full
func TestRollback_BeforeAlarmOffersSmallShare(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	inPool := func(script string) { lab.MustRun(t, "bash", "-ec", `cd "$0"; `+script, a.Pool.Path()) }
	inPool(`btrfs subvolume create videos; for file in photos/{1..40} videos/{1..9}; do echo good >$file; done`)
	a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	a.Must("sync")
	videos := filepath.Join(a.Pool.Path(), "videos")
	want := lab.DigestOf(t, videos)
	inPool(`for file in photos/{1..40} videos/{1..9}; do echo encrypted >$file.locked; rm $file; done`)
	a.Must("sync")
	plan := a.Must("rollback", "--before-alarm", "--dry-run")
	_, hint, isOffered := strings.Cut(plan, "not your work, run: sudo btrmesh ")
	if !isOffered {
		t.Fatalf("the plan does not offer videos:\n%s", plan)
	}
	hint, _, _ = strings.Cut(hint, "\n")
	a.Must(append(strings.Fields(hint), "--yes")...)
	lab.WantDigest(t, "the hint", videos, want)
}
