package monitor

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/recoverykey"
)

// withTwoPlaces copies three subvolumes of nas-a to nas-b and nas-c.
func withTwoPlaces(t *testing.T, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		for _, share := range []string{"docs", "photos", "photos/raw"} {
			a.NewShare(share, map[string]string{"file": share})
		}
		a.MustProtect(control.SetPolicy{To: []string{"nas-b:tank", "nas-c:tank"}})
		a.WantSynced()
		time.Sleep(time.Minute)
		test(a, b, c)
	})
}

func TestStatus_CountsNoCopyOfADisabledTask(t *testing.T) {
	withTwoPlaces(t, func(a, b, _ *meshtest.Member) {
		for _, sent := range a.Overview().Send {
			_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: sent.Name})
			a.Check(err)
		}
		time.Sleep(2 * time.Minute)
		for m, subject := range map[*meshtest.Member]string{a: "docs", b: "docs on nas-a"} {
			m.WantWarning(control.Degraded, subject+": 0 of 2 copies")
		}
	})
}

func TestStatus_OffersOneFailoverForEqualCopiesOfALostSource(t *testing.T) {
	withTwoPlaces(t, func(a, b, c *meshtest.Member) {
		a.Halt()
		b.RemoveFromMesh(a)
		time.Sleep(3 * time.Minute)
		for _, m := range []*meshtest.Member{b, c} {
			for _, failover := range m.HintsWith("failover") {
				if !strings.HasPrefix(failover, "sudo") {
					m.T.Errorf("%s has equal copies, but recommends %q", m.Name, failover)
				}
			}
			if text := meshtest.Text(m.T, m.Browse().Get("/").Body.String()); strings.Count(text, "Fail over…") != 1 {
				m.T.Errorf("the overview of %s does not offer the failover once: %s", m.Name, text)
			}
		}
	})
}

func TestEnable_EndsTheWarningOfItsPolicyAtOnce(t *testing.T) {
	withTwoPlaces(t, func(a, _, _ *meshtest.Member) {
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: "docs-nas-b"})
		a.Check(err)
		time.Sleep(30 * time.Second)
		a.WantWarning(control.Degraded, "docs: 1 of 2 copies")
		_, err = a.EnableTask(a.Ctx(), control.TaskRequest{Task: "docs-nas-b"})
		a.Check(err)
		if st := a.Overview(); st.Exit() != problem.ExitOK {
			a.T.Errorf("the warnings are %+v", st.Warnings)
		}
	})
}

func TestPolicy_CountsOnlyTheCopiesInItsPlaces(t *testing.T) {
	withTwoPlaces(t, func(a, _, _ *meshtest.Member) {
		disk := a.NewPlainDisk()
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: disk.Path + "/vault", Key: recoverykey.New().Text()})
		a.Check(err)
		_, err = a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "usb", All: true, To: []string{"usb"}, Set: task.Patch{EverySeconds: new(int64(3600))},
		})
		a.Check(err)
		a.WantSynced()
		wantCopies := func(want int64) {
			a.T.Helper()
			policy, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: "usb"})
			a.Check(err)
			if len(policy.Selected) != 3 || policy.Selected[0].Copies != want || policy.Selected[2].Copies != want {
				a.T.Errorf("the policy has %+v, want %d copies of each share", policy.Selected, want)
			}
		}
		wantCopies(1)
		disk.Unplug()
		time.Sleep(2 * time.Minute)
		wantCopies(0)
	})
}

func TestHealthz_AgreesWithStatus(t *testing.T) {
	withTwoPlaces(t, func(a, b, _ *meshtest.Member) {
		wantAgreement := func(m *meshtest.Member, isHealthy bool) {
			m.T.Helper()
			passes := m.Overview().Exit() == problem.ExitOK
			if code := (&meshtest.Browser{Member: m}).Get("/healthz").Code; passes != isHealthy || (code == http.StatusOK) != isHealthy {
				m.T.Errorf("on %s, the check passes: %t, and /healthz answers %d", m.Name, passes, code)
			}
		}
		a.Restart()
		a.WantSynced()
		wantAgreement(a, true)
		b.SwitchService(false)
		wantAgreement(b, false)
	})
}
