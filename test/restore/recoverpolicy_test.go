package restore

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// wantOmission recovers m, and checks that the plan and the result both give the command that adds the lost policy.
func wantOmission(m *meshtest.Member, command string) {
	m.T.Helper()
	plan, err := m.RecoveryPlan(m.Ctx(), control.Recover{})
	m.Check(err)
	result := m.TryRecover(control.RecoveryScope{})
	if result.Error != nil {
		m.T.Fatal(result.Error)
	}
	for _, text := range []string{strings.Join(plan.Warnings.Strings(), "; "), result.Warning} {
		if strings.Count(text, "is not restored") != 1 || !strings.Contains(text, command) {
			m.T.Errorf("the warnings are %q, want %q once", text, command)
		}
	}
}

//test:full
func TestRecover_NamesAHoldersPolicyWhoseNameIsTaken(t *testing.T) {
	withLostSource(t, func(_ *meshtest.Cluster, b, c, d *meshtest.Member) {
		_, err := d.AddPolicy(d.Ctx(), control.SetPolicy{
			Name: "everything", Shares: []string{"other"}, Copies: 2, Set: task.Patch{EverySeconds: new(int64(3600))},
		})
		d.Check(err)
		d.SetTrust(c, true)
		b.Replace("nas-a", d)
		c.Replace("nas-a", d)
		wantOmission(d, "sudo btrmesh policy add everything-2 --all --copies 2 --replace-after 2m --every 1m")
		d.EditEachMinute(3, 4)
		c.WantFile(c.NewestPath("photos@nas-d"), "diary", "4")
	})
}

//test:full
func TestRecover_NamesAVaultsPolicyWhoseNameIsTaken(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.WantSynced()
		time.Sleep(time.Minute)
		a.Halt()
		spare.MustAddVault("new")
		own := meshtest.HourlyTo("new")
		own.Name = "usb"
		spare.MustProtect(own)
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, Key: v.Key, TakeOver: true})
		spare.Check(err)
		wantOmission(spare, "sudo btrmesh policy add usb-2 --all --to usb --every 1h")
		spare.Write("photos", map[string]string{"one": "later"})
		a.Cluster.Advance(10 * time.Minute)
		spare.WantSynced()
		if got := spare.Shown("photos-usb"); got.State != control.StateOK {
			spare.T.Errorf("the recovered task is %s: %s", got.State, got.Reason)
		}
	})
}
