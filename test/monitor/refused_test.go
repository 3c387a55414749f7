package monitor

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

var safeMetric = regexp.MustCompile(`(?m)^btrmesh_share_safe\{.*share="photos".*\} 1$`)

// wantSafe checks every output of some appliances about the share photos.
func wantSafe(want bool, members ...*meshtest.Member) {
	time.Sleep(40 * time.Second) // for the reports to travel
	for _, m := range members {
		m.T.Helper()
		st := m.Overview()
		metrics, err := m.Daemon.Metrics.Text(m.Ctx())
		m.Check(err)
		for output, isSafe := range map[string]bool{
			"state":   m.ProtectionOf("photos").State == control.ShareSafe,
			"verdict": strings.Contains(st.Verdict.Text, "safe"),
			"metrics": safeMetric.MatchString(metrics),
		} {
			if isSafe != want {
				m.T.Errorf("on %s, %s has safe = %t; the verdict is %q", m.Name, output, isSafe, st.Verdict.Text)
			}
		}
		if !want && st.Exit() == problem.ExitOK {
			m.T.Errorf("status --check passes on %s", m.Name)
		}
	}
}

func TestStatus_ShareIsNotSafeAfterItsCopyWasRefused(t *testing.T) {
	meshtest.WithPair(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.WantSynced()
		b.Fake.Inject(fillsUp)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		wantSafe(true, a, b) // the change is not due yet

		a.WantSyncFailure("photos")
		wantSafe(false, a, b)
		a.Browse().WantText("/shares", "Late")
		a.Restart()
		wantSafe(false, a, b)

		b.Fake.Heal()
		a.WantSynced()
		a.Write("photos", map[string]string{"small": "new"})
		wantSafe(true, a, b)
	})
}

func TestStatus_RefusedChangeIsSafeOnceAnotherPlaceHasIt(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		meshtest.SmallShare(a)
		toB := a.Add("photos", b, meshtest.Daily)
		toC := a.Add("photos", c, meshtest.Daily/2)
		a.WantSynced()
		b.Fake.Inject(fillsUp)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		a.Trigger(toB, false)
		a.UntilFailed(toB)
		wantSafe(false, a, b, c)

		a.Trigger(toC, false)
		a.UntilIdle(toC)
		a.Write("photos", map[string]string{"small": "new"}) // nas-c will get it on schedule
		wantSafe(true, a, b, c)
		if got := a.ProtectionOf("photos").CurrentCopies; got != 1 {
			t.Errorf("%d copies are current", got)
		}
	})
}
