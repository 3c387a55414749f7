package protect

import (
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

//test:full
func TestHints_LetAPolicyReplaceALostRelay(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 4, func(f *meshtest.Cluster) {
		a, relay, end, successor := f.Nodes[0], f.Nodes[1], f.Nodes[2], f.Nodes[3]
		meshtest.PairNodes(a, relay)
		meshtest.SmallShare(a)
		a.ProtectAll()
		time.Sleep(time.Minute)
		meshtest.PairNodes(relay, end)
		relay.Add("photos@nas-a", end, 300)
		time.Sleep(time.Minute)
		relay.Crash()
		time.Sleep(time.Minute)
		meshtest.PairNodes(end, successor)
		end.Replace(relay.Name, successor)
		time.Sleep(2 * time.Minute)

		wantHint := func(want string) {
			a.T.Helper()
			hints := a.HintsWith("btrmesh")
			if len(hints) == 0 {
				a.T.Fatalf("there is no hint, want %q", want)
			}
			for _, hint := range hints {
				if hint != want {
					a.T.Errorf("a hint is %q, want only %q", hint, want)
				}
			}
		}
		wantHint("on nas-d: sudo btrmesh pool allow tank nas-a")
		successor.Grant(a)
		time.Sleep(2 * time.Minute)
		wantHint("sudo btrmesh appliance trust nas-d  # its administrator can then read them")
		a.SetTrust(successor, true)
		f.Advance(6 * time.Minute)
		a.WantQuiet()
		successor.WantReplicaOf(a, "photos")
	})
}
