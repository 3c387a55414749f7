package restore

import (
	"path"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/finding"
)

// A restore prefers an unfiltered snapshot to a newer one that leaves files out. A rollback to the newer one passes over the
// ignored files, so it ends with the best of both.

// toNewerFiltered returns a notice with that step for each subvolume that needs it, or one for the whole share if that
// has a snapshot of the same name. findings are those of all its subvolumes.
func (o *Order) toNewerFiltered(findings []finding.Notice) (notices []finding.Notice) {
	keepsTasks := o.Purpose == ForRecovery || (o.Task != nil && o.As == o.Task.Share) // a rollback needs them
	if !keepsTasks || o.Purpose == ForTest {
		return nil
	}
	var parts []string
	newest := map[string]string{} // by part; names sort by time
	var latest string
	for _, n := range findings {
		work, ok := n.Finding.(finding.WorkElsewhere)
		if !ok || work.Order != model.Older || work.Ignored.IsZero() || work.Snapshot == "" {
			continue
		}
		if newest[n.Part] == "" {
			parts = append(parts, n.Part)
		}
		newest[n.Part] = max(newest[n.Part], work.Snapshot)
		latest = max(latest, work.Snapshot)
	}
	if len(parts) == 0 {
		return nil
	}
	if _, isOfShare := (Selector{Text: latest}).Find(o.history()); isOfShare {
		return []finding.Notice{o.noticeOfNewer("", latest)}
	}
	for _, part := range parts {
		notices = append(notices, o.noticeOfNewer(part, newest[part]))
	}
	return notices
}

func (o *Order) noticeOfNewer(part, snapshot string) finding.Notice {
	return finding.Notice{Part: part, Finding: finding.NewerIsFiltered{
		Next: step.RollBack(o.Pool.Name+":"+path.Join(o.As, part), snapshot),
	}}
}
