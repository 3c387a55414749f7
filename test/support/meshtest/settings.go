package meshtest

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

func (m *Member) Set(task, patch string) control.TaskChange {
	m.T.Helper()
	return m.Edit(control.EditTask{Task: task, Set: []byte(patch)})
}

// Edit changes a task of m.
func (m *Member) Edit(req control.EditTask) control.TaskChange {
	m.T.Helper()
	change, err := m.EditTask(m.Ctx(), req)
	if err != nil {
		m.T.Fatal(err)
	}
	return change
}

// WithFanout runs test on a source with n targets and one task per target. All tasks start together.
func WithFanout(
	t *testing.T, n int, every int64, prepare func(a *Member), test func(f *Cluster, a *Member, to []*Member, tasks []string),
) {
	t.Helper()
	WithCluster(t, n+1, func(f *Cluster) {
		a, to := f.Nodes[0], f.Nodes[1:]
		for _, m := range to {
			PairNodes(a, m)
		}
		prepare(a)
		tasks := a.AddAll("photos", to, every)
		test(f, a, to, tasks)
	})
}

// AddAll adds a task to each target, to begin at the same moment.
func (m *Member) AddAll(share string, to []*Member, every int64) []string {
	m.T.Helper()
	m.SwitchService(false)
	var tasks []string
	for _, target := range to {
		tasks = append(tasks, m.Add(share, target, every))
	}
	m.SwitchService(true)
	return tasks
}

func (m *Member) SwitchService(on bool) {
	m.T.Helper()
	if _, err := m.Service(m.Ctx(), control.SetService{On: on}); err != nil {
		m.T.Fatal(err)
	}
}

func (m *Member) MustExport() string {
	m.T.Helper()
	text, err := m.Export(m.Ctx(), control.None{})
	m.Check(err)
	return text
}

func (m *Member) WantApplied(req control.Apply, changes int) {
	m.T.Helper()
	applied, err := m.Apply(m.Ctx(), req)
	m.Check(err)
	if len(applied.Changes) != changes || applied.Changed != (changes > 0) {
		m.T.Errorf("got %+v, want %d changes", applied, changes)
	}
}

func (m *Member) SetTrust(holder *Member, trusted bool) {
	m.T.Helper()
	_, err := m.Trust(m.Ctx(), control.TrustAppliance{Appliance: holder.Name, Undo: !trusted})
	m.Check(err)
}

// ProtectAll adds the policy of the quick start.
func (m *Member) ProtectAll() control.PolicyChange {
	m.T.Helper()
	change, err := m.AddPolicy(m.Ctx(), control.SetPolicy{
		Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(300))},
	})
	m.Check(err)
	time.Sleep(10 * time.Second)
	return change
}

func (m *Member) WantNoReplica() {
	m.T.Helper()
	replicas, err := m.Fake.Replicas(m.Ctx())
	if err != nil || len(replicas) > 0 {
		m.T.Errorf("%s holds %d replicas, %v; want none", m.Name, len(replicas), err)
	}
}

func DisableTask(m *Member, task string) {
	m.T.Helper()
	if _, err := m.DisableTask(m.Ctx(), control.DisableTask{Task: task}); err != nil {
		m.T.Fatal(err)
	}
}

// MustProtect also checks that a dry run stores nothing and that a repetition changes nothing.
func (m *Member) MustProtect(options control.SetPolicy, names ...string) control.Protected {
	m.T.Helper()
	req := control.Protect{SetPolicy: options, Names: names}
	before := m.MustExport()
	req.DryRun = true
	_, err := m.Protect(m.Ctx(), req)
	m.Check(err)
	if m.MustExport() != before {
		m.T.Errorf("the dry run for %v changed the configuration", names)
	}
	req.DryRun = false
	done, err := m.Protect(m.Ctx(), req)
	m.Check(err)
	time.Sleep(30 * time.Second)
	after := m.MustExport()
	again, err := m.Protect(m.Ctx(), req)
	m.Check(err)
	if !again.Unchanged || m.MustExport() != after {
		m.T.Errorf("repeating protect %v changed\n%s\nto\n%s", names, after, m.MustExport())
	}
	return done
}

// Allow grants an appliance, nas-a by default, write access to b's pool.
func Allow(t *testing.T, b *Member, terms control.AllowPool) {
	t.Helper()
	terms.Pool, terms.Appliance = "tank", cmp.Or(terms.Appliance, "nas-a")
	if _, err := b.AllowPool(b.Ctx(), terms); err != nil {
		t.Fatal(err)
	}
}

// Deny revokes the grant of nas-a on b's pool.
func Deny(t *testing.T, b *Member) control.GrantChange {
	t.Helper()
	change, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a"})
	if err != nil {
		t.Fatal(err)
	}
	return change
}

func (m *Member) WantTasks(want string) {
	m.T.Helper()
	tasks, err := m.Tasks(m.Ctx(), control.TasksRequest{Enabled: true})
	m.Check(err)
	var names []string
	for _, t := range tasks {
		names = append(names, t.Name)
	}
	if strings.Join(names, " ") != want {
		m.T.Errorf("enabled tasks: %v, want %s", names, want)
	}
}

func (m *Member) MustEditPolicy(req control.SetPolicy) {
	m.T.Helper()
	req.Name = "everything"
	_, err := m.EditPolicy(m.Ctx(), req)
	m.Check(err)
}

func (m *Member) Grant(to *Member) {
	m.T.Helper()
	if _, err := m.AllowPool(m.Ctx(), control.AllowPool{Pool: "tank", Appliance: to.Name}); err != nil {
		m.T.Fatal(err)
	}
}

func ProtectByPolicy(a, c *Member) {
	_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
		Name: "old", All: true, To: []string{c.Name}, Set: task.Patch{EverySeconds: new(int64(60))},
	})
	a.Check(err)
}

// AddToSecondPool gives b the pool "usb" and replicates photos to it.
func (m *Member) AddToSecondPool(b *Member) string {
	m.T.Helper()
	b.Halt()
	b.USB = b.Cluster.NewDisk("usb")
	b.Start()
	time.Sleep(20 * time.Second)
	_, err := b.AllowPool(b.Ctx(), control.AllowPool{Pool: "usb", Appliance: m.Name})
	b.Check(err)
	task := m.AddWith(control.AddTask{
		Share: "photos", To: b.Name, Pool: "usb", EverySeconds: 3600,
	})
	time.Sleep(5 * time.Second)
	return task
}
