//go:build root

package guides

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestManual_OneOwner(t *testing.T) {
	t.Parallel()
	const page = "mesh.md"
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b", "nas-c"))
	r.Follow(page, "Set up three appliances")
	r.Follow(page, "Run a command on another appliance")
	for _, holder := range []*lab.Appliance{r.B, r.C} {
		holder.Must("restore", "photos@nas-a", "--as", "check")
		wantTree(r, holder, "check", "first")
	}
	r.Follow(page, "Change the passphrase")
	r.Follow(page, "Jobs that finish on all appliances")
	for _, a := range r.Nodes {
		if alerts := lab.JSONOf[control.Alerts](t, a.Must("alert", "list", "--json")); len(alerts.Snoozes) != 1 {
			t.Errorf("%s has the snoozes %+v, want one", a.Name, alerts.Snoozes)
		}
	}
}
