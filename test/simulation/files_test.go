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

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/testtier"
)

var fileSeeds = flag.Uint64("owner.file-seeds", testtier.Choose[uint64](12, 1000), "number of simulations that follow single files")

const (
	filedShare    = "photos"
	maxSubvolumes = 4
	keptSnapshots = 3
	stampFile     = "stamp" // changes with each step, so that equal files mean an equal state
)

// TestOwnerSimulation_Files follows single files through moves between a share and its parts, pauses and conversions.
//
//test:full
//test:split
func TestOwnerSimulation_Files(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	testtier.Split(t, testtier.Seeds(*fileSeeds), func(t *testing.T, seed uint64) {
		t.Helper()
		meshtest.WithSecondPool(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
			f := newFiling(a, seed)
			steps := []func(){f.write, f.write, f.remove, f.move, f.move, f.move, f.togglePause, f.togglePause, f.convert}
			for i := range 24 {
				steps[f.random.IntN(len(steps))]()
				f.sync()
				f.checkRetention()
				if i%8 == 7 {
					f.checkRestore()
				}
			}
			f.checkRollback()
		})
	})
}

// filing is an owner who sorts files into the parts of one share, which is copied to a second pool.
type filing struct {
	*meshtest.Member
	random *rand.Rand
	log    []string
	serial int

	live     tree
	isPaused map[string]bool

	// The oracle reads no record of the product.
	moments   map[string]moment // by the name of the share's snapshot
	wasSecure map[string]bool   // the files that have been in a whole restore point
}

// tree has the files of each subvolume, by the names of both.
type tree map[string]map[string]string

func (t tree) names() []string { return slices.Sorted(maps.Keys(t)) }

// moment is the share at the time of one snapshot.
type moment struct {
	tree
	isUncertain bool // a paused part had parts itself, so its state is not recorded
}

func newFiling(a *meshtest.Member, seed uint64) *filing {
	f := &filing{
		Member: a, random: rand.New(rand.NewPCG(seed, 0)), live: tree{filedShare: {"one": "1"}},
		isPaused: map[string]bool{}, moments: map[string]moment{}, wasSecure: map[string]bool{},
	}
	f.write()
	f.convert()
	settings := task.Patch{EverySeconds: new(int64(86400)), KeepSource: new(int64(1)), KeepTarget: new(fmt.Sprint(keptSnapshots))}
	_, err := a.Protect(a.Ctx(), control.Protect{To: []string{"nas-a:usb"}, Set: settings})
	a.Check(err)
	f.sync()
	f.checkRetention()
	return f
}

func (f *filing) note(format string, args ...any) {
	f.log = append(f.log, fmt.Sprintf(format, args...))
}

func (f *filing) pick(names []string) string { return names[f.random.IntN(len(names))] }

func (f *filing) put(subvolume, file string) {
	f.serial++
	added := map[string]string{file: "content", stampFile: fmt.Sprint(f.serial)}
	f.Write(subvolume, added)
	maps.Copy(f.live[subvolume], added)
}

// take removes a file from a subvolume, and reports false if that has none.
func (f *filing) take(subvolume string) (file string, found bool) {
	files := slices.DeleteFunc(slices.Sorted(maps.Keys(f.live[subvolume])), func(name string) bool { return name == stampFile })
	if len(files) == 0 {
		return "", false
	}
	file = f.pick(files)
	f.Check(f.Fake.RemoveFile(subvolume, file))
	delete(f.live[subvolume], file)
	f.put(subvolume, stampFile)
	return file, true
}

func (f *filing) write() {
	subvolume := f.pick(f.live.names())
	file := fmt.Sprint("file-", f.serial)
	f.put(subvolume, file)
	f.note("write %s to %s", file, subvolume)
}

func (f *filing) remove() {
	if file, found := f.take(f.pick(f.live.names())); found {
		f.note("delete %s", file)
	}
}

func (f *filing) move() { f.moveBetween(f.pick(f.live.names()), f.pick(f.live.names())) }

func (f *filing) moveBetween(from, to string) {
	if file, found := f.take(from); found {
		f.put(to, file)
		f.note("move %s from %s to %s", file, from, to)
	}
}

// convert moves files into a new part, as an owner does by hand.
func (f *filing) convert() {
	if len(f.live) == maxSubvolumes {
		return
	}
	outer := f.pick(f.live.names())
	part := fmt.Sprint(outer, "/part", len(f.live))
	f.NewShare(part, nil)
	f.live[part] = map[string]string{}
	f.put(outer, stampFile)
	f.put(part, stampFile)
	f.note("create %s", part)
	f.moveBetween(outer, part)
}

func (f *filing) togglePause() {
	part := f.pick(f.live.names()[1:])
	req := control.TaskRequest{Task: f.taskOf(part)}
	f.isPaused[part] = !f.isPaused[part]
	f.note("%s is paused: %t", part, f.isPaused[part])
	if f.isPaused[part] {
		meshtest.DisableTask(f.Member, req.Task)
		return
	}
	_, err := f.EnableTask(f.Ctx(), req)
	f.Check(err)
}

func (f *filing) taskOf(subvolume string) string {
	tasks := f.Overview().Send
	i := slices.IndexFunc(tasks, func(t control.Task) bool { return t.Share == subvolume })
	if i < 0 {
		f.fail("%s has no task", subvolume)
	}
	return tasks[i].Name
}

// sync copies the share, and remembers its state if it got a snapshot.
func (f *filing) sync() {
	time.Sleep(2 * time.Second)
	if slices.Contains(slices.Collect(maps.Values(f.isPaused)), true) {
		f.WantSyncFailure("is disabled")
	} else {
		f.WantSynced()
	}
	time.Sleep(2 * time.Second)
	for _, name := range f.snapshotNames() {
		if _, isKnown := f.moments[name]; isKnown {
			continue
		}
		now := moment{tree: tree{}}
		for subvolume, files := range f.live {
			now.tree[subvolume] = maps.Clone(files)
			now.isUncertain = now.isUncertain || f.isPaused[path.Dir(subvolume)]
		}
		f.moments[name] = now
		f.note("  snapshot %s", name)
	}
}

// snapshotNames lists the copies of the share itself, oldest first.
func (f *filing) snapshotNames() (names []string) {
	for _, got := range f.Committed(f.Member, filedShare) {
		names = append(names, got.Dir)
	}
	return names
}

func (f *filing) fail(format string, args ...any) {
	f.T.Helper()
	f.note(format, args...)
	f.T.Fatal(strings.Join(f.log, "\n"))
}
