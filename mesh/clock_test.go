package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

const tenYears = 10 * 365 * 24 * time.Hour

// The clock is far ahead when the invite is created and is corrected afterwards.
func TestInvite_ClosesAfterClockCorrection(t *testing.T) {
	withCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.skew = tenYears
		a.newInvite(control.CreateInvite{})
		a.skew = 0
		if a.members.Pairing() {
			f.t.Error("pairing is still open after the clock was corrected")
		}
	})
}

func TestIdentify_AdoptsHostNameLater(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		store, me := f.nodes[0].store, f.nodes[0].identity.ID()
		for _, c := range []struct{ host, want string }{{"", "nas-a"}, {"tower", "tower"}, {"", "tower"}} {
			if err := identify(store, "", me, c.host); err != nil {
				f.t.Fatal(err)
			}
			f.nodes[0].view(func(tx *state.Tx) error {
				rec, err := tx.Appliance()
				if rec.Name != c.want {
					f.t.Errorf("host %q: name = %q, want %q", c.host, rec.Name, c.want)
				}
				return err
			})
		}
		fresh, err := state.OpenMemory()
		if err != nil {
			f.t.Fatal(err)
		}
		defer fresh.Close() //nolint:errcheck // in memory
		for _, c := range []struct{ host, want string }{{"", "nas-"}, {"tower", "towe"}} {
			if err := identify(fresh, "", me, c.host); err != nil {
				f.t.Fatal(err)
			}
			if err := fresh.View(func(tx *state.Tx) error {
				rec, err := tx.Appliance()
				if api.CheckName(rec.Name) != nil || rec.Name[:4] != c.want {
					f.t.Errorf("new store on host %q: name = %q", c.host, rec.Name)
				}
				return err
			}); err != nil {
				f.t.Error(err)
			}
		}
	})
}
