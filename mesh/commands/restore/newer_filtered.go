package restore

import (
	"path"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/step"
)

// A restore prefers an unfiltered snapshot to a newer one that leaves files out. A rollback to the newer one passes over the
// ignored files, so it ends with the best of both.

// toNewerFiltered returns a notice with that step for each subvolume that needs it, or one for the whole share if that
// has a snapshot of the same name. findings are those of all its subvolumes.
func (o *Order) toNewerFiltered(findings []Notice) (notices []Notice) {
	keepsTasks := o.Purpose == ForRecovery || (o.Task != nil && o.As == o.Task.Share) // a rollback needs them
	if !keepsTasks || o.Purpose == ForTest {
		return nil
	}
	var parts []string
	newest := map[string]string{} // by part; names sort by time
	var latest string
	for _, n := range findings {
		if n.Kind != WorkElsewhere || n.Order != model.Older || n.Ignored.IsZero() || n.Snapshot == "" {
			continue
		}
		if newest[n.Part] == "" {
			parts = append(parts, n.Part)
		}
		newest[n.Part] = max(newest[n.Part], n.Snapshot)
		latest = max(latest, n.Snapshot)
	}
	if len(parts) == 0 {
		return nil
	}
	if _, isOfShare := (Selector{Text: latest}).Find(o.history()); isOfShare {
		return []Notice{o.noticeOfNewer("", latest)}
	}
	for _, part := range parts {
		notices = append(notices, o.noticeOfNewer(part, newest[part]))
	}
	return notices
}

func (o *Order) noticeOfNewer(part, snapshot string) Notice {
	return Notice{Kind: NewerIsFiltered, Part: part, Next: step.RollBack(o.Pool.Name+":"+path.Join(o.As, part), snapshot)}
}
