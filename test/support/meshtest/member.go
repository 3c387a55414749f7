package meshtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
)

func (m *Member) Ctx() context.Context { return m.T.Context() }

func (m *Member) Addr() string { return m.Conn.LocalAddr().String() }

func (m *Member) ID() string { return m.Identity.ID().String() }

func (m *Member) Sent(p simnet.Packet) bool { return p.From.String() == m.Addr() }

func (m *Member) Gets(p simnet.Packet) bool { return p.To.String() == m.Addr() }

// Halt stops the node, waits for it and disconnects it. It does nothing if the node is stopped.
func (m *Member) Halt() {
	m.T.Helper()
	if m.Stop == nil {
		return
	}
	m.Stop()
	m.Stop = nil
	if err := <-m.ended; err != nil {
		m.T.Errorf("%s: %v", m.Name, err)
	}
	synctest.Wait()
	m.Cluster.Silence(m, true)
}

// Restart stops the node properly and starts it again.
func (m *Member) Restart() {
	m.T.Helper()
	m.Halt()
	m.Start()
}

// Crash simulates kill -9 or a power failure. The node sends no more packets, and its pools keep
// committed snapshots and partial receives. Changes to tasks, runs and reports during shutdown are rolled back.
func (m *Member) Crash() {
	m.T.Helper()
	synctest.Wait()
	recorded := m.Recorded()
	m.Cluster.Silence(m, true)
	m.Cluster.TCP.Reset(m.Host())
	for _, disk := range m.Disks() {
		disk.Crash()
		for _, op := range []btrfstest.Op{
			btrfstest.OpSnapshot, btrfstest.OpHoldSnapshot, btrfstest.OpReleaseSnapshot, btrfstest.OpSend,
			btrfstest.OpReceive, btrfstest.OpDelete,
		} {
			disk.Inject(btrfstest.Fault{Op: op, Err: btrfstest.ErrCrashed, Every: true})
		}
	}
	m.Halt()
	for _, disk := range m.Disks() {
		disk.Heal()
	}
	m.put(recorded)
}

// Disks returns the fake file systems behind m's pools.
func (m *Member) Disks() []*btrfstest.Fake {
	if m.USB == nil {
		return []*btrfstest.Fake{m.Fake}
	}
	return []*btrfstest.Fake{m.Fake, m.USB.Fake}
}

// Record is a copy of a node's stored tasks, share records, open runs and reports.
type Record struct {
	Tasks   []state.Task
	Shares  []state.Share
	open    []state.Run
	reports []state.Report
}

func (m *Member) Recorded() Record {
	m.T.Helper()
	var r Record
	m.View(func(tx *state.Tx) (err error) {
		if r.Tasks, err = tx.Tasks(); err != nil {
			return err
		}
		if r.Shares, err = tx.Shares(); err != nil {
			return err
		}
		if r.reports, err = tx.Reports(); err != nil {
			return err
		}
		r.open, err = tx.OpenRuns()
		return err
	})
	return r
}

func (m *Member) put(r Record) {
	m.T.Helper()
	for _, report := range r.reports {
		m.Check(m.Store.SaveReport(report))
	}
	m.Update(func(tx *state.Tx) error {
		for _, t := range r.Tasks {
			if err := tx.PutTask(t); err != nil {
				return err
			}
		}
		for _, s := range r.Shares {
			if err := tx.PutShare(s); err != nil {
				return err
			}
		}
		for _, run := range r.open {
			if err := tx.PutRun(run); err != nil {
				return err
			}
		}
		return nil
	})
}

func (m *Member) View(fn func(*state.Tx) error) {
	m.T.Helper()
	if err := m.Store.View(fn); err != nil {
		m.T.Fatal(err)
	}
}

func (m *Member) Update(fn func(*state.Tx) error) {
	m.T.Helper()
	if err := m.Store.Update(fn); err != nil {
		m.T.Fatal(err)
	}
}

// PairNodes pairs b with a and lets a write into b's pool.
func PairNodes(a, b *Member) {
	a.T.Helper()
	inv, err := a.Invite(a.Ctx(), control.CreateInvite{})
	if err != nil {
		a.T.Fatal(err)
	}
	_, err = b.API.Join(b.Ctx(), control.JoinMesh{
		Code: inv.Code, Address: a.Conn.LocalAddr().String(), ReceiveInto: "tank",
	})
	if err != nil {
		a.T.Fatalf("join: %v", err)
	}
}

// Add adds a task from m to another and returns its name.
func (m *Member) Add(share string, to *Member, every int64) string {
	m.T.Helper()
	return m.AddWith(control.AddTask{
		Share: share, To: to.Name, Pool: "tank", EverySeconds: every,
	})
}

func (m *Member) AddWith(req control.AddTask) string {
	m.T.Helper()
	req.Recursive = cmp.Or(req.Recursive, new(false)) // the scenarios give each part its own task, or none
	change, err := m.AddTask(m.Ctx(), req)
	if err != nil {
		m.T.Fatalf("add task: %v", err)
	}
	return change.Task.Name
}

// NewShare creates a share with the given files.
func (m *Member) NewShare(name string, files map[string]string) {
	m.T.Helper()
	if err := m.Fake.CreateShare(name); err != nil {
		m.T.Fatal(err)
	}
	m.Write(name, files)
}

func (m *Member) Write(share string, files map[string]string) {
	m.T.Helper()
	for name, content := range files {
		if err := m.Fake.WriteFile(share, name, []byte(content)); err != nil {
			m.T.Fatal(err)
		}
	}
}

// Trigger requests a run and waits two seconds.
func (m *Member) Trigger(task string, full bool) {
	m.T.Helper()
	if _, err := m.RunTask(m.Ctx(), control.RunTask{Task: task, Full: full}); err != nil {
		m.T.Fatal(err)
	}
	time.Sleep(2 * time.Second)
}

// Blob returns n incompressible bytes determined by seed.
func Blob(seed byte, n int) string {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // never fails
	return string(b)
}

// NewBigShare creates a 2 MiB share, which takes 8 s to send at 256 KiB/s.
func (m *Member) NewBigShare(name string) {
	m.T.Helper()
	m.NewShare(name, map[string]string{"a": Blob(1, 1<<20), "b": Blob(2, 1<<20)})
}

// LoseState restarts the node with nothing but its key and its pool.
func (m *Member) LoseState() {
	m.T.Helper()
	m.Halt()
	m.Lost = true
	if err := m.Store.Close(); err != nil {
		m.T.Fatal(err)
	}
	var err error
	if m.Store, err = state.OpenMemory(); err != nil {
		m.T.Fatal(err)
	}
	m.Start()
}

// LoseDatabase restarts the node with its key, its pool, and the mirror of its state.
func (m *Member) LoseDatabase() {
	m.T.Helper()
	m.Halt()
	mirror := m.UseMirror()
	m.Lost = true
	old := m.Store
	records, err := state.Read(old, (*state.Tx).Records)
	m.Check(err)
	if m.Store, err = state.OpenMemory(); err != nil {
		m.T.Fatal(err)
	}
	var repairs state.Mended
	err = errors.Join(m.Store.UseMirror(mirror, &repairs), old.Close())
	if err != nil || repairs.Restored.Records != len(records) {
		m.T.Fatalf("restored %+v, %v", repairs.Restored, err)
	}
	m.Start()
}

// UseMirror enables the state mirror and returns its path.
func (m *Member) UseMirror() (path string) {
	m.T.Helper()
	path = filepath.Join(m.T.TempDir(), "members")
	if err := m.Store.UseMirror(path, new(state.Mended)); err != nil {
		m.T.Fatal(err)
	}
	return path
}

// UntilRunning waits up to an hour for a run of task to start.
func (m *Member) UntilRunning(task string) {
	m.T.Helper()
	for range 3600 {
		if m.Shown(task).Progress != nil {
			return
		}
		time.Sleep(time.Second)
	}
	m.T.Fatalf("%s does not run: %q", task, m.RunLog(task))
}

// Reopen resets the record of a received run to the committing state.
func (m *Member) Reopen(task string, number uint64) {
	m.T.Helper()
	run := m.Run(state.Receive, task, number)
	run.State, run.Ended = state.Committing, time.Time{}
	m.put(Record{open: []state.Run{run}})
}

// SetKeep changes a task's retention on a stopped node.
func (m *Member) SetKeep(name string, source uint32, target string) {
	m.T.Helper()
	m.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(name, func(t *state.Task) {
			t.KeepSource = int64(source)
			t.KeepTarget = target
			t.Follows &^= task.KeyKeepSource | task.KeyKeepTarget
		})
	})
}

// RestartWithRetention stops the node, changes a task's retention and starts the node again.
func (m *Member) RestartWithRetention(task string, source uint32, target string) {
	m.T.Helper()
	m.Halt()
	m.SetKeep(task, source, target)
	m.Start()
}

// Churn changes a share once a minute, n times. The changes are offset from the start of scheduled runs
// so that it is clear which run includes each change.
func (m *Member) Churn(share string, n int) {
	m.T.Helper()
	time.Sleep(10 * time.Second)
	for i := range n {
		m.Write(share, map[string]string{"changing": fmt.Sprint(time.Now(), i)})
		time.Sleep(time.Minute)
	}
}

// UntilFailed waits until the newest run of a task is known to have failed.
func (m *Member) UntilFailed(task string) {
	m.T.Helper()
	for range 300 {
		if m.Last(task).Result == control.ResultFailed {
			return
		}
		time.Sleep(time.Second)
	}
	m.T.Fatalf("%s does not fail: %q", task, m.RunLog(task))
}

// UntilIdle waits up to a minute until task has no active run.
func (m *Member) UntilIdle(task string) {
	m.T.Helper()
	for range 60 {
		if m.Shown(task).Progress == nil {
			return
		}
		time.Sleep(time.Second)
	}
	m.T.Fatalf("%s is still running: %q", task, m.RunLog(task))
}

// Check fails the test if err is not nil.
func (m *Member) Check(err error) {
	m.T.Helper()
	if err != nil {
		m.T.Fatalf("%s: %v", m.Name, err)
	}
}
