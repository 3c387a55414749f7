package simulation

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/testtier"
)

var everythingSeeds = flag.Uint64("owner.everything-seeds", testtier.Choose[uint64](10, 300), "number of simulations of lost disks")

const (
	poolTop        = btrfs.TopName
	hoardingRounds = 2
	// defaultPatience is long enough for the policies to see a new subvolume, and for a scheduled run of each task.
	defaultPatience = 12 * time.Minute
)

// TestOwnerSimulation_Everything uses only default settings. Whenever status says safe, it loses the data disk, and expects
// every file back from a recovery. Even seeds copy to a pool, and odd ones to a vault.
//
//test:full
//test:split
func TestOwnerSimulation_Everything(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	testtier.Split(t, testtier.Seeds(*everythingSeeds), func(t *testing.T, seed uint64) {
		t.Helper()
		meshtest.WithSecondPool(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
			h := newHoarder(a, seed)
			for range hoardingRounds {
				steps := []func(){h.saveAtTop, h.addPart, h.addArchive, h.workInRestoredShare, h.save, h.save, h.remove, h.settle}
				h.random.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
				for _, step := range steps {
					step()
					time.Sleep(time.Duration(h.random.IntN(90)) * time.Second)
				}
				h.settle()
				h.loseDisk()
			}
		})
	})
}

// hoarder is an owner who keeps files wherever a pool allows it.
type hoarder struct {
	*meshtest.Member
	random *rand.Rand
	log    []string
	serial int

	live      tree // the oracle reads no record of the product
	isArchive map[string]bool
}

func newHoarder(a *meshtest.Member, seed uint64) *hoarder {
	h := &hoarder{Member: a, random: rand.New(rand.NewPCG(seed, 0)), live: tree{"photos": {"one": "1"}}, isArchive: map[string]bool{}}
	if seed%4 >= 2 {
		h.saveAtTop()
		h.addArchive()
	}
	place := "nas-a:usb"
	if seed%2 == 1 {
		place = "safe"
		a.MustAddVault(place)
	}
	_, err := a.Protect(a.Ctx(), control.Protect{To: []string{place}})
	a.Check(err)
	h.settle()
	return h
}

func (h *hoarder) note(format string, args ...any) {
	h.log = append(h.log, fmt.Sprintf(format, args...))
}

func (h *hoarder) fail(format string, args ...any) {
	h.T.Helper()
	h.note(format, args...)
	h.T.Fatal(strings.Join(h.log, "\n"))
}

func (h *hoarder) newName(kind string) string {
	h.serial++
	return fmt.Sprint(kind, h.serial)
}

// pickWritable returns a writable subvolume other than those given.
func (h *hoarder) pickWritable(except ...string) string {
	names := slices.DeleteFunc(h.live.names(), func(name string) bool { return h.isArchive[name] || slices.Contains(except, name) })
	return names[h.random.IntN(len(names))]
}

func (h *hoarder) saveIn(subvolume string) {
	file := path.Join([]string{"", "folder", "folder/deep"}[h.random.IntN(3)], h.newName("file"))
	h.Write(subvolume, map[string]string{file: "content of " + file})
	if h.live[subvolume] == nil {
		h.live[subvolume] = map[string]string{}
	}
	h.live[subvolume][file] = "content of " + file
	h.note("save %s in %s", file, subvolume)
}

func (h *hoarder) save()      { h.saveIn(h.pickWritable()) }
func (h *hoarder) saveAtTop() { h.saveIn(poolTop) }

func (h *hoarder) remove() {
	subvolume := h.pickWritable()
	files := slices.Sorted(maps.Keys(h.live[subvolume]))
	if len(files) < 2 {
		return
	}
	file := files[h.random.IntN(len(files))]
	h.Check(h.Fake.RemoveFile(subvolume, file))
	delete(h.live[subvolume], file)
	h.note("delete %s in %s", file, subvolume)
}

func (h *hoarder) addPart() {
	part := path.Join(h.pickWritable(poolTop), h.newName("part"))
	h.NewShare(part, nil)
	h.saveIn(part)
}

// addArchive makes a read-only subvolume, beside the shares or inside one.
func (h *hoarder) addArchive() {
	archive := h.newName("archive")
	if h.random.IntN(2) == 0 {
		archive = path.Join(h.pickWritable(poolTop), archive)
	}
	h.NewShare(archive, nil)
	h.saveIn(archive)
	share, err := h.Fake.Share(h.Ctx(), archive)
	h.Check(err)
	h.Check(h.Fake.Freeze(h.Ctx(), share))
	h.isArchive[archive] = true
}

// workInRestoredShare restores a share beside its original, and later saves a file in it or in one of its parts.
func (h *hoarder) workInRestoredShare() {
	h.settle()
	name := h.newName("restored")
	if err := h.RestoreAs(control.RestoreShare{Share: "photos", As: name}); err != nil {
		h.fail("restore photos as %s: %v", name, err)
	}
	h.note("restore photos as %s", name)
	var made []string
	for _, original := range h.live.names() {
		if rest, isPart := strings.CutPrefix(original, "photos"); isPart {
			h.live[name+rest] = maps.Clone(h.live[original])
			made = append(made, name+rest)
		}
	}
	time.Sleep(time.Duration(h.random.IntN(20)) * time.Minute)
	h.saveIn(made[h.random.IntN(len(made))])
}

// settle waits for the next runs. Nothing is wrong in these histories, so status must then say safe.
func (h *hoarder) settle() {
	time.Sleep(defaultPatience)
	st := h.Overview()
	if st.Verdict.Level != "" || !strings.Contains(st.Verdict.Text, "safe") {
		h.fail("status says %q: %+v", st.Verdict.Text, st.Warnings)
	}
	h.note("status says %q", st.Verdict.Text)
}

func (h *hoarder) loseDisk() {
	h.ReplaceDisk()
	h.note("replace the disk")
	if err := h.RecoverAll(); err != nil {
		h.fail("recover: %v", err)
	}
	var lost []string
	for _, subvolume := range h.live.names() {
		if got, err := h.Fake.Files(subvolume); err != nil || !maps.Equal(got, h.live[subvolume]) {
			lost = append(lost, fmt.Sprintf("%s has %v (%v), want %v", subvolume, got, err, h.live[subvolume]))
		}
	}
	if len(lost) > 0 {
		h.fail("%s", strings.Join(lost, "\n"))
	}
	h.settle()
}
