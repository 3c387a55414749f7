package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/remedy"
)

// maxButtons limits the buttons of a card. Its further remedies are plain links.
const maxButtons = 3

// cardRemedies is what a card offers.
type cardRemedies struct {
	First   phrase.Text   // a step by hand that the buttons depend on; may be empty
	Buttons []shownRemedy // the remedy comes first
	Links   []shownRemedy
	Advice  []shownRemedy // that no page can carry out
}

// hintRank orders the hints of a card.
type hintRank uint8

const (
	repairs hintRank = iota
	informs
	givesUp
)

// givingUp lists the commands that end a warning without a repair.
var givingUp = hint.List{
	hint.NoticeDismiss, hint.ReplicaDelete, hint.ShareForget, hint.SnapshotDelete, hint.TaskArchive, hint.TaskDisable,
}

func rankOf(h hint.Hint) hintRank {
	onlyReads := len(h.Commands) > 0 && !h.Commands[0].NeedsRoot
	switch {
	case h.IsLastResort || slices.ContainsFunc(givingUp, h.Is):
		return givesUp
	case onlyReads && !h.Is(hint.Ping): // whether a member answers decides the next step
		return informs
	}
	return repairs
}

// cardRemedies arranges the hints and links of a card.
func (roots webRoots) cardRemedies(c causeCard) (arranged cardRemedies) {
	hints := slices.Clone(c.OtherHints())
	slices.SortStableFunc(hints, func(a, b hint.Hint) int { return cmp.Compare(rankOf(a), rankOf(b)) })
	if len(hints) > 1 && len(hints[0].Commands) == 0 {
		arranged.First = hints[0].Lead
		hints = hints[1:]
	}
	all := roots.remedies(hints)
	repairing := len(roots.remedies(seq.Filter(hints, func(h hint.Hint) bool { return rankOf(h) == repairs })))
	local := func(l causeLink) shownRemedy {
		return shownRemedy{Label: l.Label, URL: roots("") + strings.TrimPrefix(l.URL, "/")}
	}
	for i, l := range c.Links {
		all = slices.Insert(all, repairing+i, local(l))
	}
	if url := c.ChangesURL(); url != "" {
		all = answersToMassChange(all, local(causeLink{remedy.Changes, url}), c.IsEarlier)
	}
	limit := maxButtons
	if c.Level == control.Note { // it has a button to dismiss it
		limit--
	}
	for _, r := range all {
		switch r = c.Labelled(r); {
		case r.URL == "":
			arranged.Advice = append(arranged.Advice, r)
		case len(arranged.Buttons) < limit:
			arranged.Buttons = append(arranged.Buttons, r)
		default:
			arranged.Links = append(arranged.Links, r)
		}
	}
	return arranged
}

// answersToMassChange puts one remedy of each kind first: a rollback, the list of changes, and the end of the warning.
func answersToMassChange(all []shownRemedy, changes shownRemedy, isEarlier bool) (sorted []shownRemedy) {
	take := func(labels ...string) {
		if i := slices.IndexFunc(all, func(r shownRemedy) bool { return r.URL != "" && slices.Contains(labels, r.Label) }); i >= 0 {
			sorted = append(sorted, all[i])
			all = slices.Delete(all, i, i+1)
		}
	}
	take(remedy.RollBack, remedy.RollBackTo)
	if isEarlier { // it is no longer rolled back with the others
		take(remedy.Acknowledge)
	}
	sorted = append(sorted, changes)
	take(remedy.Acknowledge)
	return append(sorted, all...)
}
