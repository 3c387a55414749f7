//go:build root

package replicate

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// makeImage creates a share with large files and many small ones.
func makeImage(a *lab.Appliance) string {
	a.T.Helper()
	image := a.Share("image")
	for i := range 5 {
		lab.Fill(a.T, image, fmt.Sprint("large", i), 4<<20)
	}
	for i := range 1000 {
		if err := os.WriteFile(fmt.Sprint(image, "/small", i), []byte(strings.Repeat(fmt.Sprint(i), 300)), 0o644); err != nil {
			a.T.Fatal(err)
		}
	}
	return image
}

// cloneImage snapshots image under each name, and then changes all of them at once.
func cloneImage(a *lab.Appliance, image string, names ...string) {
	a.T.Helper()
	for _, name := range names {
		lab.MustRun(a.T, "btrfs", "subvolume", "snapshot", image, a.Pool.Path()+"/"+name)
	}
	for _, name := range names {
		lab.Fill(a.T, a.Pool.Path()+"/"+name, "own", 1<<20)
	}
}

// linkInEach makes shares unfit as each other's parents.
func linkInEach(a *lab.Appliance, shares ...string) {
	a.T.Helper()
	for _, name := range shares {
		if err := os.Symlink(name, a.Pool.Path()+"/"+name+"/link"); err != nil {
			a.T.Fatal(err)
		}
	}
}

// usedBytes returns the data and metadata in a's pool, without their redundant copies and the reserve file.
func usedBytes(a *lab.Appliance) (used float64) {
	a.T.Helper()
	if reserve, err := os.Stat(a.Pool.Path() + "/.btrmesh/reserve"); err == nil {
		used -= float64(reserve.Size())
	}
	lab.MustRun(a.T, "btrfs", "filesystem", "sync", a.Pool.Path())
	out, err := exec.Command("btrfs", "filesystem", "df", "--raw", a.Pool.Path()).Output()
	if err != nil {
		a.T.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		var bytes float64
		if _, err := fmt.Sscanf(line[strings.LastIndex(line, "=")+1:], "%f", &bytes); err != nil {
			a.T.Fatalf("%q: %v", line, err)
		}
		used += bytes
	}
	return used
}

func awaitCopies(a *lab.Appliance, tasks int) {
	a.T.Helper()
	a.Eventually(4*lab.Patience, "every share has its copy", func() bool {
		done := 0
		for _, t := range lab.Items[control.Task](a, "task", "list") {
			if t.State == control.StateOK {
				done++
			}
		}
		return done == tasks
	})
}

//test:long
func TestRelatives_TakeTheSpaceOfTheSource(t *testing.T) {
	t.Parallel()
	for name, readOnly := range map[string]bool{"image with a task": false, "read-only image": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b")
			a, b := l.Nodes[0], l.Nodes[1]
			image, shares := makeImage(a), []string{"c1", "c2", "c3", "c4"}
			cloneImage(a, image, shares...)
			if readOnly {
				lab.MustRun(t, "btrfs", "property", "set", image, "ro", "true")
			} else {
				linkInEach(a, shares...)
				shares = append(shares, "image")
			}
			source := usedBytes(a)
			a.Start()
			b.Start()
			lab.Pair(a, b)
			a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
			awaitCopies(a, len(shares))

			target := usedBytes(b)
			t.Logf("%.1f MiB on the source, %.1f MiB on the target: %.2f times", source/(1<<20), target/(1<<20), target/source)
			if target > 1.2*source {
				t.Errorf("the target uses %.2f times the space of the source", target/source)
			}
			for _, share := range shares {
				lab.WantEqual(a, b, share+"-nas-b", share)
			}

			// The replicas do not depend on each other.
			a.Must("task", "archive", "c1-nas-b")
			b.Must("replica", "delete", "c1@nas-a", "--yes")
			lab.Fill(t, a.Pool.Path()+"/c2", "later", 1<<20)
			a.Must("task", "run", "c2-nas-b", "--wait")
			lab.WantEqual(a, b, "c2-nas-b", "c2")
			b.Must("verify", "c2@nas-a", "--deep")
		})
	}
}

//test:full
func TestRelatives_UnknownDamageLeadsToPlainData(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	lab.Fill(t, share, "large", 1<<20)
	cloneImage(a, share, "clone")
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	awaitCopies(a, 1)
	btrfstest.CorruptAt(t, b.Pool, b.Newest("nas-a", "photos")+"/large", 0)
	a.Must("task", "add", "clone", "--to", "nas-b", "--every", "1h")
	a.Eventually(4*lab.Patience, "the clone has its copy", func() bool {
		_, _, code := a.Run("task", "run", "clone-nas-b", "--wait")
		return code == 0
	})
	lab.WantEqual(a, b, "clone-nas-b", "clone")
	if history := a.Must("task", "history", "clone-nas-b", "--json"); !strings.Contains(history, "damaged in the replica photos@nas-a") {
		t.Errorf("the history does not name the damaged replica:\n%s", history)
	}
}

//test:full
func TestRelatives_InterruptedFirstCopyResumes(t *testing.T) {
	t.Parallel()
	for name, base := range map[string]string{"parent": "photos", "clone source": "sibling"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, share := lab.TwoPaired(t)
			lab.Fill(t, share, "large", 16<<20)
			cloneImage(a, share, "sibling", "clone")
			linkInEach(a, "sibling", "clone")
			lab.Fill(t, a.Pool.Path()+"/clone", "own", 8<<20)
			a.Must("task", "add", base, "--to", "nas-b", "--every", "1h")
			awaitCopies(a, 1)
			a.Must("task", "add", "clone", "--to", "nas-b", "--every", "1h", "--bwlimit", "2M")
			a.Eventually(lab.Patience, "the target has staged data", func() bool {
				out, _ := exec.Command("find", b.Pool.Path()+"/.btrmesh/incoming", "-name", "own", "-size", "+1M").Output()
				return len(out) > 0
			})
			a.Upgrade() // a restart
			b.WaitForCheckpoint()
			a.Must("task", "edit", "clone-nas-b", "--bwlimit", "off")
			a.Must("task", "run", "clone-nas-b", "--wait")
			lab.WantEqual(a, b, "clone-nas-b", "clone")
			got := replicaSidecar(b, "clone")
			if got.ResumedBytes == 0 || got.StreamBytes > 10<<20 {
				t.Errorf("a stream of %d bytes resumed at %d", got.StreamBytes, got.ResumedBytes)
			}
		})
	}
}

// The only common snapshot is of a share that was written at the same time as the one that replaces it.
//
//test:full
func TestRun_ReplacedShareIsNoBlindParent(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	lab.Fill(t, share, "large", 8<<20)
	lab.MustRun(t, "btrfs", "subvolume", "snapshot", share, a.Pool.Path()+"/trial")
	linkInEach(a, "photos", "trial")
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	awaitCopies(a, 1)
	lab.MustRun(t, "btrfs", "subvolume", "delete", share)
	lab.MustRun(t, "mv", a.Pool.Path()+"/trial", share)
	a.Must("task", "run", "photos-nas-b", "--wait")
	if target, err := os.Readlink(b.Newest("nas-a", "photos") + "/link"); err != nil || target != "trial" {
		t.Errorf("the replica's link points to %q, %v", target, err)
	}
	lab.WantEqual(a, b, "photos-nas-b", "photos")
	if sent := replicaSidecar(b, "photos").StreamBytes; sent > 2<<20 {
		t.Errorf("%d bytes were sent", sent)
	}
}

func replicaSidecar(a *lab.Appliance, share string) (s receive.Sidecar) {
	a.T.Helper()
	text, err := os.ReadFile(a.Pool.Path() + "/.btrmesh/replicas/nas-a/" + share + "/latest/../snapshot.json")
	if err := errors.Join(err, json.Unmarshal(text, &s)); err != nil {
		a.T.Fatal(err)
	}
	return s
}

//test:full
func TestRelease_TargetGetsRelatives(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.StartRelease(lab.PreviousRelease())
	lab.Pair(a, b)
	_, image := a.Replicates("image", b)
	cloneImage(a, image, "clone")
	a.Must("task", "add", "clone", "--to", "nas-b", "--every", "1h")
	awaitCopies(a, 2)
	lab.WantEqual(a, b, "clone-nas-b", "clone")
}
