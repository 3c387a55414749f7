package mesh

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// Every read of the second pool of nas-a fails with an I/O error.
func TestPools_BrokenPoolDoesNotHideOthers(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.halt()
		a.usb = newVolume(btrfstest.NewFake("usb"))
		a.start()
		for _, op := range []btrfstest.Op{
			btrfstest.OpSpace, btrfstest.OpShares, btrfstest.OpShare, btrfstest.OpSnapshots, btrfstest.OpReplicas,
			btrfstest.OpFind,
		} {
			x := fault(op)
			x.Every = true
			a.usb.fake.Inject(x)
		}
		time.Sleep(10 * time.Second)
		a.wantWarning(control.Degraded, "pool usb cannot be read: input/output error")
		for _, m := range []*member{a, b} {
			ctx, silent := control.WithSilences(m.ctx())
			pools, err := m.API.Pools(ctx, control.Where{All: true})
			if err != nil || len(pools) != 3 {
				f.t.Fatalf("%s sees pools %+v, %v", m.name, pools, err)
			}
			for _, p := range pools {
				if broken := p.Name == "usb"; broken != (p.State == control.PoolFailed) ||
					broken != strings.Contains(p.Problem, "input/output error") {
					f.t.Errorf("%s sees %+v", m.name, p)
				}
			}
			shares, err := m.Shares(ctx, control.Where{All: true})
			if err != nil || len(shares) != 1 || shares[0].Name != "photos" {
				f.t.Errorf("%s sees shares %+v, %v", m.name, shares, err)
			}
			if s := silent(); len(s) != 1 || s[0].Appliance != "nas-a" || s[0].Pool != "usb" {
				f.t.Errorf("%s does not report the omitted pool: %+v", m.name, s)
			}
		}
		if _, err := a.Replicas(a.ctx(), control.Where{}); err != nil {
			f.t.Error(err)
		}
		a.newShare("docs", map[string]string{"one": "1"})
		added := a.add("docs", b, 60)
		time.Sleep(5 * time.Second)
		a.wantState(added, control.StateOK, "")
		_, err := a.AddTask(a.ctx(), control.AddTask{
			Share: "films", To: "nas-b", Pool: "tank", TaskSettings: control.TaskSettings{EverySeconds: 60},
		})
		if no, ok := errors.AsType[*control.Error](err); !ok ||
			!slices.ContainsFunc(no.Facts, func(s string) bool { return strings.Contains(s, "usb") }) {
			f.t.Errorf("a share that may be in the broken pool: %+v", no)
		}
		b.newShare("mail", map[string]string{"one": "1"})
		_, err = b.AddTask(b.ctx(), control.AddTask{
			Share: "mail", To: "nas-a", Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 60},
		})
		wantCode(f.t, err, control.CodePoolAbsent)
		a.usb.fake.Heal()
	})
}
