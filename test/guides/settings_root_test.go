//go:build root

package guides

import (
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/test/internal/lab"
)

//test:full
func TestManual_Settings(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Follow("snapshots.md", "List snapshots")
	r.Follow("networks.md", "Pair an appliance")
	r.Follow("networks.md", "Grants")
	r.Follow("networks.md", "Grant a pool to all members")
	r.Follow("policies.md", "Add a policy")
	r.Follow("policies.md", "Trusted holders")
	r.Follow("policies.md", "Retire a target")
	r.Follow("policies.md", "Keep the configuration in a file")
	r.Follow("policies.md", "Change or remove a policy")
	r.Follow("snapshots.md", "Retention")
	r.Follow("snapshots.md", "Create, pin and delete")
	r.A.Must("snapshot", "unpin", "photos", "latest")
	r.Follow("snapshots.md", "Change the threshold")
	r.Follow("tasks.md", "Schedules")
	r.Follow("tasks.md", "Bandwidth and time windows")
	if got := lab.Items[control.Task](r.A, "task", "list")[0]; got.KeepSourcePolicy != "last=2,daily=7" || got.OutsideBytesPerSecond != 2<<20 {
		t.Errorf("the task is %+v", got)
	}
	wantHealthy(r, r.A, "second")
	r.Follow("tasks.md", "Rename, stop or archive a task")
	if left := lab.Items[control.Replica](r.B, "replica", "list"); len(left) != 1 || left[0].Share != "photos/raw" {
		t.Errorf("replicas are left: %+v", left)
	}
}
