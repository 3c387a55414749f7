package simulation

import (
	"net/http"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/ownersim"
)

// With real daemons, the run that follows a rollback can end before the oracle reads the disks.
//
//test:full
//test:race
func TestOracle_RunOvertakesTheEndOfARollback(t *testing.T) {
	t.Parallel()
	script, err := ownersim.ParseScript(`seed 0
22 episode on nas-a with "photos"
23   delete a share
24   create a share
25   rollback --to
26   rollback --undo
`)
	if err != nil {
		t.Fatal(err)
	}
	config := ownersim.Config{Script: &script, Replay: true, Tally: new(ownersim.Tally)}
	runWrapped(t, config, func(a *simulatedAppliance) ownersim.Appliance { return lateAppliance{a} })
}

// lateAppliance delays the answer to a rollback.
type lateAppliance struct{ *simulatedAppliance }

func (a lateAppliance) Request(r *http.Request) ([]byte, error) {
	body, err := a.simulatedAppliance.Request(r)
	if r.URL.Path == control.RouteRollback.Path {
		time.Sleep(3 * time.Second)
	}
	return body, err
}
