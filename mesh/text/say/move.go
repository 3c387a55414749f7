package say

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

// ShareOperation describes the result of a rollback, handover, failover or failback, or with dry its plan.
func (s Style) ShareOperation(o control.ShareOperation, dry bool) []phrase.Text {
	if o.Kind == control.KindTakeBack && len(o.Shares) == 0 && o.Error == nil {
		return []phrase.Text{"No share is handed over; nothing changed."}
	}
	var lines []phrase.Text
	for _, c := range o.Shares {
		isNamesake := func(other control.ShareChange) bool { return other.Share == c.Share && other.Pool != c.Pool }
		if slices.ContainsFunc(o.Shares, isNamesake) {
			c.Share = c.Pool + ":" + c.Share
		}
		lines = append(lines, s.shareChange(o, c, dry))
		for _, warning := range c.Warnings {
			lines = append(lines, phrase.Sprintf("  warning: %s", warning.String()))
		}
	}
	if dry {
		lines = append(lines, s.planExceptions(o)...)
	}
	lines = append(lines, s.savedStates(o.Shares, dry)...)
	for _, warning := range o.Warnings {
		lines = append(lines, phrase.Sprintf("Warning: %s", warning.String())) // a full stop could be pasted with a command
	}
	for _, next := range o.Next {
		lines = append(lines, phrase.Sprintf("  %s", next.String()))
	}
	return lines
}

// planExceptions describes the restore plan of o without the subvolumes that the sentences about the shares cover.
func (s Style) planExceptions(o control.ShareOperation) []phrase.Text {
	if o.Restore == nil {
		return nil
	}
	plan := *o.Restore
	plan.Parts = seq.Filter(plan.Parts, func(part control.RestorePart) bool {
		isRestored := part.Action == control.PartCreate || part.Action == control.PartInPlace
		hasRemark := part.Gap != "" || part.Alarm || part.Damage || part.NewerWork
		hasStatedTime := slices.ContainsFunc(o.Shares, func(c control.ShareChange) bool { return c.TakenAt.Equal(part.TakenAt) })
		return !isRestored || hasRemark || !hasStatedTime
	})
	return s.RestorePlanWithGaps(&plan)
}

func (s Style) shareChange(o control.ShareOperation, c control.ShareChange, dry bool) phrase.Text {
	share := c.Subject()
	if c.Nested > 0 {
		share += " (with " + quantity.Count(c.Nested, "nested subvolume") + ")"
	}
	switch {
	case c.Error != nil:
		return phrase.Sprintf("✗ %s: %s", c.Subject(), c.Error.Msg)
	case c.Unchanged:
		return phrase.Sprintf("✓ %s%s", share, s.unchanged(o, c))
	}
	planned, done := s.shareAction(o, c, share)
	line := "✓ " + done
	if dry {
		line = "Would " + planned
	}
	var details []string
	if c.FetchedFrom != "" && c.Snapshot != "" {
		details = append(details, "fetched from "+glossary.Address(s.Self, c.FetchedFrom))
	}
	if f := c.Files; f != nil {
		details = append(details, fmt.Sprintf("%s brought back, %d replaced, %d removed", quantity.Count(f.Restored, "file"), f.Replaced, f.Removed))
	}
	if len(c.Targets) > 0 {
		details = append(details, replication(o, c.Targets))
	}
	return phrase.Sprintf("%s%s.", line, Prefixed(": ", strings.Join(details, "; ")))
}

// replication says where a share is copied after a failover or failback.
func replication(o control.ShareOperation, targets []string) string {
	if !o.PeerOffline || !slices.Contains(targets, o.Peer) {
		return "replicated to " + strings.Join(targets, " and ")
	}
	later := "to " + o.Peer + " once it is back"
	others := slices.DeleteFunc(slices.Clone(targets), func(target string) bool { return target == o.Peer })
	if len(others) == 0 {
		return "will be replicated " + later
	}
	return "will be replicated to " + strings.Join(others, " and ") + ", and " + later
}

func (s Style) unchanged(o control.ShareOperation, c control.ShareChange) string {
	switch {
	case o.Kind == control.KindHandover, o.Kind == control.KindLeave:
		return " was already handed over to " + o.Peer + "."
	case o.Kind == control.KindTakeBack:
		return " is not handed over."
	case o.Kind == control.KindUndo:
		return " no longer stands in for " + o.Peer + "."
	case o.Kind != control.KindRollback:
		return " is already live here."
	case len(c.Warnings) > 0:
		return " stays as it is."
	case c.Snapshot == "":
		return " needs no change."
	default:
		return " needs no change: it was returned to, or still has, its state of " + s.Moment(c.TakenAt) + "."
	}
}

// shareAction returns the change of a share as a plan and as a result.
func (s Style) shareAction(o control.ShareOperation, c control.ShareChange, share string) (planned, done string) {
	state := "its state of " + s.Moment(c.TakenAt)
	switch {
	case o.Kind == control.KindHandover && c.StaysWritable:
		return "hand " + share + " over to " + o.Peer + "; it stays writable", share + " is handed over but stays writable, so keep clients away"
	case c.StaysWritable:
		return "leave " + share + " to " + o.Peer + ", and stop its tasks; it stays writable here",
			share + " belongs to " + o.Peer + ", and its tasks here have stopped. It stays writable, so keep clients away"
	case o.Kind == control.KindUndo:
		return "leave " + share + " to " + o.Peer + Prefixed(", and keep it here, read-only, at ", c.Path),
			share + " belongs to " + o.Peer + " again" + Prefixed(", and stays here, read-only, at ", c.Path)
	case o.Kind == control.KindTakeBack:
		return "make " + share + " writable here again, and resume its tasks", share + " is writable here again, and its tasks resume"
	case o.Kind == control.KindLeave:
		return "leave " + share + " to " + o.Peer + ", make it read-only here, and stop all of its tasks",
			share + " stays on " + o.Peer + ". The old share here is read-only, and its tasks have stopped, also those to vaults"
	case o.Kind == control.KindHandover && c.Snapshot == "":
		return "make " + share + " read-only and hand it over to " + o.Peer, share + " is read-only here now"
	case o.Kind == control.KindHandover:
		return "", share + " is read-only here now, and " + o.Peer + " has all of it"
	case o.Kind == control.KindRollback && c.InPlace:
		return "return " + share + " to " + state, "Returned " + share + " to " + state
	case o.Kind == control.KindRollback:
		return "recreate " + share + " in " + state, "Recreated " + share + " in " + state
	case c.Snapshot == "":
		return "receive the last changes of " + share + " from " + o.Peer + ", and make it live here", ""
	case c.InPlace:
		return "update " + share + " in place to " + state + " on " + o.Peer,
			share + " is live" + Prefixed(" at ", c.Path) + " again, in " + state + " on " + o.Peer
	default:
		return "make " + share + " live at " + c.Path + ", in " + state, share + " is live at " + c.Path + ", in " + state
	}
}

// savedStates says which snapshots have the states that were replaced. Shares with the same one get one line.
func (s Style) savedStates(changes []control.ShareChange, dry bool) []phrase.Text {
	var lines []phrase.Text
	for _, c := range changes {
		if !c.InPlace || c.Unchanged || c.Error != nil {
			continue
		}
		until := " until you unpin it"
		if !c.SavedUntil.IsZero() {
			until = " until " + s.Day(c.SavedUntil)
		}
		line := phrase.Sprintf("The previous state of %s is pinned as snapshot %s%s.", c.Subject(), phrase.Snapshot(c.Saved), until)
		switch {
		case dry:
			line = phrase.Sprintf("The present state would first be pinned as a snapshot,%s.", until)
		case c.Files == nil: // it was resumed
			line = phrase.Sprintf("The previous state of %s is pinned as snapshot %s.", c.Subject(), phrase.Snapshot(c.Saved))
		}
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}
