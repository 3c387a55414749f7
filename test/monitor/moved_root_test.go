//go:build root

package monitor

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestGuard_FilingScansIntoAnotherShareRaisesNoAlarm(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	f.Shell("btrfs subvolume create ../docs; for n in {1..24}; do head -c 9000 /dev/urandom >scan$n; done")
	f.A.Must("vault", "add", "usb", t.TempDir()+"/vault", "--key-file", t.TempDir()+"/key", "--yes")
	f.A.Must("protect", "--to", "nas-b", "--to", "usb", "--every", "1h", "--yes")
	f.A.Must("sync")
	hasAlarm := func(a *lab.Appliance) bool {
		out, _, _ := a.Run("status", "--json")
		return strings.Contains(out, "guard.mass_change")
	}
	f.Shell("mv scan{1..12} ../docs")
	f.A.Must("sync")
	for _, a := range []*lab.Appliance{f.A, f.B} {
		a.Eventually(lab.Patience, "the move is no mass change", func() bool { return !hasAlarm(a) })
	}

	f.Shell("for n in {13..24}; do head -c 9000 /dev/urandom >../docs/scan$n; touch -r scan$n ../docs/scan$n; rm scan$n; done")
	f.A.Must("sync")
	for _, a := range []*lab.Appliance{f.A, f.B} {
		a.Eventually(lab.Patience, "files that only look alike raise the alarm", func() bool { return hasAlarm(a) })
	}
}
