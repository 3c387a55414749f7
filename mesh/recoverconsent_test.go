package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// withRecoveredHolder runs test after nas-c has claimed a replica of photos, which is live on nas-d by then. The
// owner of nas-d never named or accepted nas-c. Its own policy lacks a second holder for the share private.
func withRecoveredHolder(t *testing.T, protect func(a, c *member), test func(c, d *member)) {
	t.Helper()
	withUncheckedCluster(t, 4, func(f *cluster) {
		a, b, c, d := f.nodes[0], f.nodes[1], f.nodes[2], f.nodes[3]
		pairNodes(a, b)
		pairNodes(a, c)
		pairNodes(b, d)
		time.Sleep(10 * time.Second)
		small(a)
		a.add("photos", b, 60)
		protect(a, c)
		d.newShare("private", map[string]string{"secret": "1"})
		_, err := d.AddPolicy(d.ctx(), control.SetPolicy{Name: "own", All: true, Copies: 2, Set: task.Patch{EverySeconds: new(int64(60))}})
		d.check(err)
		time.Sleep(2 * time.Minute)
		a.halt()
		time.Sleep(time.Minute)
		b.replace("nas-a", d)
		d.check(d.recoverAll())
		time.Sleep(2 * time.Minute)
		c.replace("nas-a", d)
		plan, err := d.RecoveryPlan(d.ctx(), control.Recover{})
		d.check(err)
		if !strings.Contains(strings.Join(plan.Warnings, "\n"), "sudo btrmesh appliance trust nas-c") {
			f.t.Errorf("the plan warns of %q", plan.Warnings)
		}
		d.check(d.recoverAll())
		d.write("photos", map[string]string{"one": "continued"})
		time.Sleep(15 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-d"), "one", "1")
		if held := c.committed(d, "private"); len(held) > 0 {
			f.t.Fatalf("nas-c holds %d snapshots of private", len(held))
		}
		test(c, d)
	})
}

func protectByTask(a, c *member) { a.add("photos", c, 60) }

func protectByPolicy(a, c *member) {
	_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
		Name: "old", All: true, To: []string{c.name}, Set: task.Patch{EverySeconds: new(int64(60))},
	})
	a.check(err)
}

func TestRecover_TrustsNoHolderUntilTheOwnerDoes(t *testing.T) {
	for name, test := range map[string]struct {
		protect func(a, c *member)
		consent func(c, d *member)
	}{
		"accepted": {protectByPolicy, func(c, d *member) {
			d.wantMention("sudo btrmesh appliance trust nas-c")
			_, err := d.Trust(d.ctx(), control.TrustAppliance{Appliance: c.name})
			d.check(err)
		}},
		"named in a task": {protectByTask, func(c, d *member) {
			d.newShare("music", map[string]string{"song": "la"})
			d.add("music", c, 60)
		}},
		"named in a policy": {protectByTask, func(c, d *member) {
			_, err := d.AddPolicy(d.ctx(), control.SetPolicy{
				Name: "more", Shares: []string{"music"}, To: []string{c.name}, Set: task.Patch{EverySeconds: new(int64(60))},
			})
			d.check(err)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withRecoveredHolder(t, test.protect, func(c, d *member) {
				test.consent(c, d)
				time.Sleep(15 * time.Minute)
				c.wantFile(c.newestPath("private@nas-d"), "secret", "1")
				c.wantFile(c.newestPath("photos@nas-d"), "one", "continued")
			})
		})
	}
}

func TestRecover_PolicySendsNoNewShareToUntrustedTarget(t *testing.T) {
	withRecoveredHolder(t, protectByPolicy, func(c, d *member) {
		d.newShare("photos/raw", map[string]string{"negative": "1"})
		time.Sleep(15 * time.Minute)
		if held := c.committed(d, "photos/raw"); len(held) > 0 {
			d.t.Errorf("nas-c holds %d snapshots of photos/raw", len(held))
		}
		_, err := d.Trust(d.ctx(), control.TrustAppliance{Appliance: c.name})
		d.check(err)
		time.Sleep(5 * time.Minute)
		c.wantFile(c.newestPath("photos/raw@nas-d"), "negative", "1")
	})
}

func TestRecover_SendsNothingToUntrustedHolder(t *testing.T) {
	withRecoveredHolder(t, protectByPolicy, func(c, d *member) {
		const hint = "sudo btrmesh appliance trust nas-c"
		isReported := func(w control.Condition) bool {
			return w.Level == control.Degraded && strings.Contains(w.Text, "photos-nas-c") && strings.Contains(w.Hints[0], hint)
		}
		if warnings := d.overview().Warnings; !slices.ContainsFunc(warnings, isReported) {
			d.t.Errorf("the warnings are %+v", warnings)
		}
		_, err := d.EnableTask(d.ctx(), control.TaskRequest{Task: "photos-nas-c"})
		wantError(d.t, err, control.CodeTaskDisabled, hint)
		for _, enabled := range []bool{false, true} {
			_, err := d.EditPolicy(d.ctx(), control.SetPolicy{Name: "old", Enabled: &enabled})
			d.check(err)
		}
		d.restart()
		time.Sleep(5 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-d"), "one", "1")

		// A holder that only claims to have a snapshot must not obtain it as a repair.
		query := wire.DigestQuery{Share: "photos", Snapshot: c.committed(d, "photos")[0].Snapshot}
		compare := func() error {
			return d.services.Verify.TellDigests(d.ctx(), c.identity.ID(), query, func(wire.Digests) error { return nil })
		}
		if compare() == nil {
			d.t.Error("nas-d compares a snapshot with nas-c")
		}

		d.setTrust(c, true)
		time.Sleep(5 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-d"), "one", "continued")
	})
}

func TestRecover_TrustLeavesStoppedTaskDisabled(t *testing.T) {
	for name, stop := range map[string]func(d *member) error{
		"task": func(d *member) error {
			_, err := d.DisableTask(d.ctx(), control.DisableTask{Task: "photos-nas-c"})
			return err
		},
		"policy": func(d *member) error {
			_, err := d.EditPolicy(d.ctx(), control.SetPolicy{Name: "old", Enabled: new(false)})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRecoveredHolder(t, protectByPolicy, func(c, d *member) {
				d.check(stop(d))
				d.setTrust(c, true)
				time.Sleep(5 * time.Minute)
				c.wantFile(c.newestPath("photos@nas-d"), "one", "1")
				_, err := d.EnableTask(d.ctx(), control.TaskRequest{Task: "photos-nas-c"})
				d.check(err)
				time.Sleep(5 * time.Minute)
				c.wantFile(c.newestPath("photos@nas-d"), "one", "continued")
			})
		})
	}
}

func TestRecover_ResumesAHolderThatATrustedOneKnows(t *testing.T) {
	withLostSource(t, func(_ *cluster, b, c, d *member) {
		d.setTrust(b, true)
		b.replace("nas-a", d)
		c.replace("nas-a", d)
		d.check(d.recoverAll())
		d.write("photos", map[string]string{"diary": "continued"})
		time.Sleep(5 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-d"), "diary", "continued")
	})
}
