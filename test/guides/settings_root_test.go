//go:build root

package guides

import (
	"slices"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestManual_Settings(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Follow("reference/snapshots.md", "Name a snapshot")
	r.Follow("schedules.md", "List and pin snapshots")
	r.Follow("reference/networks.md", "Add a member")
	r.Follow("reference/networks.md", "Grants")
	r.Follow("reference/networks.md", "Grant a pool to all members")
	r.Follow("reference/policies.md", "Add a policy")
	r.Follow("reference/policies.md", "Trusted holders")
	r.Follow("reference/policies.md", "Retire a target")
	r.Follow("reference/policies.md", "Keep the configuration in a file")
	r.Follow("schedules.md", "Change the schedule")
	r.A.Must("policy", "edit", "everything", "--exclude", "scr*") // so that the new share gets no copy meanwhile
	r.A.Share("scratch")
	r.Follow("schedules.md", "Choose the shares")
	r.A.Must("policy", "edit", "everything", "--exclude", "old*")
	if p := lab.Items[control.Policy](r.A, "policy", "list")[0]; !slices.Equal(p.Exclude, []string{"scr*", "scratch", "old*"}) {
		t.Errorf("the exclusions are %q", p.Exclude)
	}
	r.Follow("reference/policies.md", "Change or remove a policy")
	r.Follow("schedules.md", "Choose how long history lasts")
	r.Follow("reference/snapshots.md", "Pin and delete")
	r.A.Must("snapshot", "unpin", "photos", "latest")
	r.Follow("reference/snapshots.md", "Change the threshold")
	r.Follow("schedules.md", "Limit the bandwidth")
	r.Follow("reference/policies.md", "Bandwidth limits")
	if got := lab.Items[control.Task](r.A, "task", "list")[0]; got.KeepSourcePolicy != "last=2,daily=7" || got.OutsideBytesPerSecond != 2<<20 {
		t.Errorf("the task is %+v", got)
	}
	wantHealthy(r, r.A, "second")
	r.Follow("reference/policies.md", "Rename, stop or archive a task")
	if left := lab.Items[control.Replica](r.B, "replica", "list"); len(left) != 1 || left[0].Share != "photos/raw" {
		t.Errorf("replicas are left: %+v", left)
	}
}
