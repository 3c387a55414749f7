package inventory

import (
	"reflect"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// sameShape reports whether two reports differ only by the progress of runs.
// Such a change is not worth waking the disk that holds the state.
func sameShape(a, b Report) bool {
	return slices.EqualFunc(a.Tasks, b.Tasks, sameTaskShape) && slices.EqualFunc(a.Copies, b.Copies, sameCopyShape) &&
		reflect.DeepEqual(a.Policies, b.Policies) && slices.Equal(a.Skipped, b.Skipped) && slices.EqualFunc(a.Goals, b.Goals, sameGoalShape)
}

// sameTaskShape counts every field that is not known to change with each run. A recovery takes the names, roles and
// settings of a lost appliance from its stored report, and one power failure can stop both that appliance and this one.
func sameTaskShape(a, b Task) bool {
	return reflect.DeepEqual(a.withoutProgress(), b.withoutProgress())
}

// withoutProgress returns t without its times and the results of its runs.
func (t Task) withoutProgress() Task {
	t.Base = btrfs.UUID{}
	t.BasePosition = model.Position{}
	t.CommittedAt = time.Time{}
	t.AsOf = time.Time{}
	t.CreatedAt = time.Time{} // each fetch converts it to the local clock again
	t.Due = false
	t.Searched = 0
	t.Failing = false
	t.Behind = false
	t.Failure = ""
	t.Fault = Fault{Reason: t.Fault.Reason} // the text has figures that change with each retry
	t.TargetOff = false
	t.FirstCopy = ""
	return t
}

// sameGoalShape counts what decides the status of a share after a restart, until the policies have been applied.
func sameGoalShape(a, b Goal) bool {
	return a.Share == b.Share && a.Wanted == b.Wanted && a.Local == b.Local && a.IsShort() == b.IsShort()
}

func sameCopyShape(a, b Copy) bool {
	return a.ID == b.ID && a.Share == b.Share && a.State == b.State && a.Offline == b.Offline && a.Guard == b.Guard &&
		len(a.Alarms) == len(b.Alarms) && a.MassChange.Snapshot == b.MassChange.Snapshot && a.StoredOn == b.StoredOn && a.Routine == b.Routine
}
