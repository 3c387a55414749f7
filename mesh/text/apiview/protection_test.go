package apiview

import (
	"testing"
	"time"

	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
)

func TestOfflineCopy_PassesOverADiskThatIsAwayAsPlanned(t *testing.T) {
	disk := health.Copy{Copy: inventory.Copy{PoolName: "usb", State: inventory.Intact, Offline: true}, Away: true, Excused: true}
	nas := health.Copy{Copy: inventory.Copy{PoolName: "tank", State: inventory.Intact, Offline: true}, Age: time.Minute}
	if got := offlineCopy(health.Protection{Copies: []health.Copy{disk, nas}}); got.PoolName != nas.PoolName {
		t.Errorf("the problem is the copy in %s", got.PoolName)
	}
}
