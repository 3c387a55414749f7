//go:build root

package drills

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"

	"btrmesh/test/support/daemon"
	"btrmesh/test/support/testtier"
)

var (
	release  = flag.String("drills.release", "", "test this `commit` instead of the working tree, and ignore the known failures")
	patience = flag.Duration("drills.patience", hangTimeout, "how long the owner waits for an alarm to appear or a warning to end")
)

//test:split
func TestDrills(t *testing.T) { runDrills(t, defaultDrills) }

//test:full
//test:split
func TestDrills_Full(t *testing.T) { runDrills(t, fullDrills) }

//test:long
//test:split
func TestDrills_Rest(t *testing.T) { runDrills(t, longDrills()) }

func runDrills(t *testing.T, drills []combination) {
	t.Helper()
	program, err := buildProgram(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	testtier.Split(t, drills, func(t *testing.T, c combination) {
		t.Helper()
		t.Parallel()
		d := &drill{
			lab: newLab(t, program), found: findings{},
			pasted: map[*appliance][]string{}, audited: map[string]bool{}, pressed: map[string]bool{},
		}
		if *release == "" {
			d.known = knownFailuresOf(c)
		}
		d.perform(c)
		faults, surprises := judge(d.found, d.known)
		if len(surprises) > 0 {
			t.Fatal(strings.Join(surprises, "\n"))
		}
		if len(faults) > 0 {
			t.Skip("known failure: " + strings.Join(faults, " "))
		}
	})
}

func buildProgram(ctx context.Context) (string, error) {
	if *release != "" {
		return daemon.BuildRelease(ctx, *release)
	}
	return daemon.Build(ctx)
}

// A drill is one owner's equipment, files and experience.
type drill struct {
	*lab

	source  *appliance // where the shares belong
	live    *appliance // where the clients work; it differs from source after a failover
	places  []*place
	relayed []string // the shares for which the owner has added a relay task

	subvolumes []*subvolume
	bystander  *bystander          // nil in most set-ups
	saved      int                 // the number of files so far, which makes their names unique
	ignored    string              // the pattern of the files that vaults leave out
	survivors  map[string][]string // the paths of each file on the btrfs disks after the last damage

	absent  *place      // away or hanging until the owner needs it
	disturb disturbance // nil if commands run undisturbed

	lastSync result                  // on the live appliance
	outputs  []result                // of the owner's commands
	pasted   map[*appliance][]string // hints, by the appliance on which they ran

	auditedWith []string        // the equipment at the last audit of the status
	audited     map[string]bool // the hints that have passed since the last command
	pressed     map[string]bool // the buttons, and the overviews, that have passed

	known map[check]knownFailure
	found findings
}

func (d *drill) perform(c combination) {
	d.note("set-up: %s", c.setup)
	setupScripts[c.setup](d)
	d.work()
	d.syncEverywhere()

	d.note("twist: %s", c.twist)
	script := twistScripts[c.twist]
	if script.before != nil {
		script.before(d)
	}
	d.passTime()
	if script.during != nil {
		script.during(d)
	}
	d.work()

	d.note("trouble: %s", c.trouble)
	troubleScripts[c.trouble](d)
	d.disturb = nil
	d.bringBack()

	d.note("checks")
	d.runChecks()
}

// fail records the failure of a check. The drill continues, so that the other checks apply too.
func (d *drill) fail(c check, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	d.note("FAILED %s: %s", c, message)
	if d.found[c] == "" {
		d.found[c] = message
	}
}
