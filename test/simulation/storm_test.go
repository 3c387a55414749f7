package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/testtier"
)

// TestSimulation_FaultsLoseNoData applies random share, task and replica operations to three
// appliances, with faults in between, and checks the invariants after every step.
//
//test:full
//test:split
func TestSimulation_FaultsLoseNoData(t *testing.T) {
	meshtest.SkipIfRace(t)
	testtier.Split(t, seeds(*simulationSeeds/4), func(t *testing.T, seed uint64) {
		t.Helper()
		meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
			s := &simulation{Cluster: f, random: rand.New(rand.NewPCG(seed, 2)), cut: map[way]bool{}, joined: len(f.Nodes)}
			o := &owners{
				simulation: s, known: map[string]bool{"map[]": true}, holds: map[btrfs.UUID]string{},
				common: map[string]time.Time{},
			}
			f.T.Cleanup(func() { s.report(t) }) // t would keep the cluster in memory until all seeds have run
			o.begin()
			for range 60 {
				o.step()
			}
			o.rest()
		})
	})
}

// owners adds operator actions to the fault simulation.
type owners struct {
	*simulation
	known  map[string]bool       // states that a share had at some time
	holds  map[btrfs.UUID]string // expected contents of each share and snapshot, by original UUID
	common map[string]time.Time  // newest snapshot on both sides, by source and task

	halfWay []func() // repeat the failovers that a fault has stopped
}

// begin grants every pool to every member and creates the first shares and tasks.
func (o *owners) begin() {
	a := o.Nodes[0]
	a.Halt()
	a.USB = a.Cluster.NewDisk("usb")
	a.Start()
	for _, m := range o.Nodes {
		m.Volume.Kept.Most.Store(1 << 20)
	}
	meshtest.PairNodes(a, o.Nodes[1])
	meshtest.PairNodes(a, o.Nodes[2])
	time.Sleep(10 * time.Second)
	for _, m := range o.Nodes {
		for _, other := range o.Nodes {
			if m == other {
				continue
			}
			if _, err := m.AllowPool(m.Ctx(), control.AllowPool{Pool: "tank", Appliance: other.Name}); err != nil {
				o.T.Fatal(err)
			}
		}
	}
	for i, m := range o.Nodes {
		share := fmt.Sprintf("share-%d", i)
		m.NewShare(share, nil)
		m.Add(share, o.Nodes[(i+1)%3], 60)
	}
	o.check() // it learns the contents of the shares, which are no longer listed after a handover
	o.DropPackets(o.lost)
}

// step applies one random operation and checks the invariants.
func (o *owners) step() {
	acts := []func(){
		o.addTask, o.restoreTask, o.restoreReplica, o.failOverAs, o.failOver, o.handOver, o.takeBack, o.edit, o.disable, o.enable,
		o.enable, o.trigger, o.cancel, o.verify,
		o.crashOne, o.restartOne, o.loseOne, o.partition, o.oneWay, o.heal, o.heal, o.unmount, o.fillUp, o.breakOne, o.slowDown, o.repairDisks, o.repairDisks,
	}
	o.write()
	soon := []time.Duration{time.Second, 10 * time.Second, 2 * time.Minute}[o.random.IntN(3)]
	time.Sleep(time.Duration(o.random.Int64N(int64(soon)))) // in the midst of a run, or after it
	acts[o.random.IntN(len(acts))]()
	time.Sleep(time.Duration(o.random.Int64N(int64(soon))))
	o.check()
}

// pick returns one of a list at random; false if it is empty.
func pick[T any](random *rand.Rand, list []T) (one T, ok bool) {
	if len(list) == 0 {
		return one, false
	}
	return list[random.IntN(len(list))], true
}

// task picks a task of a running appliance.
func (o *owners) task() (*meshtest.Member, state.Task, bool) {
	_, m := o.one()
	t, ok := pick(o.random, m.Recorded().Tasks)
	return m, t, ok
}

// replica picks a replica by its name.
func (o *owners) replica() (*meshtest.Member, string, bool) {
	_, m := o.one()
	all, err := m.Replicas(m.Ctx(), control.Where{})
	if err != nil {
		o.note("replicas of %s: %v", m.Name, err)
	}
	r, ok := pick(o.random, all)
	return m, r.Name, ok
}

// fill changes a share, if it can be written to.
func (o *owners) fill(disk *btrfstest.Fake, share btrfs.Share) {
	err := disk.WriteFile(share.Name, fmt.Sprint("file-", o.random.IntN(3)), fmt.Appendf(nil, "%s at %s", share.Name, time.Now()))
	o.note("write to %s in %s: %v", share.Name, disk.Label(), err)
	now := o.read(disk, share.UUID)
	o.known[now], o.holds[share.UUID] = true, now
}

func (o *owners) write() {
	_, m := o.one()
	disk, _ := pick(o.random, m.Disks())
	shares, err := disk.Shares(m.Ctx())
	if share, ok := pick(o.random, shares); ok && err == nil {
		o.fill(disk, share)
	}
}

func (o *owners) addTask() {
	_, m := o.one()
	_, to := o.one()
	disk, _ := pick(o.random, m.Disks())
	shares, _ := disk.Shares(m.Ctx())
	share, _ := pick(o.random, shares)
	what := disk.Label() + ":" + share.Name
	if _, replica, ok := o.replica(); ok && o.random.IntN(3) == 0 {
		what = replica
	}
	add := control.AddTask{Share: what, To: to.Name, Pool: "tank", EverySeconds: 60}
	if m == to && m.USB != nil {
		add.Pool = "usb"
	}
	_, err := m.AddTask(m.Ctx(), add)
	o.note("%s sends %s to %s: %v", m.Name, what, to.Name, err)
}

func (o *owners) newName() string { return fmt.Sprint("share-", len(o.log)) }

func (o *owners) restoreTask() {
	if m, t, ok := o.task(); ok {
		req := control.RestoreShare{Share: t.Name, As: o.newName()}
		for _, target := range o.Nodes {
			if old, ok := pick(o.random, target.Committed(m, t.Replica())); ok && target.Identity.ID() == t.Target {
				req.At = old.Dir
			}
		}
		o.note("%s restores %s %s as %s", m.Name, t.Name, req.At, req.As)
		o.note("that ended: %v", m.RestoreAs(req))
	}
}

func (o *owners) restoreReplica() {
	if m, r, ok := o.replica(); ok {
		as := o.newName()
		_, err := m.TryRestore(control.RestoreShare{Share: r, As: as})
		o.note("%s restores %s as %s: %v", m.Name, r, as, err)
	}
}

func (o *owners) failOverAs() {
	if m, r, ok := o.replica(); ok {
		as := o.newName()
		_, err := m.TakeOverAs(r, as)
		o.note("%s fails over to %s as %s: %v", m.Name, r, as, err)
	}
}

func (o *owners) failOver() {
	if m, r, ok := o.replica(); ok {
		o.failOverTo(m, r)
	}
}

func (o *owners) failOverTo(m *meshtest.Member, replica string) {
	_, err := m.TakeOverAs(replica, "")
	o.note("%s fails over to %s: %v", m.Name, replica, err)
	o.acceptReturnInPlace(m, replica)
	if err != nil && problem.AsError(err).Code == problem.CodeRestoreIncomplete {
		o.halfWay = append(o.halfWay, func() { o.failOverTo(m, replica) })
	}
}

func (o *owners) handOver() {
	if m, t, ok := o.task(); ok {
		err := m.BeginHandover(t.Name)
		o.note("%s hands over %s: %v", m.Name, t.Name, err)
	}
}

func (o *owners) takeBack() {
	if m, t, ok := o.task(); ok {
		_, err := m.UndoHandover(t.Share)
		o.note("%s takes back %s: %v", m.Name, t.Name, err)
	}
}

func (o *owners) edit() {
	if m, t, ok := o.task(); ok {
		set, _ := pick(o.random, []string{`{"keep_source":1}`, `{"keep_source":5}`, `{"keep_target":"last=1"}`, `{"keep_target":"last=3,daily=2"}`, `{"every_seconds":300}`, `{"limit_bytes_per_second":1024}`})
		_, err := m.EditTask(m.Ctx(), control.EditTask{Task: t.Name, Set: []byte(set)})
		o.note("%s sets %s of %s: %v", m.Name, set, t.Name, err)
	}
}

func (o *owners) disable() {
	if m, t, ok := o.task(); ok {
		_, err := m.DisableTask(m.Ctx(), control.DisableTask{Task: t.Name, Now: o.random.IntN(2) == 0})
		o.note("%s disables %s: %v", m.Name, t.Name, err)
	}
}

func (o *owners) enable() {
	if m, t, ok := o.task(); ok {
		_, err := m.EnableTask(m.Ctx(), control.TaskRequest{Task: t.Name})
		o.note("%s enables %s: %v", m.Name, t.Name, err)
	}
}

func (o *owners) trigger() {
	if m, t, ok := o.task(); ok {
		full := o.random.IntN(4) == 0
		_, err := m.RunTask(m.Ctx(), control.RunTask{Task: t.Name, Full: full})
		o.note("%s runs %s, in full %v: %v", m.Name, t.Name, full, err)
	}
}

func (o *owners) cancel() {
	if m, t, ok := o.task(); ok {
		_, err := m.CancelTask(m.Ctx(), control.CancelTask{Task: t.Name})
		o.note("%s cancels %s: %v", m.Name, t.Name, err)
	}
}

// verify compares a replica with its source and fails if they differ.
func (o *owners) verify() {
	if m, r, ok := o.replica(); ok {
		var end control.Operation
		err := m.Verify(m.Ctx(), control.Verify{Share: r}, func(now control.Verified) error {
			end = now.Operation
			return nil
		})
		o.note("%s verifies %s: %v, %v", m.Name, r, err, end.Error)
		if end.Error != nil && end.Error.Code == problem.CodeReplicaDamaged {
			o.T.Errorf("%s of %s: %v", r, m.Name, end.Error)
		}
	}
}

func (o *owners) loseOne() {
	_, m := o.one()
	o.note("%s loses its database", m.Name)
	m.LoseDatabase()
}

func (o *owners) unmount() {
	_, m := o.one()
	v := m.Volume
	if m.USB != nil && o.random.IntN(2) == 0 {
		v = m.USB
	}
	o.note("%s has %s unmounted", m.Name, v.Fake.Label())
	v.Unmount(syscall.ENOENT)
}

func (o *owners) fillUp() {
	_, m := o.one()
	o.note("%s is full", m.Name)
	m.Fake.Resize(1)
}

func (o *owners) breakOne() {
	_, m := o.one()
	op, _ := pick(o.random, []btrfstest.Op{
		btrfstest.OpSpace, btrfstest.OpShare, btrfstest.OpGeneration, btrfstest.OpSnapshot, btrfstest.OpHoldSnapshot,
		btrfstest.OpReleaseSnapshot, btrfstest.OpSend, btrfstest.OpReceive,
		btrfstest.OpDelete, btrfstest.OpRestore, btrfstest.OpPromote,
	})
	x := btrfstest.Fault{Op: op, Err: syscall.EIO, Nth: o.random.IntN(3), Every: o.random.IntN(4) == 0, Late: o.random.IntN(2) == 0}
	o.note("%s has a fault: %+v", m.Name, x)
	m.Fake.Inject(x)
}

func (o *owners) slowDown() {
	_, m := o.one()
	o.note("%s is slow", m.Name)
	m.Volume.Slow(32)
}

// repairDisks clears all disk faults.
func (o *owners) repairDisks() {
	o.note("disks are well")
	for _, m := range o.Nodes {
		m.Volume.Unmount(nil)
		m.Volume.Slow(0)
		if m.USB != nil {
			m.USB.Unmount(nil)
		}
		for _, disk := range m.Disks() {
			disk.Heal()
			disk.Resize(1 << 40)
		}
	}
}

// tasks calls do for each task, with both of its ends.
func (o *owners) tasks(do func(source, target *meshtest.Member, t state.Task)) {
	for _, m := range o.Nodes {
		for _, t := range m.Recorded().Tasks {
			i := slices.IndexFunc(o.Nodes, func(to *meshtest.Member) bool { return to.Identity.ID() == t.Target })
			do(m, o.Nodes[i], t)
		}
	}
}
