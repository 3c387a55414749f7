package policy

import (
	"io"
	"testing"

	"btrmesh/mesh/facts/placement"
)

func TestNoteFailure_SparesTheOtherPoliciesOfTheShare(t *testing.T) {
	failed := placement.Task{Policy: "everything", TargetPool: "tank"}
	goals := []placement.Goal{
		{Policy: "usb", Tasks: []placement.Task{{Name: "photos-usb"}}},
		{Policy: "everything", Tasks: []placement.Task{failed}},
	}
	noteFailure(goals, placement.Change{Action: placement.Add, Task: failed}, io.EOF)
	if goals[0].IsShort() || !goals[1].IsShort() {
		t.Errorf("the goals are %+v, want only the second to lack a copy", goals)
	}
}
