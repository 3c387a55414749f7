package meshtest

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

// WithSecondPool runs test on one unpaired appliance that has a second pool, "usb".
func WithSecondPool(t *testing.T, test func(f *Cluster, a *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 1, func(f *Cluster) {
		a := f.Nodes[0]
		a.Halt()
		a.USB = a.Cluster.NewDisk("usb")
		a.Start()
		a.NewShare("photos", map[string]string{"one": "1"})
		test(f, a)
	})
}

// WithPair runs test on two paired nodes with a task that replicates the share "photos" from a to b.
func WithPair(t *testing.T, every int64, test func(f *Cluster, a, b *Member, task string)) {
	t.Helper()
	WithCluster(t, 2, func(f *Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1", "two": "2"})
		test(f, a, b, a.Add("photos", b, every))
	})
}

// WithTwoTargets runs test on a source, a, that is paired with two targets.
func WithTwoTargets(t *testing.T, test func(f *Cluster, a, b, c *Member)) {
	t.Helper()
	WithCluster(t, 3, func(f *Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		PairNodes(a, b)
		PairNodes(a, c)
		test(f, a, b, c)
	})
}

// WithProtectedTree runs test with photos and photos/raw on nas-a, and the quick start's policy on both appliances.
func WithProtectedTree(t *testing.T, test func(f *Cluster, a, b *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		a.Grant(b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.ProtectAll()
		b.ProtectAll()
		test(f, a, b)
	})
}

// WithStranger runs test where nas-a has paired with nas-b, which has invited nas-c.
func WithStranger(t *testing.T, test func(f *Cluster, a, b, c *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 3, func(f *Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		PairNodes(a, b)
		PairNodes(b, c)
		time.Sleep(10 * time.Second)
		SmallShare(a)
		test(f, a, b, c)
	})
}

// PairWithTask runs test on two paired nodes after the first run of a task from a to b. It skips the
// final consistency check, so the nodes need not keep a common snapshot.
func PairWithTask(t *testing.T, every int64, test func(f *Cluster, a, b *Member, task string)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		SmallShare(a)
		task := a.Add("photos", b, every)
		time.Sleep(5 * time.Second)
		test(f, a, b, task)
	})
}

// WithNamedTarget runs test on four appliances, of which the first has a policy that names the second.
func WithNamedTarget(t *testing.T, test func(f *Cluster, a *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 4, func(f *Cluster) {
		a := f.Nodes[0]
		for _, m := range f.Nodes[1:] {
			PairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		SmallShare(a)
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, To: []string{"nas-b"}, Set: task.Patch{EverySeconds: new(int64(60))},
		})
		a.Check(err)
		time.Sleep(5 * time.Second)
		test(f, a)
	})
}

// WithPolicy runs test in a mesh of four, where nas-a keeps two copies of all its shares.
func WithPolicy(t *testing.T, test func(f *Cluster, a *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 4, func(f *Cluster) {
		a := f.Nodes[0]
		for _, m := range f.Nodes[1:] {
			PairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		SmallShare(a)
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 2, ReplaceAfterSeconds: new(int64(120)), Set: task.Patch{EverySeconds: new(int64(60))},
		})
		a.Check(err)
		time.Sleep(5 * time.Second)
		a.WantTasks("photos-nas-b photos-nas-c")
		test(f, a)
	})
}

// WithGuardedShare replicates the share docs with 100 files, keeping one snapshot on each side.
func WithGuardedShare(t *testing.T, test func(a, b *Member, task string)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		a.NewShare("docs", NumberedFiles(0, 100, "good"))
		task := a.Add("docs", b, 60)
		a.Set(task, `{"keep_source":1,"keep_target":"1"}`)
		time.Sleep(5 * time.Second)
		test(a, b, task)
	})
}

// WithNestedShare gives nas-a the share photos with the subvolume raw in it, and two other members.
func WithNestedShare(t *testing.T, test func(a, b, c *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 3, func(f *Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		PairNodes(a, b)
		PairNodes(a, c)
		time.Sleep(10 * time.Second)
		SmallShare(a)
		a.NewShare("photos/raw", map[string]string{"negative": "1"})
		test(a, b, c)
	})
}

// WithRecoveredHolder runs test after nas-c has claimed a replica of photos, which is live on nas-d by then. The
// owner of nas-d never named or accepted nas-c. Its own policy lacks a second holder for the share private.
func WithRecoveredHolder(t *testing.T, protect func(a, c *Member), test func(c, d *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 4, func(f *Cluster) {
		a, b, c, d := f.Nodes[0], f.Nodes[1], f.Nodes[2], f.Nodes[3]
		PairNodes(a, b)
		PairNodes(a, c)
		PairNodes(b, d)
		time.Sleep(10 * time.Second)
		SmallShare(a)
		a.Add("photos", b, 60)
		protect(a, c)
		d.NewShare("private", map[string]string{"secret": "1"})
		_, err := d.AddPolicy(d.Ctx(), control.SetPolicy{Name: "own", All: true, Copies: 2, Set: task.Patch{EverySeconds: new(int64(60))}})
		d.Check(err)
		time.Sleep(2 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Replace("nas-a", d)
		d.Check(d.RecoverAll())
		time.Sleep(2 * time.Minute)
		c.Replace("nas-a", d)
		plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{})
		d.Check(err)
		if !strings.Contains(strings.Join(plan.Warnings.Strings(), "\n"), "sudo btrmesh appliance trust nas-c") {
			f.T.Errorf("the plan warns of %q", plan.Warnings)
		}
		d.Check(d.RecoverAll())
		d.Write("photos", map[string]string{"one": "continued"})
		f.Advance(15 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "one", "1")
		if held := c.Committed(d, "private"); len(held) > 0 {
			f.T.Fatalf("nas-c holds %d snapshots of private", len(held))
		}
		test(c, d)
	})
}

// WithRelay runs test after nas-b has relayed the share photos of nas-a to nas-c.
func WithRelay(t *testing.T, test func(f *Cluster, a, b, c, d *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 4, func(f *Cluster) {
		a, b, c, d := f.Nodes[0], f.Nodes[1], f.Nodes[2], f.Nodes[3]
		PairNodes(a, b)
		PairNodes(b, c)
		PairNodes(c, d)
		SmallShare(a)
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		b.Add("photos@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		test(f, a, b, c, d)
	})
}

// WithTree runs test once nas-a has sent a tree of three subvolumes to nas-b, under the quick start's policy
// or with tasks that were added by hand. nas-c is a spare.
func WithTree(t *testing.T, byPolicy bool, test func(f *Cluster, a, b, c *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 3, func(f *Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		PairNodes(a, b)
		PairNodes(b, c)
		time.Sleep(10 * time.Second)
		a.NewTree()
		if byPolicy {
			_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
				Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(300))},
			})
			a.Check(err)
		} else {
			for _, share := range TreeShares {
				a.Add("photos"+share, b, 300)
				time.Sleep(7 * time.Second)
			}
		}
		f.Advance(11 * time.Minute)
		test(f, a, b, c)
	})
}

// WithHandMadeTree runs test with separately added tasks for photos and photos/raw.
func WithHandMadeTree(t *testing.T, test func(f *Cluster, a, b *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		SmallShare(a)
		a.NewShare("photos/raw", map[string]string{"one": "1"})
		a.Add("photos", b, 3600)
		a.Add("photos/raw", b, 3600)
		time.Sleep(10 * time.Second)
		test(f, a, b)
	})
}

// WithQuickStart runs test with photos, photos/raw and docs on nas-a, which has the quick start's policy and has
// granted nothing.
func WithQuickStart(t *testing.T, test func(f *Cluster, a, b *Member)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.ProtectAll()
		test(f, a, b)
	})
}
