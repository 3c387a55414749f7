package mesh

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"testing/synctest"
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
			// Half of the histories with a vault, and as many others, take place in homes behind NAT.
			isInHomes := seed%10 == 7 || seed%10 == 9
			size := 3
			if isInHomes {
				size++
			}
			withUncheckedCluster(t, size, func(f *cluster) {
				config := ownersim.Config{Seed: seed, Steps: 18, Patience: 5 * time.Second, Virtual: true, Tally: tally}
				if isInHomes {
					h := &homes{cluster: f}
					h.isStrict.Store(seed%20 >= 10)
					h.hide(f.nodes[:3]...)
					config.Outsider = newSimulatedAppliance(f.nodes[3])
				}
				var appliances []ownersim.Appliance
				for _, m := range f.nodes[:3] {
					appliances = append(appliances, newSimulatedAppliance(m))
				}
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

// newSimulatedAppliance restarts m with a second pool.
func newSimulatedAppliance(m *member) *simulatedAppliance {
	newDisk := func(label string) *volume {
		v := newVolume(btrfstest.NewFake(label))
		v.scratch = m.volume.scratch
		v.failsOnRot = true
		return v
	}
	m.volume.failsOnRot = true
	m.usb = newDisk(ownersim.USB)
	m.restart()
	return &simulatedAppliance{m, newDisk(ownersim.Pool)}
}

func (a *simulatedAppliance) Name() string    { return a.m.name }
func (a *simulatedAppliance) Address() string { return a.m.address() }
func (a *simulatedAppliance) Kill()           { a.m.crash() }
func (a *simulatedAppliance) Stop()           { a.m.halt() }
func (a *simulatedAppliance) Start()          { a.m.start() }
func (a *simulatedAppliance) LoseDatabase()   { a.m.loseDatabase() }

func (a *simulatedAppliance) SetClock(offset time.Duration) {
	synctest.Wait()
	a.m.skew = offset
}

func (a *simulatedAppliance) Disk(pool string) ownersim.Disk {
	if pool == ownersim.USB {
		return a.m.usb.fake
	}
	return a.m.fake
}

func (a *simulatedAppliance) PlugUSB(attached bool) {
	if attached {
		a.m.usb.unmount(nil)
	} else {
		a.m.usb.unmount(syscall.ENOENT)
	}
}

func (a *simulatedAppliance) SwapDisk() {
	a.m.volume, a.spare = a.spare, a.m.volume
	a.m.fake = a.m.volume.fake
}

func (a *simulatedAppliance) Request(r *http.Request) ([]byte, error) {
	w := httptest.NewRecorder()
	a.m.control.ServeHTTP(w, r.WithContext(control.WithAccess(control.WithRoot(r.Context(), true), control.Change)))
	return w.Body.Bytes(), nil
}
