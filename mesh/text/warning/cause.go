package warning

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/sharetree"
)

// Group returns the causes of conditions, worst first.
func Group(conditions []control.Condition) []control.Cause {
	var order []control.CauseID
	byCause := map[control.CauseID][]control.Condition{}
	for _, c := range WorstFirst(slices.Clone(conditions)) {
		id := c.CauseID()
		if byCause[id] == nil {
			order = append(order, id)
		}
		byCause[id] = append(byCause[id], c)
	}
	var causes []control.Cause
	for _, id := range order {
		causes = append(causes, causeOf(id, byCause[id]))
	}
	return causes
}

// causeOf combines the warnings of one cause, which are sorted worst first.
func causeOf(id control.CauseID, warnings []control.Condition) control.Cause {
	cause := control.Cause{ID: id, Warnings: warnings, Level: warnings[0].Level, CanWait: true, Expected: true}
	for _, w := range warnings {
		cause.CanWait = cause.CanWait && (w.CanWait || w.Level == control.Note && cause.Level != control.Note)
		cause.Expected = cause.Expected && w.Scope.Expected
		cause.Urgent = cause.Urgent || w.Scope.Urgent
		if w.Scope.Around != nil {
			cause.Around = w.Scope.Around
		}
		if w.Scope.Alarm != nil {
			cause.Alarms = append(cause.Alarms, *w.Scope.Alarm)
			cause.Alarms = append(cause.Alarms, w.Scope.OtherAlarms...)
		}
	}
	cause.Shares = sharesOf(warnings)

	latest, earlierShares := splitEarlier(warnings)
	main := mainWarnings(id, latest)
	first := main[0]
	cause.Code = first.Code
	cause.Subject = first.Subject
	cause.Since = slices.MinFunc(main, func(a, b control.Condition) int { return a.Since.Compare(b.Since) }).Since
	cause.Text = first.Text
	cause.Hints = first.Hints
	if len(main) > 1 || len(earlierShares) > 0 {
		cause.Subject = id.Subject
	}
	if withHints := seq.Filter(latest, func(w control.Condition) bool { return !w.Scope.Effect }); len(withHints) > 1 {
		cause.Hints = commonHints(withHints)
	}
	isRoot := first.Scope.Cause == control.CauseID{}
	if isRoot && len(main) > 1 { // several findings about one object
		for _, w := range main[1:] {
			cause.Text += " " + w.Text
		}
		return cause
	}
	if len(cause.Shares) > 0 && (isRoot || len(main) > 1 || len(cause.Shares) > 1 || cause.Expected) {
		summary := cmp.Or(first.Scope.Summary, first.Text.Clause())
		affected := sharesOf(latest)
		cause.Text = phrase.Sprintf("%s; this affects %s.", summary, btrfs.Some(sharetree.OfNames(affected).RootNames()))
	}
	if len(earlierShares) > 0 {
		cause.Text += phrase.Sprintf(" A separate warning about %s is still open.",
			btrfs.Some(sharetree.OfNames(earlierShares).RootNames()))
	}
	return cause
}

// splitEarlier returns the warnings of the latest incident, and the shares of the others.
func splitEarlier(warnings []control.Condition) (latest []control.Condition, earlierShares []string) {
	latest = seq.Filter(warnings, func(w control.Condition) bool { return !w.Scope.Earlier })
	if len(latest) == 0 { // a filter has left them out
		return warnings, nil
	}
	return latest, sharesOf(seq.Filter(warnings, func(w control.Condition) bool { return w.Scope.Earlier }))
}

// sharesOf returns each share that the warnings affect once, sorted.
func sharesOf(warnings []control.Condition) (shares []string) {
	for _, w := range warnings {
		shares = append(shares, w.Scope.Shares...)
	}
	slices.Sort(shares)
	return slices.Compact(shares)
}

// mainWarnings returns the warnings that describe a cause: those that are the cause itself, or else those that
// are no mere effects. The result is not empty.
func mainWarnings(id control.CauseID, warnings []control.Condition) []control.Condition {
	if roots := seq.Filter(warnings, func(w control.Condition) bool { return w.ID() == id }); len(roots) > 0 {
		return roots
	}
	if main := seq.Filter(warnings, func(w control.Condition) bool { return !w.Scope.Effect }); len(main) > 0 {
		return main
	}
	return warnings
}

// maxAlternatives limits the hints for the same step that differ from share to share.
const maxAlternatives = 3

// commonHints merges the hints of several warnings. All first hints come before all second ones, so that the
// least destructive commands stay in front, and the last resorts end the list.
func commonHints(warnings []control.Condition) hint.List {
	var steps []hint.List
	var all hint.List
	seen := map[string]bool{}
	for _, w := range warnings {
		hints := w.Hints
		if len(w.Scope.CommonHints) > 0 {
			hints = w.Scope.CommonHints
		}
		all = slices.Concat(all, w.Hints, w.Scope.CommonHints)
		hints, _ = hints.SplitLastResorts()
		for i, fix := range hints {
			if i == len(steps) {
				steps = append(steps, nil)
			}
			if line := fix.String(); !seen[line] {
				seen[line] = true
				steps[i] = append(steps[i], fix)
			}
		}
	}
	var hints hint.List
	for _, alternatives := range steps {
		hints = append(hints, alternatives[:min(len(alternatives), maxAlternatives)]...)
	}
	if len(hints) < len(seen) {
		hints = append(hints, hint.Status.Switch("--check").Intro("for the commands that concern the other shares"))
	}
	_, lastResorts := all.SplitLastResorts()
	return append(hints, lastResorts[:min(len(lastResorts), maxAlternatives)]...)
}
