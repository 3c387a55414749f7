package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/remedy"
)

// maxRoutineButtons limits the shares for which one card offers the answer that their change is normal.
const maxRoutineButtons = 3

// massChange is the extent of the mass changes of one card.
type massChange struct {
	Worst       []lostFiles
	More        int           // shares that Worst omits
	HasEvidence bool          // of an attack
	Traces      *changeTraces // nil if there is nothing to name
	Safe        string        // where the earlier restore points are pinned

	pending []control.Alarm
	pins    pinState // zero until judge has run
	damaged []string // shares
}

// lostFiles is the extent of a mass change in one share.
type lostFiles struct {
	control.Alarm
	Percent int64
	URL     string // of the list of changes; may be empty
}

// changeTraces says where a mass change happened.
type changeTraces struct {
	Folder   string   // starts with the share
	Examples []string // of unreadable files, relative to Folder; without them, Folder had all lost files
	Owner    string   // of Examples
}

// massChangeCards returns one card for the latest incident, and one for the shares whose warnings are no part of that.
func (l locale) massChangeCards(c control.Cause, st control.Status) (cards []causeCard) {
	self := st.Node.Appliance
	latest := partOfCause(c, false)
	earlier := partOfCause(c, true)
	if len(latest.Alarms) > 0 {
		card := l.massChangeCard(latest, st)
		card.Hints = withLocalAnswers(card, self, len(earlier.Alarms) > 0)
		cards = append(cards, card)
	}
	if len(earlier.Alarms) > 0 {
		card := l.massChangeCard(earlier, st)
		card.IsEarlier = true
		card.Findings = earlier.Warnings[:min(len(earlier.Warnings), maxFindings)]
		card.Hints = append(hint.List{acknowledgeHint(earlier.Alarms[0].Source, alarmedShares(earlier.Alarms))}, routineHints(card)...)
		if len(cards) > 0 {
			card.Title = "Another open warning: " + card.Title
		}
		cards = append(cards, card)
	}
	return cards
}

// partOfCause returns c with the alarms and warnings of either the latest incident or the earlier ones.
func partOfCause(c control.Cause, isEarlier bool) control.Cause {
	c.Alarms = seq.Filter(c.Alarms, func(a control.Alarm) bool { return a.Earlier == isEarlier })
	c.Warnings = seq.Filter(c.Warnings, func(w control.Condition) bool { return w.Scope.Earlier == isEarlier })
	return c
}

// massChangeCard describes the alarms of c, which must have some.
func (l locale) massChangeCard(c control.Cause, st control.Status) causeCard {
	card := l.causeCardOf(c, st)
	self := st.Node.Appliance
	source := c.Alarms[0].Source
	pending := seq.Filter(c.Alarms, func(a control.Alarm) bool { return !a.Reversed })
	if len(pending) == 0 {
		card.IsResolved = true
		card.Title = "The mass change on " + source + " was rolled back"
		card.Advice = "Check the shares, then end the warning on each appliance that raised it. A source cannot end the warning of a target."
		return card
	}
	pending = withoutOldChores(pending)
	shares := worstPerShare(pending, self)
	card.MassChange = &massChange{
		Worst: shares[:min(len(shares), maxEvidence)], More: max(0, len(shares)-maxEvidence), pending: pending,
		HasEvidence: slices.ContainsFunc(pending, hasEvidence), Safe: l.describePins(pending),
	}
	if card.MassChange.HasEvidence || len(shares) == 1 {
		card.MassChange.Traces = tracesOf(pending, card.MassChange.HasEvidence)
	}
	which := shares[0].Share
	if len(shares) > 1 {
		which = l.nameAlarmed(shares, st.Protection)
	}
	if source != self {
		which += " on " + source
	}
	if card.MassChange.HasEvidence {
		card.Tone = bad
		card.Title = "Possible ransomware: files in " + which + " were replaced by unreadable ones"
		card.Advice = "Unless you encrypted them yourself, disconnect the computers that use these files before you restore anything."
		return card
	}
	var lost int64
	for _, share := range shares {
		lost += share.Lost
	}
	card.Title = l.Count(lost, "file") + " in " + which + " were deleted or rewritten"
	card.Advice = "They can be restored at least until you end this warning."
	return card
}

func hasEvidence(a control.Alarm) bool { return a.Scrambled > 0 }

// withoutOldChores omits the alarms without evidence that precede another one of their share by more than an incident lasts.
// Alarm.Earlier tells only shares apart.
func withoutOldChores(alarms []control.Alarm) []control.Alarm {
	return seq.Filter(alarms, func(a control.Alarm) bool {
		isMuchLater := func(other control.Alarm) bool {
			return other.Pool == a.Pool && other.Share == a.Share && other.TakenAt.Sub(a.TakenAt) > model.IncidentGap
		}
		return hasEvidence(a) || !slices.ContainsFunc(alarms, isMuchLater)
	})
}

func (l locale) describePins(alarms []control.Alarm) string {
	var holders []string
	for _, a := range alarms {
		holders = append(holders, a.Holder)
	}
	slices.Sort(holders)
	first := slices.MinFunc(alarms, func(a, b control.Alarm) int { return a.TakenAt.Compare(b.TakenAt) })
	return "The restore points from before the change are pinned on " + strings.Join(slices.Compact(holders), " and ") +
		". The earliest is from " + l.When(first.TakenAt) + "."
}

// tracesOf returns the folder with the most unreadable files or, without evidence, the one that had all lost files.
func tracesOf(alarms []control.Alarm, withEvidence bool) *changeTraces {
	traced := seq.Filter(alarms, func(a control.Alarm) bool { return a.Traces != nil && (len(a.Traces.Examples) > 0) == withEvidence })
	if len(traced) == 0 {
		return nil
	}
	worst := slices.MaxFunc(traced, func(a, b control.Alarm) int { return cmp.Compare(a.Scrambled, b.Scrambled) })
	folder := worst.Traces.Folder
	isElsewhere := func(a control.Alarm) bool { return !a.Traces.Confined || a.Traces.Folder != folder }
	if !withEvidence && (folder == "" || slices.ContainsFunc(traced, isElsewhere)) {
		return nil
	}
	traces := &changeTraces{Folder: strings.TrimSuffix(worst.Share+"/"+folder, "/"), Owner: worst.Traces.Owner}
	for _, example := range worst.Traces.Examples {
		traces.Examples = append(traces.Examples, strings.TrimPrefix(example, folder+"/"))
	}
	return traces
}

// withLocalAnswers returns the hints of the card of the latest incident. The daemon's hints can all be for the targets. A source
// offers its own answers first, and the result of its answer about a routine leads to the targets.
func withLocalAnswers(card causeCard, self string, hasEarlier bool) hint.List {
	if card.Alarms[0].Source != self {
		return card.Hints
	}
	hints := seq.Filter(card.Hints, func(fix hint.Hint) bool { return remedy.Of(fix).Label != remedy.Routine })
	isAcknowledgement := func(fix hint.Hint) bool { return remedy.Of(fix).Label == remedy.Acknowledge }
	if slices.ContainsFunc(card.Alarms, func(a control.Alarm) bool { return a.Holder != self }) {
		// The answer for one local replica would leave the card, because it does not accept the alarms of other appliances.
		hints = slices.DeleteFunc(hints, func(h hint.Hint) bool {
			_, isForOne := h.Flag("--snapshot")
			return h.Is(hint.Acknowledge) && isForOne && h.Appliance == ""
		})
	}
	if !slices.ContainsFunc(hints, func(fix hint.Hint) bool { return isAcknowledgement(fix) && remedy.Of(fix).On == "" }) {
		var only []string
		if hasEarlier {
			only = alarmedShares(card.Alarms)
		}
		at := slices.IndexFunc(hints, isAcknowledgement)
		if at < 0 {
			at = len(hints)
		}
		hints = slices.Insert(hints, at, acknowledgeHint(self, only))
	}
	return append(hints, routineHints(card)...)
}

// routineHints returns the commands that declare the largest changes of a card normal on this appliance.
func routineHints(card causeCard) (hints hint.List) {
	if card.MassChange == nil || card.MassChange.HasEvidence {
		return nil
	}
	for _, share := range card.MassChange.Worst {
		encloses := func(other lostFiles) bool { return other.Share == share.PartOf }
		if !slices.ContainsFunc(card.MassChange.Worst, encloses) { // the answer for a share covers its parts
			hints = append(hints, acknowledgeHint(share.Source, []string{share.Share}).Switch("--routine"))
		}
	}
	return hints[:min(len(hints), maxRoutineButtons)]
}

// acknowledgeHint returns the command that ends the warnings about some shares of a source. No shares mean all.
func acknowledgeHint(source string, shares []string) hint.Hint {
	return hint.Acknowledge.For(shares...).With("--from", source)
}

func alarmedShares(alarms []control.Alarm) (names []string) {
	for _, a := range alarms {
		names = append(names, a.Share)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// nameAlarmed counts the shares in which subvolumes have alarms, or names the only one.
func (l locale) nameAlarmed(alarmed []lostFiles, all []control.Protection) string {
	var subvolumes []control.Protection
	for _, a := range alarmed {
		row := control.Protection{Appliance: a.Source, Pool: a.Pool, Share: a.Share}
		isAlarmed := func(p control.Protection) bool {
			return a.Source == p.Appliance && a.Pool == p.Pool && a.Share == p.Share
		}
		if i := slices.IndexFunc(all, isAlarmed); i >= 0 {
			row = all[i]
		}
		subvolumes = append(subvolumes, row)
	}
	shares := sharecount.Assessed(subvolumes)
	if len(shares) == 1 {
		return cmp.Or(shares[0][0].PartOf, shares[0][0].Share)
	}
	return l.Count(int64(len(shares)), "share")
}

// ChangesURL returns the list of the changes of a mass change, or "".
func (c causeCard) ChangesURL() string {
	if c.MassChange == nil {
		return ""
	}
	return c.MassChange.Worst[0].URL
}

// OtherHints omits the hints that ChangesURL and the links of the shares replace.
func (c causeCard) OtherHints() hint.List {
	return seq.Filter(c.Hints, func(fix hint.Hint) bool { return c.ChangesURL() == "" || remedy.Of(fix).Label != remedy.Changes })
}

// Labelled gives a remedy the label that suits the card.
func (c causeCard) Labelled(r shownRemedy) shownRemedy {
	switch {
	case r.Label == remedy.Acknowledge && (c.IsResolved || c.IsEarlier || r.On != ""):
		r.Label = "End the warning…"
	case r.Label == remedy.RollBackTo && c.MassChange != nil: // whole shares return to the state before the alarm instead
		r.Label = "Roll back only the folder…"
		r.Text = ""
	}
	return r
}

// worstPerShare returns the worst alarm of each share: those with evidence first, and then the largest.
func worstPerShare(alarms []control.Alarm, self string) (list []lostFiles) {
	alarms = slices.Clone(alarms)
	slices.SortStableFunc(alarms, func(a, b control.Alarm) int {
		return cmp.Or(seq.TrueFirst(hasEvidence(a), hasEvidence(b)), cmp.Compare(b.Lost, a.Lost), cmp.Compare(a.Share, b.Share))
	})
	type shareID struct{ pool, name string }
	listed := map[shareID]bool{}
	for _, a := range alarms {
		if listed[shareID{a.Pool, a.Share}] {
			continue
		}
		listed[shareID{a.Pool, a.Share}] = true
		one := lostFiles{Alarm: a, Percent: min(100, 100*a.Lost/max(1, a.Files))}
		if address := alarmAddress(a, self); address != "" {
			one.URL = link("/files/changes", "share", address, "from", a.Snapshot)
		}
		list = append(list, one)
	}
	return list
}

// alarmAddress returns the local share or replica that an alarm is about, or "".
func alarmAddress(a control.Alarm, self string) string {
	switch {
	case a.Source == self && a.Pool != "":
		return a.Pool + ":" + a.Share
	case a.Holder == self:
		return a.Replica
	default:
		return ""
	}
}
