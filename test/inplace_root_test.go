//go:build root

package test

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

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// inPlaceTree is the subvolumes of the share that these tests change.
var inPlaceTree = []string{"photos", "photos/raw"}

// newInPlaceLab protects a tree of random files on nas-a, as the quick start does. It returns a separate mount of
// the share, through which a swapped subvolume would still show the old files.
func newInPlaceLab(t *testing.T) (a, b *appliance, mount string) {
	t.Helper()
	l := newLab(t, "nas-a", "nas-b")
	a, b = l.nodes[0], l.nodes[1]
	a.start()
	b.start()
	pair(a, b)
	a.makeShares(inPlaceTree...)
	for _, name := range inPlaceTree {
		mustRun(t, "mkdir", filepath.Join(a.pool.Path(), name, "files"))
	}
	a.mutateTree(1)
	a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	a.runTree("photos-nas-b")
	return a, b, a.mountShare("photos")
}

func (a *appliance) mountShare(share string) string {
	a.t.Helper()
	device, err := exec.Command("findmnt", "-no", "SOURCE", a.pool.Path()).Output()
	if err != nil {
		a.t.Fatal(err)
	}
	mount := a.t.TempDir()
	mustRun(a.t, "mount", "-o", "subvol="+share, strings.TrimSpace(string(device)), mount)
	a.t.Cleanup(func() { mustRun(a.t, "umount", mount) })
	return mount
}

func (a *appliance) mutateTree(seed uint64) {
	a.t.Helper()
	for i, name := range inPlaceTree {
		if err := btrfstest.Mutate(filepath.Join(a.pool.Path(), name, "files"), 2*seed+uint64(i), 300); err != nil {
			a.t.Fatal(err)
		}
	}
}

// runTree replicates the share of a task with its nested subvolumes, and returns the name of the snapshot.
func (a *appliance) runTree(task string) string {
	a.t.Helper()
	a.must("task", "run", task, "--wait")
	return jsonOf[control.Task](a.t, a.must("task", "show", task, "--json")).Base
}

func digestOf(tb testing.TB, dir string) btrfstest.Tree {
	tb.Helper()
	tree, err := btrfstest.Digest(dir)
	if err != nil {
		tb.Fatal(err)
	}
	return tree
}

func wantDigest(tb testing.TB, after, dir string, want btrfstest.Tree) {
	tb.Helper()
	if got := digestOf(tb, dir); got.Sum() != want.Sum() {
		tb.Fatalf("the share differs after %s:\n%s", after, btrfstest.Diff(want, got))
	}
}

// killer kills a daemon at a random point of a command.
type killer struct {
	*appliance
	took map[string]time.Duration // by command, without a kill
}

// complete runs a command to its end. From the second call with a command on, it kills the daemon during a first
// attempt, restarts it, and repeats the command.
func (k killer) complete(name string, args ...string) {
	k.t.Helper()
	args = append(args, "--yes")
	if took, isMeasured := k.took[name]; isMeasured {
		client := exec.Command(k.binary, append([]string{"--socket", k.socket()}, args...)...)
		if err := client.Start(); err != nil {
			k.t.Fatal(err)
		}
		delay := rand.N(took)
		<-time.After(delay)
		k.kill(syscall.SIGKILL)
		k.t.Logf("killed the %s after %v of %v: %v", name, delay, took, client.Wait())
		k.start()
		k.eventually(patience, "the other appliance is back", func() bool {
			_, _, code := k.run("ping", "nas-b")
			return code == 0
		})
		k.must(args...)
		return
	}
	began := time.Now()
	k.must(args...)
	k.took[name] = time.Since(began)
}

func TestRollback_SurvivesKillsAndShowsThroughASeparateMount(t *testing.T) {
	t.Parallel()
	a, b, mount := newInPlaceLab(t)
	k := killer{a, map[string]time.Duration{}}
	for round := range uint64(inLongForm(5, 40)) {
		good := a.runTree("photos-nas-b")
		before := digestOf(t, mount)
		for run := range round % 4 { // after three runs, only nas-b has the snapshot
			a.mutateTree(100*round + run + 10)
			a.runTree("photos-nas-b")
		}
		a.mutateTree(100*round + 20)
		changed := digestOf(t, mount)

		k.complete("rollback", "rollback", "photos", "--to", good)
		wantDigest(t, "the rollback", mount, before)
		a.runTree("photos-nas-b")
		wantSame(t, filepath.Join(mount, "files"), filepath.Join(b.newest("nas-a", "photos"), "files"))
		// By now the local snapshot is pruned. A second rollback to the target's copy would be the one to undo.
		a.must("rollback", "photos", "--to", good, "--yes")

		k.complete("undo", "rollback", "photos", "--undo")
		wantDigest(t, "the undo", mount, changed)
	}
}

func TestFailback_SurvivesKillsAndShowsThroughASeparateMount(t *testing.T) {
	t.Parallel()
	a, b, mount := newInPlaceLab(t)
	a.must("pool", "allow", "tank", "nas-b")
	k := killer{a, map[string]time.Duration{}}
	away := filepath.Join(b.pool.Path(), "photos")
	for round := range uint64(inLongForm(4, 30)) {
		a.mutateTree(100*round + 10) // this never reaches nas-b
		b.must("failover", "--all", "--from", "nas-a", "--yes")
		b.mutateTree(100*round + 20)
		b.must("handover", "--all", "--to", "nas-a")

		k.complete("failback", "failback", "--all", "--from", "nas-b")
		wantDigest(t, "the failback", mount, digestOf(t, away))
		a.mutateTree(100*round + 30)
		a.runTree("photos-nas-b")
		wantSame(t, filepath.Join(mount, "raw/files"), filepath.Join(b.newest("nas-a", "photos%2Fraw"), "files"))
	}
}

// sentSince returns the stream bytes of the runs of a task after the given one.
func (a *appliance) sentSince(task string, number uint64) (bytes int64) {
	for _, run := range a.sends(task) {
		if run.Number > number {
			bytes += run.StreamBytes
		}
	}
	return bytes
}

const (
	attackedFiles = 40
	attackedBytes = attackedFiles << 20
)

func fillDocuments(tb testing.TB, dir, suffix string) {
	tb.Helper()
	for i := range attackedFiles {
		if err := os.RemoveAll(filepath.Join(dir, fmt.Sprint("doc", i))); err != nil {
			tb.Fatal(err)
		}
		fill(tb, dir, fmt.Sprint("doc", i, suffix), 1<<20)
	}
}

func TestRollback_AfterRansomwareSendsAlmostNothing(t *testing.T) {
	t.Parallel()
	for name, laterRuns := range map[string]int{"local snapshot": 0, "fetched snapshot": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, share := twoPaired(t)
			fillDocuments(t, share, "")
			fill(t, share, "spared", 64<<20)
			a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
			a.runTree("photos-nas-b")
			before := digestOf(t, share)
			fillDocuments(t, share, ".locked")
			a.runTree("photos-nas-b")
			for run := range laterRuns {
				fill(t, share, fmt.Sprint("note", run), 1<<20)
				a.runTree("photos-nas-b")
			}
			alarms := func() (count int) {
				for _, warning := range jsonOf[control.Status](t, b.must("status", "--json")).Warnings {
					if warning.Code == "guard.mass_change" {
						count++
					}
				}
				return count
			}
			b.eventually(patience, "the guard raises the alarm", func() bool { return alarms() == 1 })
			last := a.sends("photos-nas-b")[0].Number

			out := a.must("rollback", "--before-alarm", "--yes")
			wantDigest(t, "the rollback", share, before)
			a.runTree("photos-nas-b")
			wantEqual(a, b, "photos-nas-b", "photos")
			sent := a.sentSince("photos-nas-b", last)
			t.Logf("sent %d bytes for %d restored bytes after:\n%s", sent, attackedBytes, out)
			if sent == 0 || sent > attackedBytes/100 {
				t.Errorf("the next run sent %d bytes, want under 1%% of %d", sent, attackedBytes)
			}
			for _, fetch := range items[control.Run](a, "history", "--receive") {
				if fetch.StreamBytes > attackedBytes*11/10 {
					t.Errorf("the fetch took %d bytes, want only the attacked files", fetch.StreamBytes)
				}
			}
			fill(t, share, "later", 1<<20)
			a.runTree("photos-nas-b") // the guard has reviewed the rollback once this is committed
			if count := alarms(); count != 1 {
				t.Errorf("there are %d alarms after the rollback, want only the first", count)
			}
		})
	}
}

func TestFailback_SendsNothingBackThatTheTargetWrote(t *testing.T) {
	t.Parallel()
	a, b, share := twoPaired(t)
	fill(t, share, "old", 16<<20)
	a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	a.runTree("photos-nas-b")
	last := a.sends("photos-nas-b")[0].Number
	a.kill(syscall.SIGKILL)
	t.Log(b.must("failover", "--all", "--from", "nas-a", "--yes"))
	away := filepath.Join(b.pool.Path(), "photos")
	fillDocuments(t, away, "")
	a.start()
	b.eventually(patience, "nas-a is back", func() bool { return b.pings(a) == nil })

	t.Log(b.must("handover", "--all", "--to", "nas-a"))
	t.Log(a.must("failback", "--all", "--from", "nas-b", "--yes"))
	wantDigest(t, "the failback", share, digestOf(t, away))
	wantEqual(a, b, "photos-nas-b", "photos")
	if sent := a.sentSince("photos-nas-b", last); sent == 0 || sent > attackedBytes/100 {
		t.Errorf("the next run sent %d bytes, want under 1%% of %d", sent, attackedBytes)
	}
	wantShares("safe", a, b)
}

func TestRollback_StopsForAnOpenWriter(t *testing.T) {
	t.Parallel()
	a, _, share := twoPaired(t)
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	good := a.runTree("photos-nas-b")
	file, err := os.Create(filepath.Join(share, "open"))
	if err != nil {
		t.Fatal(err)
	}
	a.refuses(control.ExitConflict, "open for writing", "rollback", "photos", "--to", good, "--yes")
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	a.must("rollback", "photos", "--to", good, "--yes")
	if _, err := os.Stat(file.Name()); err == nil {
		t.Error("the file is still there")
	}
}

// The outer subvolume does not change between the first alarm and the second.
func TestRollback_BeforeTwoAlarmsChangesNothingWhenRepeated(t *testing.T) {
	t.Parallel()
	a, _, mount := newInPlaceLab(t)
	change := func(script string) {
		mustRun(t, "bash", "-ec", `cd "$0"; `+script, a.pool.Path())
		a.must("sync")
	}
	change(`mkdir photos/raw/sub; for i in $(seq 900); do seq $i >photos/raw/sub/$i; seq $i >photos/$i; done`)
	change(`mv photos/raw/sub .`)
	change(`mv sub photos/raw; echo work >photos/raw/honest`)
	change(`for file in photos/[0-9]* photos/raw/sub/*; do echo encrypted >$file; done`)
	a.eventually(patience, "the alarms of both subvolumes", func() bool {
		return strings.Count(a.must("status"), "mass change") >= len(inPlaceTree)
	})
	a.must("rollback", "--before-alarm", "--yes")
	if text := readText(t, filepath.Join(mount, "raw", "sub", "2")); text != "1\n2\n" {
		t.Fatalf("a file of the nested subvolume has %q after the rollback", text)
	}
	change(`echo work >photos/later`)
	want := digestOf(t, mount)
	a.must("rollback", "--before-alarm", "--yes")
	wantDigest(t, "a repeated rollback", mount, want)
}
