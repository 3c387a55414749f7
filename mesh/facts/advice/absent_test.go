package advice

import (
	"strings"
	"testing"

	"btrmesh/internal/hint"
)

func TestForMissingPool_SuitsTheDisks(t *testing.T) {
	const newDisk = "the disk at /a"
	for name, c := range map[string]struct {
		pool MissingPool
		want string
	}{
		"copied shares": {MissingPool{HasShares: true, NewDisk: newDisk, HasCopies: true}, `
if you have copied your shares to the disk at /a: sudo btrmesh pool adopt tank --copied
mount
to restore them from their copies instead: sudo btrmesh recover
if it will not return and you do not need its shares: sudo btrmesh pool forget tank`},
		"an empty disk": {MissingPool{HasShares: true, NewDisk: newDisk}, `
mount
if the disk at /a replaces it: sudo btrmesh recover
to use it without restoring your shares: sudo btrmesh pool adopt tank
if it will not return and you do not need its shares: sudo btrmesh pool forget tank`},
		"a new backup disk": {MissingPool{NewDisk: newDisk}, `
mount
if the disk at /a replaces it: sudo btrmesh pool adopt tank
if it will not return: sudo btrmesh pool forget tank`},
		"no data disk": {MissingPool{HasShares: true, IsByLabel: true}, `
mount
degraded
to use a replacement disk, mount it with the label tank, then: sudo btrmesh recover
if it will not return and you do not need its shares: sudo btrmesh pool forget tank`},
		"no data disk at its configured path": {MissingPool{HasShares: true}, `
mount
degraded
if the disk has died, mount a new btrfs disk in its place, then: sudo btrmesh recover
if it will not return and you do not need its shares: sudo btrmesh pool forget tank`},
		"no backup disk at its configured path": {MissingPool{}, `
mount
degraded
if it will not return: sudo btrmesh pool forget tank`},
	} {
		c.pool.Name = "tank"
		if got := "\n" + strings.Join(ForMissingPool(c.pool, hint.Texts("mount", "degraded")).Strings(), "\n"); got != c.want {
			t.Errorf("%s: got%s\nwant%s", name, got, c.want)
		}
	}
}
