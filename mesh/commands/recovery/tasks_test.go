package recovery

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
)

func TestSurplusReplicas(t *testing.T) {
	replica := func(pool string, key inventory.ReplicaKey, phase task.Phase) *restore.Shelf {
		held := inventory.Copy{ID: inventory.ReplicaID{Key: key}, PoolName: pool}
		return &restore.Shelf{Copy: held, Task: inventory.Task{Phase: phase}}
	}
	sender := func(pool, key string) state.Task {
		return state.Task{ShareUUID: btrfs.UUID{1}, TargetPool: pool, ReplicaName: key}
	}
	archived := sender("usb", "other")
	archived.Phase = task.Archived
	for name, c := range map[string]struct {
		other *restore.Shelf
		known []state.Task
		want  string
	}{
		"two places":               {replica("cloud", "other", task.Active), nil, ""},
		"one place":                {replica("usb", "other", task.Disabled), nil, "other"},
		"the second was running":   {replica("usb", "other", task.Active), nil, "best"},
		"a task writes the second": {replica("usb", "other", task.Disabled), []state.Task{sender("usb", "other")}, "best"},
		"a task has yet to run":    {replica("cloud", "other", task.Active), []state.Task{sender("cloud", "other"), sender("usb", "new")}, "best"},
		"the task is archived":     {replica("usb", "other", task.Active), []state.Task{archived}, ""},
		"both have a task":         {replica("usb", "other", task.Active), []state.Task{sender("usb", "best"), sender("usb", "other")}, ""},
	} {
		var keys []string
		for _, at := range surplusReplicas([]*restore.Shelf{replica("usb", "best", task.Disabled), c.other}, c.known) {
			keys = append(keys, string(at.Copy.ID.Key))
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
