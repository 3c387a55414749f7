package simulation

import (
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"testing"

	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/ownersim"
	"btrmesh/test/support/testtier"
)

var editSeeds = flag.Uint64("owner.edit-seeds", testtier.Choose[uint64](40, 1000), "number of simulations of edits")

//test:full
//test:split
func TestOwnerSimulation_Edits(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	ownersim.Suite{Seeds: *editSeeds, Command: testCommand, Drive: driveEdits}.Test(t)
}

func TestOwnerSimulation_FewEdits(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	ownersim.Suite{Seeds: 3, Command: testCommand, Drive: driveEdits}.Test(t)
}

func driveEdits(t *testing.T, config ownersim.Config) {
	t.Helper()
	config.Edits = true
	config.Steps = 12
	config.Virtual = true
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		source := f.Nodes[0]
		source.AutoPools = true
		source.USB = f.NewDisk(ownersim.USB)
		source.USB.Unmount(fs.ErrNotExist)
		source.Restart()
		ownersim.Run(f.T, config,
			&browsedAppliance{m: source}, &simulatedAppliance{m: f.Nodes[1]}, &simulatedAppliance{m: f.Nodes[2]})
	})
}

// browsedAppliance implements ownersim.Browser.
type browsedAppliance struct {
	simulatedAppliance
	browser *meshtest.Browser // nil until the first form
}

func (a *browsedAppliance) OpenForm(path string) ownersim.Form {
	if a.browser == nil {
		a.browser = a.m.Browse()
	}
	return loadedForm{a.browser, a.browser.OpenForm(path)}
}

type loadedForm struct {
	browser *meshtest.Browser
	meshtest.Form
}

func (f loadedForm) Preview(field, text string) {
	values := maps.Clone(f.Values)
	values.Set(field, text)
	values.Set("preview", "yes")
	f.browser.Post(f.Action, values)
}

func (f loadedForm) Save(field, text string) error {
	if !f.Values.Has(field) {
		return fmt.Errorf("the form has no field %s: %v", field, f.Values)
	}
	f.Values.Set(field, text)
	if answer := f.browser.Post(f.Action, f.Values); answer.Code != http.StatusSeeOther {
		return fmt.Errorf("the form was not saved (%d)\n%s", answer.Code, meshtest.Text(f.browser.T, answer.Body.String()))
	}
	return nil
}
