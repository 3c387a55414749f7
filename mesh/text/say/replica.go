package say

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Promotion describes the effects of a promotion, for the confirmation prompt.
func (s Style) Promotion(r control.RestoredShare, now time.Time) []string {
	effect := "Promoting makes " + r.Share + " a live share in pool " + r.Pool + " here, as of " + s.Moment(r.TakenAt) + "."
	seen := r.Source + " was last seen " + quantity.Ago(now.Sub(r.SourceSeenAt)) + "."
	switch {
	case r.HandedOver:
		return []string{r.Source + " has handed the share over, so no writes are lost. " + effect + warning(r)}
	case r.SourceRemoved:
		return []string{r.Source + " is no longer a member. " + effect + warning(r)}
	case r.SourceOnline:
		seen = fmt.Sprintf("%s is online. To avoid losing writes, run %s there first.", r.Source, hint.TaskHandover.For(r.Task).ForOthers())
	case r.SourceSeenAt.IsZero():
		seen = r.Source + " has not been seen since this daemon started."
	}
	return []string{
		seen + " " + effect,
		"Later changes on " + r.Source + " will not be in it, and its task " + r.Task + " will be refused." + warning(r),
	}
}

// Restored describes the share that a restore created.
func Restored(r control.RestoredShare) string {
	return r.Share + " in pool " + r.Pool + " is a writable copy of " + r.Snapshot + at(r) +
		". Replication is not affected." + warning(r)
}

// Promoted describes the share that a promotion created.
func Promoted(r control.RestoredShare) string {
	return r.Share + " is live on " + r.Appliance + at(r) + "." + warning(r)
}

func at(r control.RestoredShare) string {
	if r.Path == "" {
		return ""
	}
	return ", at " + r.Path
}

// Verified summarizes a successful verification.
func (s Style) Verified(o control.Operation) string {
	v := o.Verified
	if v.Tested != "" {
		return "snapshot " + v.Tested + " can be restored, and all of its files are readable"
	}
	text := fmt.Sprintf("%d of %d snapshots: read-only, UUIDs as recorded", v.Snapshots, v.Snapshots+int64(len(v.Spoilt)))
	if v.Compared != "" {
		text += fmt.Sprintf("; tree of %s equals the source (%s read in %s)", v.Compared, s.Units.Size(v.ReadBytes),
			quantity.Duration(o.EndedAt.Sub(o.StartedAt)))
	}
	if v.Repair.Files > 0 {
		text += fmt.Sprintf("; repaired %s (%s fetched)", quantity.Count(v.Repair.Files, "file"), s.Units.Size(v.Repair.FetchedBytes))
	}
	return text + Prefixed("; includes ", NestedReplicas(*v))
}

// NestedReplicas counts the nested replicas that a verification included. It returns "" for none.
func NestedReplicas(v control.Verification) string {
	if len(v.Nested) == 0 {
		return ""
	}
	return quantity.Count(int64(len(v.Nested)), "nested subvolume")
}

func warning(r control.RestoredShare) string {
	if r.Warning == "" {
		return ""
	}
	if strings.Contains(r.Warning, "sudo btrmesh ") { // a full stop would be pasted with the command
		return " Warning: " + r.Warning
	}
	return " Warning: " + r.Warning + "."
}
