package monitor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// wantCounts checks the verdict for scripts, which counts parts, and the one for owners.
func wantCounts(m *meshtest.Member, text, headline string) {
	m.T.Helper()
	if v := m.Overview().Verdict; !strings.Contains(v.Text, text) || !strings.Contains(v.Headline, headline) {
		m.T.Errorf("%s says %q and %q, want %q and %q", m.Name, v.Text, v.Headline, text, headline)
	}
}

func TestShareCount_AfterAFailover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Crash()
		a.Write("docs", map[string]string{"unsent": "work"})
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Cluster.Advance(10 * time.Minute)
		wantCounts(a, " of 3 replicated shares", " of 2 replicated shares")
		b.DeleteShares("docs", "photos/raw", "photos")
		a.Cluster.Advance(10 * time.Minute)
		wantCounts(a, " of 3 replicated shares", " of 2 replicated shares")
	})
}

//test:full
func TestShareCount_BetweenTwoRecoveries(t *testing.T) {
	t.Run("vault first", func(t *testing.T) { testCountsBetweenRecoveries(t, true) })
	t.Run("member first", func(t *testing.T) { testCountsBetweenRecoveries(t, false) })
}

func testCountsBetweenRecoveries(t *testing.T, vaultFirst bool) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		for _, share := range []string{"docs", "photos", "photos/raw"} {
			a.NewShare(share, map[string]string{"one": "good"})
		}
		a.MustProtect(meshtest.HourlyTo("nas-b"))
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		time.Sleep(2 * time.Minute)
		a.Halt()

		reach := func(isVault bool) {
			if !isVault {
				b.Admit(c)
				b.Replace("nas-a", c)
				return
			}
			_, err := c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
			c.Check(err)
		}
		reach(vaultFirst)
		c.MustRecover(control.RecoveryScope{})
		f.Advance(10 * time.Minute)
		reach(!vaultFirst)
		f.Advance(10 * time.Minute)
		for _, m := range []*meshtest.Member{b, c} {
			wantCounts(m, " of 3 replicated shares", " of 2 replicated shares")
			text := fmt.Sprint(m.Overview().Causes)
			if strings.Contains(text, "lost with") || strings.Contains(text, "not been recovered") || strings.Contains(text, "btrmesh failover") {
				m.T.Errorf("%s calls a recovered share lost: %s", m.Name, text)
			}
		}
		c.WantFirstHint("sudo btrmesh recover")
	})
}
