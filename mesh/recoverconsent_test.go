package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// withRecoveredHolder runs test after nas-d has recovered photos from nas-c, which its owner never named or
// accepted. nas-d paired with nas-b, and its own policy lacks a second holder for the share private.
func withRecoveredHolder(t *testing.T, protect func(a, c *member), test func(c, d *member)) {
	t.Helper()
	withUncheckedCluster(t, 4, func(f *cluster) {
		a, b, c, d := f.nodes[0], f.nodes[1], f.nodes[2], f.nodes[3]
		pairNodes(a, b)
		pairNodes(a, c)
		pairNodes(b, d)
		time.Sleep(10 * time.Second)
		small(a)
		protect(a, c)
		d.newShare("private", map[string]string{"secret": "1"})
		_, err := d.AddPolicy(d.ctx(), control.SetPolicy{Name: "own", All: true, Copies: 2, Set: task.Patch{EverySeconds: new(int64(60))}})
		d.check(err)
		time.Sleep(2 * time.Minute)
		a.halt()
		time.Sleep(time.Minute)
		c.replace("nas-a", d)
		d.check(d.recoverAll())
		d.write("photos", map[string]string{"one": "continued"})
		time.Sleep(15 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-d"), "one", "continued")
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
