package inventory

import (
	"reflect"
	"slices"
)

// sameShape reports whether two reports differ only by the progress of runs.
// Such a change is not worth waking the disk that holds the state.
func sameShape(a, b Report) bool {
	sameTask := func(a, b Task) bool {
		return a.Share == b.Share && a.Phase == b.Phase && a.Role == b.Role && a.Settings == b.Settings && a.InodeFlags == b.InodeFlags
	}
	return slices.EqualFunc(a.Tasks, b.Tasks, sameTask) && slices.EqualFunc(a.Copies, b.Copies, sameCopyShape) &&
		reflect.DeepEqual(a.Policies, b.Policies) && slices.Equal(a.Skipped, b.Skipped)
}

func sameCopyShape(a, b Copy) bool {
	return a.ID == b.ID && a.Share == b.Share && a.State == b.State && a.Offline == b.Offline && a.Guard == b.Guard &&
		len(a.Alarms) == len(b.Alarms) && a.MassChange.Snapshot == b.MassChange.Snapshot
}
