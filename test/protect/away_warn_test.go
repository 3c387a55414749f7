package protect

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestAway_WarnsOnRequestWhileNoDiskIsMounted(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		a := r.A
		quiet := a.MustExport()
		warning := strings.Replace(quiet, "away = '1h'", "away = '1h,warn'", 1)
		a.WantApplied(control.Apply{TOML: warning}, 1)
		if got := a.MustExport(); got != warning {
			a.T.Errorf("the export is\n%s", got)
		}
		a.WantQuiet()

		r.Usb1.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		a.WantCondition("disk.all_away", true)
		a.WantShare("photos", "offline", 0)

		a.WantApplied(control.Apply{TOML: quiet}, 1)
		a.WantShare("photos", "away", 0)
		a.WantQuiet()
	})
}
