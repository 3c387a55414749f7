package health

import (
	"testing"
	"time"

	"btrmesh/mesh/facts/inventory"
)

func TestOfflineCopy_PassesOverADiskThatIsAwayAsPlanned(t *testing.T) {
	disk := Copy{PoolName: "usb", State: inventory.Intact, Offline: true, Away: true, excused: true}
	nas := Copy{PoolName: "tank", State: inventory.Intact, Offline: true, Age: time.Minute}
	if got := (Protection{Copies: []Copy{disk, nas}}).OfflineCopy(); got.PoolName != nas.PoolName {
		t.Errorf("the problem is the copy in %s", got.PoolName)
	}
}
