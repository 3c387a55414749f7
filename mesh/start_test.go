package mesh

import (
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/api"
	"btrmesh/state"
)

func TestIdentify_AdoptsHostNameLater(t *testing.T) {
	me := certs.ID{1}
	type start struct{ host, want string }
	for name, starts := range map[string][]start{
		"named host":   {{"nas-a", "nas-a"}, {"", "nas-a"}, {"tower", "tower"}, {"", "tower"}},
		"unnamed host": {{"", "nas-" + strings.ToLower(me.Short())}, {"tower", "tower"}},
	} {
		t.Run(name, func(t *testing.T) {
			store, err := state.OpenMemory()
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close() //nolint:errcheck // in memory
			for _, s := range starts {
				if err := identify(store, "", me, s.host, time.Now()); err != nil {
					t.Fatal(err)
				}
				got, err := state.Read(store, (*state.Tx).Appliance)
				if err != nil {
					t.Fatal(err)
				}
				if got.Name != s.want || api.CheckName(got.Name) != nil {
					t.Errorf("host %q: name = %q, want the valid name %q", s.host, got.Name, s.want)
				}
			}
		})
	}
}
