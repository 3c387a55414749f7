package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
	"btrmesh/mesh/text/sharecount"
)

// Selection describes the shares of a policy: "all except tmp".
func Selection(p control.Policy) string {
	return cmp.Or(strings.Join(p.Shares, ", "), "all") + Prefixed(" except ", strings.Join(p.Exclude, ", "))
}

// Targets describes where a policy puts copies: "nas-b, cloud" or "2 other appliances".
func (s Style) Targets(p control.Policy) string {
	return cmp.Or(strings.Join(glossary.Addresses(s.Self, p.To), ", "), quantity.Count(p.Copies, "other appliance"))
}

// Selected counts the shares of a policy, and those that have all their copies.
func (Style) Selected(p control.Policy) (all, complete int64) {
	shares := sharecount.Group(p.Selected, sharecount.OfSelected)
	lacksCopy := func(part control.PolicyShare) bool { return part.Copies < p.WantedCopies() || part.Shortage != "" }
	for _, parts := range shares {
		if !slices.ContainsFunc(parts, lacksCopy) {
			complete++
		}
	}
	return int64(len(shares)), complete
}

// PolicyChange lists the effects of a change to a policy.
func (s Style) PolicyChange(c control.PolicyChange) []control.Fact {
	facts := slices.Concat(Holders(c.Policy), s.NewCopies(c.Placed), Shortages(c.Policy.Selected), Skipped(c.Policy))
	facts = slices.Concat(facts, IgnoredFiles(c.Ignored, s.Units.Size), archivedTasks(c.Archived))
	if pruning := c.History.Pruning(); pruning != nil {
		facts = append(facts, control.Fact{Name: "snapshots", Text: phrase.Of(Pruning(*pruning))})
	}
	return OnlyChanges(append(facts, s.EditedHistory(c.History)...), c.History)
}

// Warnings makes a fact of each warning.
func Warnings(warnings []phrase.Text) (facts []control.Fact) {
	for _, warning := range warnings {
		facts = append(facts, control.Fact{Name: "warning", Text: warning})
	}
	return facts
}

// Holders lists the appliances that a policy may send to.
func Holders(p control.Policy) []control.Fact {
	if len(p.Holders) == 0 {
		return nil
	}
	return []control.Fact{{Name: "trusted", Text: phrase.Of(strings.Join(p.Holders, ", "))}}
}

func archivedTasks(names []string) (facts []control.Fact) {
	for _, name := range names {
		facts = append(facts, control.Fact{Name: "archive", Text: phrase.Sprintf("%s; its replica is kept", name)})
	}
	return facts
}

// TrustChange lists the effects of giving or withdrawing trust.
func (s Style) TrustChange(c control.TrustChange) []control.Fact {
	facts := slices.Concat([]control.Fact{{Name: "ID", Text: phrase.Of(c.ID)}}, s.NewCopies(c.Placed), archivedTasks(c.Archived))
	if len(c.Resumed) > 0 {
		facts = append(facts, control.Fact{Name: "resume", Text: phrase.Of(strings.Join(c.Resumed, ", "))})
	}
	for _, name := range c.Remaining {
		warning := name + " still sends to " + c.Appliance + " because you named that target"
		facts = append(facts, control.Fact{Name: "warning", Text: phrase.Of(warning)})
	}
	return facts
}

// PolicyLosses describes the effects of an edit that need confirmation: stopped tasks and deleted snapshots.
func PolicyLosses(c control.PolicyChange) (losses []string) {
	if len(c.Archived) > 0 {
		losses = append(losses, fmt.Sprintf("This stops %s: %s.", quantity.Count(int64(len(c.Archived)), "task"), firstNames(c.Archived)))
		for _, pattern := range c.Policy.Unmatched {
			losses = append(losses, fmt.Sprintf("No share matches %q.", pattern))
		}
	}
	if pruning := c.History.Pruning(); pruning.MayDelete() {
		losses = append(losses, Pruning(*pruning))
	}
	return losses
}

// Drain lists the progress of a drain.
func (s Style) Drain(d control.Drain) []control.Fact {
	facts := slices.Concat(s.NewCopies(d.Placed), Shortages(d.Blocked), SuccessorEffects(d))
	if len(d.Remaining) > 0 {
		facts = append(facts, control.Fact{Name: "to replace", Text: phrase.Of(strings.Join(d.Remaining, ", "))})
	} else {
		facts = append(facts, control.Fact{Name: "to replace", Text: phrase.Sprintf("nothing; no task of this appliance sends to %s", d.Appliance)})
	}
	facts = append(facts, s.DrainedHistory(d)...)
	others := "no other source depends on " + d.Appliance
	if len(d.Dependants) > 0 {
		others = d.Appliance + " is still needed by " + strings.Join(d.Dependants, ", ") + "; drain it there too"
	}
	return append(facts, control.Fact{Name: "others", Text: phrase.Of(others)})
}

// DrainedHistory says which copies and history a drain has yet to move, and names the periods that it cannot move.
func (s Style) DrainedHistory(d control.Drain) (facts []control.Fact) {
	if len(d.Remaining) > 0 {
		facts = append(facts, control.Fact{Name: "history", Text: "the earlier snapshots, pins and deleted files follow each new copy"})
	}
	var hints []control.Fact
	for _, share := range d.Shares {
		if fact, isLeft := leftToDrain(share); isLeft {
			facts = append(facts, fact)
		}
		hints = withHint(hints, share.Hint)
	}
	return slices.Concat(facts, hints, s.historyOnlyIn(d.History, d.Appliance))
}

// leftToDrain describes a share that no task sends to the drained appliance, unless it has moved.
func leftToDrain(share control.DrainedShare) (_ control.Fact, isLeft bool) {
	warning := func(text phrase.Text) control.Fact { return control.Fact{Name: "warning", Text: text} }
	switch {
	case share.State == control.DrainOnlyCopy && share.Reason == "":
		return warning(phrase.Sprintf("no place that stays has confirmed a copy of %s that is as new", share.Share)), true
	case share.State == control.DrainOnlyCopy:
		return warning(phrase.Sprintf("the copy of %s cannot move: %s", share.Share, share.Reason)), true
	case share.State == control.DrainHistoryBlocked:
		return warning(phrase.Sprintf("the history of %s cannot move: %s", share.Share, share.Reason)), true
	}
	return control.Fact{Name: "history", Text: phrase.Sprintf("%s: %s", share.Share, share.Reason)}, share.Reason != ""
}

// withHint adds a hint to some facts, unless it is zero or among them.
func withHint(facts []control.Fact, h hint.Hint) []control.Fact {
	fix := control.HintFact("hint", h)
	if h.IsZero() || slices.ContainsFunc(facts, func(f control.Fact) bool { return f.Text == fix.Text }) {
		return facts
	}
	return append(facts, fix)
}

// SuccessorEffects lists what the choice of a successor changes besides adding tasks.
func SuccessorEffects(d control.Drain) (facts []control.Fact) {
	const lasting = ", even if you stop the move later"
	if d.TrustsSuccessor {
		facts = append(facts, control.Fact{Name: "trust", Text: phrase.Sprintf("all policies may then put copies on %s%s", d.Successor, lasting)})
	}
	if len(d.Policies) > 0 {
		facts = append(facts, control.Fact{Name: "policy", Text: phrase.Sprintf(
			"%s replaces %s in %s once no task sends to %[2]s; only an edit changes that back",
			d.Successor, d.Appliance, strings.Join(d.Policies, ", "))})
	}
	if len(d.Superseded) > 0 {
		facts = append(facts, control.Fact{Name: "stops", Text: phrase.Sprintf("%s, in favour of %s", strings.Join(d.Superseded, ", "), d.Successor)})
	}
	return facts
}

// Shortages lists the shares that have too few targets, followed by each distinct hint.
func Shortages(shares []control.PolicyShare) (facts []control.Fact) {
	var hints []control.Fact
	for _, share := range shares {
		if share.Shortage != "" {
			facts = append(facts, control.Fact{Name: "warning", Text: phrase.Sprintf("%s lacks a copy: %s", share.Share, share.Shortage)})
		}
		hints = withHint(hints, share.Hint)
	}
	return append(facts, hints...)
}

// Skipped lists the shares that a policy leaves out, and its patterns that match nothing.
func Skipped(p control.Policy) (facts []control.Fact) {
	for _, pattern := range p.Unmatched {
		facts = append(facts, control.Fact{Name: "note", Text: phrase.Sprintf("no share matches %q at present", pattern)})
	}
	for _, s := range p.Skipped {
		facts = append(facts, control.Fact{Name: "skipped", Text: phrase.Sprintf("%s: %s", s.Share, s.Reason)})
	}
	return facts
}
