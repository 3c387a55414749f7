package mesh

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/internal/ownersim"
	"btrmesh/mesh/control"
)

var ownerSeeds = flag.Uint64("owner.seeds", 12, "number of owner simulations; select one with -run")

func TestOwnerSimulation(t *testing.T) {
	skipIfRace(t)
	t.Parallel()
	tally := new(ownersim.Tally)
	t.Cleanup(func() { t.Log(tally) })
	for seed := range *ownerSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withUncheckedCluster(t, 3, func(f *cluster) {
				pairNodes(f.nodes[0], f.nodes[1])
				pairNodes(f.nodes[0], f.nodes[2])
				time.Sleep(10 * time.Second)
				var appliances []ownersim.Appliance
				for _, m := range f.nodes {
					spare := newVolume(btrfstest.NewFake(ownersim.Pool))
					spare.scratch = m.volume.scratch
					appliances = append(appliances, &simulatedAppliance{m, spare})
				}
				config := ownersim.Config{Seed: seed, Steps: 20, Patience: 5 * time.Second, Virtual: true, Tally: tally}
				ownersim.Run(f.t, config, appliances...)
			})
		})
	}
}

// simulatedAppliance implements ownersim.Appliance.
type simulatedAppliance struct {
	m     *member
	spare *volume
}

func (a *simulatedAppliance) Name() string        { return a.m.name }
func (a *simulatedAppliance) Kill()               { a.m.crash() }
func (a *simulatedAppliance) Start()              { a.m.start() }
func (a *simulatedAppliance) Disk() ownersim.Disk { return a.m.fake }

func (a *simulatedAppliance) SwapDisk() {
	a.m.volume, a.spare = a.spare, a.m.volume
	a.m.fake = a.m.volume.fake
}

func (a *simulatedAppliance) Request(r *http.Request) ([]byte, error) {
	w := httptest.NewRecorder()
	a.m.control.ServeHTTP(w, r.WithContext(control.WithAccess(r.Context(), control.Change)))
	return w.Body.Bytes(), nil
}
