package simulation

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/testtier"
)

var deletedSeeds = flag.Uint64("owner.deleted-seeds", testtier.Choose[uint64](3, 300), "number of simulations that follow deleted files")

const (
	promised  = 30 * day
	busyRuns  = 26 // more than the default history keeps of one hour
	clockFile = "clock"
)

// TestOwnerSimulation_DeletedFiles checks that, with the default settings, every file that a run copied can be restored until 30
// days after its deletion.
//
//test:full
//test:split
func TestOwnerSimulation_DeletedFiles(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	testtier.Split(t, testtier.Seeds(*deletedSeeds), func(t *testing.T, seed uint64) {
		t.Helper()
		meshtest.WithUncheckedCluster(t, 2, func(c *meshtest.Cluster) {
			d := newDesk(c, seed)
			steps := []func(){d.create, d.create, d.edit, d.remove, d.remove, d.move, d.move, d.togglePause, d.outage, d.kill}
			for range 3 {
				for range 8 {
					steps[d.random.IntN(len(steps))]()
					d.sync()
				}
				for range busyRuns {
					d.sync()
				}
				d.check()
				for days := 2 + d.random.IntN(28); days > 0; days-- {
					c.Skip(day)
					d.sync()
				}
				d.check()
			}
		})
	})
}

// desk is an owner with three subvolumes and one place: another NAS, a second pool or a vault.
type desk struct {
	*meshtest.Member
	holder *meshtest.Member
	random *rand.Rand
	log    []string
	serial int

	shares   []string
	isPaused map[string]bool
	papers   []*paper // the oracle reads no record of the product
}

// paper is one file through its whole life.
type paper struct {
	name           string
	share, content string    // as it is now
	deletedAt      time.Time // zero while it exists

	copiedFrom, copied string // its share and content in the last run that had it
}

func newDesk(c *meshtest.Cluster, seed uint64) *desk {
	a := c.Nodes[0]
	d := &desk{
		Member: a, holder: a, random: rand.New(rand.NewPCG(seed, 1)),
		shares: []string{"docs", "photos", "photos/raw"}, isPaused: map[string]bool{},
	}
	place := []string{"nas-b", "nas-a:usb", "box"}[seed%3]
	switch place {
	case "nas-b":
		d.holder = c.Nodes[1]
		meshtest.PairNodes(a, d.holder)
	case "box":
		a.MustAddVault(place)
	default:
		a.Halt()
		a.USB = c.NewDisk("usb")
		a.Start()
	}
	for _, share := range d.shares {
		a.NewShare(share, map[string]string{clockFile: "0"})
	}
	a.MustProtect(control.SetPolicy{To: []string{place}})
	d.note("protect in %s", place)
	d.sync()
	return d
}

func (d *desk) note(format string, args ...any) {
	d.log = append(d.log, d.Cluster.Now().Format(time.DateTime)+" "+fmt.Sprintf(format, args...))
}

func (d *desk) anyShare() string { return d.shares[d.random.IntN(len(d.shares))] }

// anyPaper returns a file that exists, and makes one if there is none.
func (d *desk) anyPaper() *paper {
	live := slices.DeleteFunc(slices.Clone(d.papers), func(p *paper) bool { return !p.deletedAt.IsZero() })
	if len(live) == 0 {
		d.create()
		d.sync()
		return d.papers[len(d.papers)-1]
	}
	return live[d.random.IntN(len(live))]
}

func (d *desk) save(p *paper) {
	d.serial++
	p.content = fmt.Sprint("version ", d.serial)
	d.Write(p.share, map[string]string{p.name: p.content})
	d.note("write %s to %s/%s", p.content, p.share, p.name)
}

func (d *desk) create() {
	p := &paper{name: fmt.Sprintf("folder-%d/paper-%d", d.random.IntN(2), len(d.papers)), share: d.anyShare()}
	d.papers = append(d.papers, p)
	d.save(p)
}

func (d *desk) edit() { d.save(d.anyPaper()) }

func (d *desk) remove() {
	p := d.anyPaper()
	d.Check(d.Fake.RemoveFile(p.share, p.name))
	p.deletedAt = d.Cluster.Now()
	d.note("delete %s/%s", p.share, p.name)
}

func (d *desk) move() {
	p := d.anyPaper()
	d.Check(d.Fake.RemoveFile(p.share, p.name))
	p.share = d.anyShare()
	d.Write(p.share, map[string]string{p.name: p.content})
	d.note("move %s to %s", p.name, p.share)
}

func (d *desk) togglePause() {
	share := []string{"docs", "photos/raw"}[d.random.IntN(2)]
	tasks := d.Overview().Send
	name := tasks[slices.IndexFunc(tasks, func(t control.Task) bool { return t.Share == share })].Name
	d.isPaused[share] = !d.isPaused[share]
	d.note("%s is paused: %t", share, d.isPaused[share])
	if d.isPaused[share] {
		meshtest.DisableTask(d.Member, name)
		return
	}
	_, err := d.EnableTask(d.Ctx(), control.TaskRequest{Task: name})
	d.Check(err)
}

// outage switches off the appliance that has the place. A source that is still on deletes a file meanwhile.
func (d *desk) outage() {
	d.note("outage")
	d.holder.Halt()
	if d.holder != d.Member && slices.ContainsFunc(d.papers, func(p *paper) bool { return p.deletedAt.IsZero() }) {
		d.remove()
	}
	for range 1 + d.random.IntN(5) {
		d.Cluster.Skip(day)
	}
	d.holder.Start()
	time.Sleep(time.Minute)
}

// kill ends the daemon that has the place during a run or its retention.
func (d *desk) kill() {
	d.note("kill")
	d.tick()
	for _, t := range d.Overview().Send {
		if t.Share == "photos" {
			d.Trigger(t.Name, false)
		}
	}
	time.Sleep(time.Duration(d.random.IntN(200)) * time.Millisecond)
	d.holder.Crash()
	d.holder.Start()
	time.Sleep(time.Minute)
}

func (d *desk) tick() {
	d.serial++
	for _, share := range d.shares {
		d.Write(share, map[string]string{clockFile: fmt.Sprint(d.serial)})
	}
}

// sync changes every subvolume, and copies those that are not paused.
func (d *desk) sync() {
	d.tick()
	time.Sleep(2 * time.Second)
	if slices.Contains(slices.Collect(maps.Values(d.isPaused)), true) {
		d.WantSyncFailure("is disabled")
	} else {
		d.WantSynced()
	}
	for _, p := range d.papers {
		if p.deletedAt.IsZero() && !d.isPaused[p.share] {
			p.copiedFrom = p.share
			p.copied = p.content
		}
	}
}

func (d *desk) check() {
	d.T.Helper()
	for _, p := range d.papers {
		hasExpired := !p.deletedAt.IsZero() && d.Cluster.Now().Sub(p.deletedAt) > promised
		if p.copiedFrom == "" || hasExpired {
			continue
		}
		path := p.copiedFrom + "/" + p.name
		if got, err := d.RestoredFile(fileapi.RestoreFile{Path: path}); err != nil || got != p.copied {
			d.note("restore %s: got %q, %v; want %q", path, got, err, p.copied)
			d.T.Fatal(strings.Join(d.log, "\n"))
		}
	}
}
