package simulation

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/ownersim"
	"btrmesh/test/support/testtier"
)

// testCommand starts the commands that repeat a failed simulation.
const testCommand = "go test ./test/simulation"

var ownerSeeds = flag.Uint64("owner.seeds", testtier.Choose[uint64](12, 200), "number of owner simulations; select one with -run")

//test:full
//test:split
func TestOwnerSimulation(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	ownersim.Suite{Seeds: *ownerSeeds, Command: testCommand, Drive: driveSimulated}.Test(t)
}

var previewSeeds = flag.Uint64("owner.preview-seeds", testtier.Choose[uint64](12, 300), "number of simulations of previews and remedies")

//test:full
//test:split
func TestOwnerSimulation_Previews(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	ownersim.Suite{Seeds: *previewSeeds, Command: testCommand, Drive: func(t *testing.T, config ownersim.Config) {
		t.Helper()
		config.Previews = true
		driveSimulated(t, config)
	}}.Test(t)
}

func driveSimulated(t *testing.T, config ownersim.Config) {
	t.Helper()
	config.Steps = 18
	config.Patience = 5 * time.Second
	config.Virtual = true
	seed := config.Script.Seed
	// Half of the histories with a vault, and as many others, take place in homes behind NAT.
	isInHomes := !config.Previews && (seed%10 == 7 || seed%10 == 9)
	size := 3
	if isInHomes {
		size++
	}
	meshtest.WithUncheckedCluster(t, size, func(f *meshtest.Cluster) {
		if isInHomes {
			h := &meshtest.Homes{Cluster: f}
			h.IsStrict.Store(seed%20 >= 10)
			h.Hide(f.Nodes[:3]...)
			config.Outsider = newSimulatedAppliance(f.Nodes[3])
		}
		var appliances []ownersim.Appliance
		for _, m := range f.Nodes[:3] {
			appliances = append(appliances, newSimulatedAppliance(m))
		}
		ownersim.Run(f.T, config, appliances...)
	})
}

// simulatedAppliance implements ownersim.Appliance.
type simulatedAppliance struct {
	m     *meshtest.Member
	spare *meshtest.Volume
}

// newSimulatedAppliance restarts m with a second pool.
func newSimulatedAppliance(m *meshtest.Member) *simulatedAppliance {
	newDisk := func(label string) *meshtest.Volume {
		v := m.Cluster.NewDisk(label)
		v.FailsOnRot = true
		return v
	}
	m.Volume.FailsOnRot = true
	m.USB = newDisk(ownersim.USB)
	m.Restart()
	return &simulatedAppliance{m, newDisk(ownersim.Pool)}
}

func (a *simulatedAppliance) Name() string    { return a.m.Name }
func (a *simulatedAppliance) Address() string { return a.m.Addr() }
func (a *simulatedAppliance) Kill()           { a.m.Crash() }
func (a *simulatedAppliance) Stop()           { a.m.Halt() }
func (a *simulatedAppliance) Start()          { a.m.Start() }
func (a *simulatedAppliance) LoseDatabase()   { a.m.LoseDatabase() }

func (a *simulatedAppliance) SetClock(offset time.Duration) {
	synctest.Wait()
	a.m.SetSkew(offset)
}

func (a *simulatedAppliance) Disk(pool string) ownersim.Disk {
	if pool == ownersim.USB {
		return a.m.USB.Fake
	}
	return a.m.Fake
}

func (a *simulatedAppliance) PlugUSB(attached bool) {
	if attached {
		a.m.USB.Unmount(nil)
	} else {
		a.m.USB.Unmount(syscall.ENOENT)
	}
}

func (a *simulatedAppliance) SwapDisk() {
	a.m.Volume, a.spare = a.spare, a.m.Volume
	a.m.Fake = a.m.Volume.Fake
}

func (a *simulatedAppliance) Request(r *http.Request) ([]byte, error) {
	w := httptest.NewRecorder()
	a.m.Daemon.Control.ServeHTTP(w, r.WithContext(control.WithAccess(control.WithRoot(r.Context(), true), control.Change)))
	return w.Body.Bytes(), nil
}
