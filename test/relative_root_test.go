//go:build root

package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
)

// makeImage creates a share with large files and many small ones.
func (a *appliance) makeImage() string {
	a.t.Helper()
	image := a.share("image")
	for i := range 5 {
		fill(a.t, image, fmt.Sprint("large", i), 4<<20)
	}
	for i := range 1000 {
		if err := os.WriteFile(fmt.Sprint(image, "/small", i), []byte(strings.Repeat(fmt.Sprint(i), 300)), 0o644); err != nil {
			a.t.Fatal(err)
		}
	}
	return image
}

// cloneImage snapshots image under each name, and then changes all of them at once.
func (a *appliance) cloneImage(image string, names ...string) {
	a.t.Helper()
	for _, name := range names {
		mustRun(a.t, "btrfs", "subvolume", "snapshot", image, a.pool.Path()+"/"+name)
	}
	for _, name := range names {
		fill(a.t, a.pool.Path()+"/"+name, "own", 1<<20)
	}
}

// linkInEach makes shares unfit as each other's parents.
func (a *appliance) linkInEach(shares ...string) {
	a.t.Helper()
	for _, name := range shares {
		if err := os.Symlink(name, a.pool.Path()+"/"+name+"/link"); err != nil {
			a.t.Fatal(err)
		}
	}
}

// usedBytes returns the data and metadata in a's pool, without their redundant copies and the reserve file.
func (a *appliance) usedBytes() (used float64) {
	a.t.Helper()
	if reserve, err := os.Stat(a.pool.Path() + "/.btrmesh/reserve"); err == nil {
		used -= float64(reserve.Size())
	}
	mustRun(a.t, "btrfs", "filesystem", "sync", a.pool.Path())
	out, err := exec.Command("btrfs", "filesystem", "df", "--raw", a.pool.Path()).Output()
	if err != nil {
		a.t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		var bytes float64
		if _, err := fmt.Sscanf(line[strings.LastIndex(line, "=")+1:], "%f", &bytes); err != nil {
			a.t.Fatalf("%q: %v", line, err)
		}
		used += bytes
	}
	return used
}

func (a *appliance) awaitCopies(tasks int) {
	a.t.Helper()
	a.eventually(4*patience, "every share has its copy", func() bool {
		done := 0
		for _, t := range items[control.Task](a, "task", "list") {
			if t.State == control.StateOK {
				done++
			}
		}
		return done == tasks
	})
}

func TestRelatives_TakeTheSpaceOfTheSource(t *testing.T) {
	t.Parallel()
	for name, readOnly := range map[string]bool{"image with a task": false, "read-only image": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "nas-a", "nas-b")
			a, b := l.nodes[0], l.nodes[1]
			image, shares := a.makeImage(), []string{"c1", "c2", "c3", "c4"}
			a.cloneImage(image, shares...)
			if readOnly {
				mustRun(t, "btrfs", "property", "set", image, "ro", "true")
			} else {
				a.linkInEach(shares...)
				shares = append(shares, "image")
			}
			source := a.usedBytes()
			a.start()
			b.start()
			pair(a, b)
			a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
			a.awaitCopies(len(shares))

			target := b.usedBytes()
			t.Logf("%.1f MiB on the source, %.1f MiB on the target: %.2f times", source/(1<<20), target/(1<<20), target/source)
			if target > 1.2*source {
				t.Errorf("the target uses %.2f times the space of the source", target/source)
			}
			for _, share := range shares {
				wantEqual(a, b, share+"-nas-b", share)
			}

			// The replicas do not depend on each other.
			a.must("task", "archive", "c1-nas-b")
			b.must("replica", "delete", "c1@nas-a", "--yes")
			fill(t, a.pool.Path()+"/c2", "later", 1<<20)
			a.must("task", "run", "c2-nas-b", "--wait")
			wantEqual(a, b, "c2-nas-b", "c2")
			b.must("replica", "verify", "c2@nas-a", "--deep")
		})
	}
}

func TestRelatives_UnknownDamageLeadsToPlainData(t *testing.T) {
	t.Parallel()
	a, b, share := twoPaired(t)
	fill(t, share, "large", 1<<20)
	a.cloneImage(share, "clone")
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.awaitCopies(1)
	btrfstest.CorruptAt(t, b.pool, b.newest("nas-a", "photos")+"/large", 0)
	a.must("task", "add", "clone", "--to", "nas-b", "--every", "1h")
	a.eventually(4*patience, "the clone has its copy", func() bool {
		_, _, code := a.run("task", "run", "clone-nas-b", "--wait")
		return code == 0
	})
	wantEqual(a, b, "clone-nas-b", "clone")
	if history := a.must("task", "history", "clone-nas-b", "--json"); !strings.Contains(history, "damaged in the replica photos@nas-a") {
		t.Errorf("the history does not name the damaged replica:\n%s", history)
	}
}

func TestRelatives_InterruptedFirstCopyResumes(t *testing.T) {
	t.Parallel()
	for name, base := range map[string]string{"parent": "photos", "clone source": "sibling"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, share := twoPaired(t)
			fill(t, share, "large", 16<<20)
			a.cloneImage(share, "sibling", "clone")
			a.linkInEach("sibling", "clone")
			fill(t, a.pool.Path()+"/clone", "own", 8<<20)
			a.must("task", "add", base, "--to", "nas-b", "--every", "1h")
			a.awaitCopies(1)
			a.must("task", "add", "clone", "--to", "nas-b", "--every", "1h", "--bwlimit", "2M")
			a.eventually(patience, "the target has staged data", func() bool {
				out, _ := exec.Command("find", b.pool.Path()+"/.btrmesh/incoming", "-name", "own", "-size", "+1M").Output()
				return len(out) > 0
			})
			a.upgrade() // a restart
			b.waitForCheckpoint()
			a.must("task", "edit", "clone-nas-b", "--bwlimit", "off")
			a.must("task", "run", "clone-nas-b", "--wait")
			wantEqual(a, b, "clone-nas-b", "clone")
			got := b.replicaSidecar("clone")
			if got.ResumedBytes == 0 || got.StreamBytes > 10<<20 {
				t.Errorf("a stream of %d bytes resumed at %d", got.StreamBytes, got.ResumedBytes)
			}
		})
	}
}

// The only common snapshot is of a share that was written at the same time as the one that replaces it.
func TestRun_ReplacedShareIsNoBlindParent(t *testing.T) {
	t.Parallel()
	a, b, share := twoPaired(t)
	fill(t, share, "large", 8<<20)
	mustRun(t, "btrfs", "subvolume", "snapshot", share, a.pool.Path()+"/trial")
	a.linkInEach("photos", "trial")
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.awaitCopies(1)
	mustRun(t, "btrfs", "subvolume", "delete", share)
	mustRun(t, "mv", a.pool.Path()+"/trial", share)
	a.must("task", "run", "photos-nas-b", "--wait")
	if target, err := os.Readlink(b.newest("nas-a", "photos") + "/link"); err != nil || target != "trial" {
		t.Errorf("the replica's link points to %q, %v", target, err)
	}
	wantEqual(a, b, "photos-nas-b", "photos")
	if sent := b.replicaSidecar("photos").StreamBytes; sent > 2<<20 {
		t.Errorf("%d bytes were sent", sent)
	}
}

func (a *appliance) replicaSidecar(share string) (s receive.Sidecar) {
	a.t.Helper()
	text, err := os.ReadFile(a.pool.Path() + "/.btrmesh/replicas/nas-a/" + share + "/latest/../snapshot.json")
	if err := errors.Join(err, json.Unmarshal(text, &s)); err != nil {
		a.t.Fatal(err)
	}
	return s
}

func TestRelease_TargetGetsRelativesInFull(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.startRelease(release07e4518)
	pair(a, b)
	_, image := a.replicates("image", b)
	a.cloneImage(image, "clone")
	a.must("task", "add", "clone", "--to", "nas-b", "--every", "1h")
	a.awaitCopies(2)
	wantEqual(a, b, "clone-nas-b", "clone")
}
