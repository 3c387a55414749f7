package health

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state/task"
)

func TestJudgeAbsentPart(t *testing.T) {
	part := inventory.Part{Path: "raw", Share: btrfs.UUID{2}}
	for name, test := range map[string]struct {
		other    inventory.Task
		isUnsent bool
	}{
		"on its way":    {inventory.Task{ShareName: "photos/raw", Phase: task.Active}, false},
		"renamed":       {inventory.Task{Share: inventory.ShareID{Subvolume: part.Share}, Phase: task.Active}, false},
		"another place": {inventory.Task{ShareName: "photos/raw", Phase: task.Active, TargetPool: "usb"}, true},
		"disabled":      {inventory.Task{ShareName: "photos/raw", Phase: task.Disabled}, true},
		"archived":      {inventory.Task{ShareName: "photos/raw", Phase: task.Archived}, true},
	} {
		if _, got := judgeAbsentPart(nil, inventory.Task{ShareName: "photos"}, part, []inventory.Task{test.other}); got != test.isUnsent {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
