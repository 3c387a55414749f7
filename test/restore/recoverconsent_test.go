package restore

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

func protectByTask(a, c *meshtest.Member) { a.Add("photos", c, 60) }

//test:full
func TestRecover_TrustsNoHolderUntilTheOwnerDoes(t *testing.T) {
	for name, test := range map[string]struct {
		protect func(a, c *meshtest.Member)
		consent func(c, d *meshtest.Member)
	}{
		"accepted": {meshtest.ProtectByPolicy, func(c, d *meshtest.Member) {
			d.WantMention("sudo btrmesh appliance trust nas-c")
			_, err := d.Trust(d.Ctx(), control.TrustAppliance{Appliance: c.Name})
			d.Check(err)
		}},
		"named in a task": {protectByTask, func(c, d *meshtest.Member) {
			d.NewShare("music", map[string]string{"song": "la"})
			d.Add("music", c, 60)
		}},
		"named in a policy": {protectByTask, func(c, d *meshtest.Member) {
			_, err := d.AddPolicy(d.Ctx(), control.SetPolicy{
				Name: "more", Shares: []string{"music"}, To: []string{c.Name}, Set: task.Patch{EverySeconds: new(int64(60))},
			})
			d.Check(err)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithRecoveredHolder(t, test.protect, func(c, d *meshtest.Member) {
				test.consent(c, d)
				c.Cluster.Advance(15 * time.Minute)
				c.WantFile(c.NewestPath("private@nas-d"), "secret", "1")
				c.WantFile(c.NewestPath("photos@nas-d"), "one", "continued")
			})
		})
	}
}

//test:full
func TestRecover_PolicySendsNoNewShareToUntrustedTarget(t *testing.T) {
	meshtest.WithRecoveredHolder(t, meshtest.ProtectByPolicy, func(c, d *meshtest.Member) {
		d.NewShare("photos/raw", map[string]string{"negative": "1"})
		c.Cluster.Advance(15 * time.Minute)
		if held := c.Committed(d, "photos/raw"); len(held) > 0 {
			d.T.Errorf("nas-c holds %d snapshots of photos/raw", len(held))
		}
		_, err := d.Trust(d.Ctx(), control.TrustAppliance{Appliance: c.Name})
		d.Check(err)
		c.Cluster.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath("photos/raw@nas-d"), "negative", "1")
	})
}

//test:full
func TestRecover_SendsNothingToUntrustedHolder(t *testing.T) {
	meshtest.WithRecoveredHolder(t, meshtest.ProtectByPolicy, func(c, d *meshtest.Member) {
		const hint = "sudo btrmesh appliance trust nas-c"
		isReported := func(w control.Condition) bool {
			return w.Level == control.Degraded && strings.Contains(w.Text.String(), "photos-nas-c") && strings.Contains(w.Hints[0].String(), hint)
		}
		if warnings := d.Overview().Warnings; !slices.ContainsFunc(warnings, isReported) {
			d.T.Errorf("the warnings are %+v", warnings)
		}
		_, err := d.EnableTask(d.Ctx(), control.TaskRequest{Task: "photos-nas-c"})
		meshtest.WantError(d.T, err, problem.CodeTaskDisabled, hint)
		for _, enabled := range []bool{false, true} {
			_, err := d.EditPolicy(d.Ctx(), control.SetPolicy{Name: "old", Enabled: &enabled})
			d.Check(err)
		}
		d.Restart()
		c.Cluster.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "one", "1")

		// A holder that only claims to have a snapshot must not obtain it as a repair.
		query := wire.DigestQuery{Share: "photos", Snapshot: c.Committed(d, "photos")[0].Snapshot}
		compare := func() error {
			return d.Daemon.Services.Verify.TellDigests(d.Ctx(), c.Identity.ID(), query, func(wire.Digests) error { return nil })
		}
		if compare() == nil {
			d.T.Error("nas-d compares a snapshot with nas-c")
		}

		d.SetTrust(c, true)
		c.Cluster.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "one", "continued")
	})
}

//test:full
func TestRecover_TrustLeavesStoppedTaskDisabled(t *testing.T) {
	for name, stop := range map[string]func(d *meshtest.Member) error{
		"task": func(d *meshtest.Member) error {
			_, err := d.DisableTask(d.Ctx(), control.DisableTask{Task: "photos-nas-c"})
			return err
		},
		"policy": func(d *meshtest.Member) error {
			_, err := d.EditPolicy(d.Ctx(), control.SetPolicy{Name: "old", Enabled: new(false)})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithRecoveredHolder(t, meshtest.ProtectByPolicy, func(c, d *meshtest.Member) {
				d.Check(stop(d))
				d.SetTrust(c, true)
				c.Cluster.Advance(5 * time.Minute)
				c.WantFile(c.NewestPath("photos@nas-d"), "one", "1")
				_, err := d.EnableTask(d.Ctx(), control.TaskRequest{Task: "photos-nas-c"})
				d.Check(err)
				c.Cluster.Advance(5 * time.Minute)
				c.WantFile(c.NewestPath("photos@nas-d"), "one", "continued")
			})
		})
	}
}

//test:full
func TestRecover_ResumesAHolderThatATrustedOneKnows(t *testing.T) {
	withLostSource(t, func(_ *meshtest.Cluster, b, c, d *meshtest.Member) {
		d.SetTrust(b, true)
		b.Replace("nas-a", d)
		c.Replace("nas-a", d)
		d.Check(d.RecoverAll())
		d.Write("photos", map[string]string{"diary": "continued"})
		b.Cluster.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "diary", "continued")
	})
}

//test:full
func TestRecover_RestoringFromAHolderImpliesNoTrust(t *testing.T) {
	withLostSource(t, func(f *meshtest.Cluster, _, c, d *meshtest.Member) {
		c.Replace("nas-a", d)
		var done control.Operation
		d.Check(d.Recover(d.Ctx(), control.Recover{}, func(o control.Operation) error {
			done = o
			return nil
		}))
		if done.Error != nil || !done.ReplicationWaits {
			f.T.Errorf("the recovery ends with %v; replication waits: %t", done.Error, done.ReplicationWaits)
		}
		d.WantFile("photos", "diary", "2")
		d.Write("photos", map[string]string{"diary": "continued"})
		f.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "diary", "2")
		d.WantMention("sudo btrmesh appliance trust nas-c")

		d.SetTrust(c, true)
		f.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "diary", "continued")
	})
}

// A lost appliance is replaced by one with the same name and the same share name.
func TestReplica_ReplacedApplianceIsDistinguishedByID(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		t := f.T
		lost, b, next := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(lost, b)
		lost.NewShare("photos", map[string]string{"one": "old"})
		lost.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		lost.Halt()
		b.Remove(lost)
		if _, err := next.RenameAppliance(next.Ctx(), control.RenameAppliance{Name: lost.Name}); err != nil {
			t.Fatal(err)
		}
		next.Name = lost.Name
		meshtest.PairNodes(b, next)
		meshtest.Allow(t, b, control.AllowPool{})
		next.NewShare("photos", map[string]string{"one": "new"})
		next.Add("photos", b, 60)
		time.Sleep(5 * time.Second)

		old := "photos@nas-a-" + lost.Identity.ID().Short()
		for replica, want := range map[string]string{"photos@nas-a": "new", old: "old"} {
			if _, err := b.TryRestore(control.RestoreShare{Share: replica, As: want}); err != nil {
				t.Fatal(err)
			}
			if files, err := b.Fake.Files(want); err != nil || files["one"] != want {
				t.Errorf("%s has %v, %v", replica, files, err)
			}
		}
		if _, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: old}); err != nil {
			t.Error(err)
		}
		b.WantReplicaOf(next, "photos")
	})
}
