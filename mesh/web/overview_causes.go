package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/sharecount"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/web/internal/remedy"
)

// Codes of the causes that the overview treats specially.
const (
	codeNoChannel = "alert.no_channel"
	codeOffline   = "appliance.offline"
	codeAccepted  = "guard.accepted"
	codeTakenOver = "share.taken_over"
	taskCodes     = "task." // a prefix
)

// Limits of a card.
const (
	maxEvidence = 5
	maxFindings = 10
)

// causeCard is one cause with its remedies.
type causeCard struct {
	control.Cause
	Tone       tone
	Title      string
	Advice     string
	IsResolved bool                // only its warning remains to be ended
	Links      []causeLink         // remedies that have no hint
	Findings   []control.Condition // if there are several
	MassChange *massChange         // nil for other causes
}

type causeLink struct{ Label, URL string }

// massChange is the evidence of a mass change.
type massChange struct {
	Worst []lostFiles
	More  int    // shares that Worst omits
	Safe  string // where the earlier restore points are pinned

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

func (l locale) causeCardOf(c control.Cause, st control.Status) causeCard {
	card := causeCard{Cause: c, Tone: levelTones[c.Level], Title: headline(c.Text), IsResolved: c.Code == codeAccepted}
	if len(c.Warnings) > 1 {
		card.Findings = slices.Clone(c.Warnings[:min(len(c.Warnings), maxFindings)])
	}
	for i, finding := range card.Findings {
		card.Findings[i].Text = l.withTaskTitle(finding.Text, finding, st.Send)
	}
	if len(c.Warnings) > 0 {
		card.Title = l.withTaskTitle(card.Title, c.Warnings[0], st.Send)
	}
	switch {
	case !c.SnoozedUntil.IsZero():
		card.Advice = "Its alert is snoozed until " + l.When(c.SnoozedUntil) + "."
	case c.Level != control.Note && st.Verdict.Level == "" && !st.Verdict.Away && len(st.Protection) > 0:
		card.Advice = "The shares are safe for now, but will not stay so if this persists."
	}
	if len(c.Alarms) > 0 {
		l.describeMassChange(&card, st)
	}
	if c.Code == codeTakenOver { // it is a note only for scripts
		card.Tone = warn
		card.Advice = "Files that clients save here are not copied, and a failback moves them to a pinned restore point."
	}
	if c.Level == control.Note { // its card has a button for that
		card.Hints = seq.Filter(card.Hints, func(hint string) bool {
			r := remedy.Of(hint)
			return r.Label != remedy.Dismiss || r.On != ""
		})
	}
	if c.Code == codeOffline {
		card.Links = offlineLinks(c.Subject, st)
	}
	return card
}

// offerRecoveryOnce leaves the button for a recovery only on the first of the cards that it would end.
func offerRecoveryOnce(cards []causeCard) {
	type button struct{ on, path string }
	isOffered := map[button]bool{}
	for i, card := range cards {
		cards[i].Hints = nil
		for _, hint := range card.Hints {
			r := remedy.Of(hint)
			if r.Label == remedy.Recover && isOffered[button{r.On, r.Path}] {
				cards[i].Advice = cmp.Or(card.Advice, "The recovery above includes this.")
				continue
			}
			cards[i].Hints = append(cards[i].Hints, hint)
		}
		for _, hint := range card.Hints {
			r := remedy.Of(hint)
			isOffered[button{r.On, r.Path}] = true
		}
	}
}

// withTaskTitle names a task by its share and its place, if it is the subject of a condition and starts its text.
func (l locale) withTaskTitle(text string, about control.Condition, tasks []control.Task) string {
	i := slices.IndexFunc(tasks, func(t control.Task) bool { return t.Name == about.Subject })
	rest, startsWithName := strings.CutPrefix(text, about.Subject+" ")
	if !strings.HasPrefix(about.Code, taskCodes) || i < 0 || !startsWithName {
		return text
	}
	if tasks[i].LocalOnly {
		return "Saving restore points of " + tasks[i].Share + " " + rest
	}
	return "Copying " + l.TaskTitle(tasks[i]) + " " + rest
}

// offlineLinks returns what the owner can do about an appliance that is off on purpose, or for good.
func offlineLinks(appliance string, st control.Status) []causeLink {
	links := []causeLink{{"Snooze its alerts…", link("/alerts", "do", "snooze", "only-appliance", appliance)}}
	held := slices.IndexFunc(st.Receive, func(r control.Replica) bool { return r.Source == appliance && r.State != control.StatePromoted })
	if held >= 0 {
		return append(links,
			causeLink{"Fail over…", link("/", "do", "failover", "from", appliance)},
			causeLink{"It is lost…", link("/places", "do", "replace", "lost", st.Receive[held].SourceID.String())})
	}
	isTarget := slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Enabled && t.Target == appliance })
	if i := slices.IndexFunc(st.Appliances, func(a control.Appliance) bool { return a.Name == appliance }); isTarget && i >= 0 {
		links = append(links,
			causeLink{"Copy to another place instead…", replaceURL(appliance)},
			causeLink{"It is lost…", link("/places", "do", "replace", "lost", st.Appliances[i].ID)})
	}
	return links
}

func (l locale) describeMassChange(card *causeCard, st control.Status) {
	self := st.Node.Appliance
	pending := seq.Filter(card.Alarms, func(a control.Alarm) bool { return !a.Reversed })
	source := card.Alarms[0].Source
	if source == self && !slices.ContainsFunc(card.Alarms, func(a control.Alarm) bool { return a.Holder == self }) {
		card.Hints = slices.Insert(slices.Clone(card.Hints), firstAcknowledgement(card.Hints), shell.Command("sudo btrmesh acknowledge --from %s", self))
	}
	if len(pending) == 0 {
		card.IsResolved = true
		card.Title = "The mass change on " + source + " was rolled back"
		card.Advice = "Check the shares, then end the warning on each appliance that raised it. A source cannot end the warning of a target."
		return
	}
	shares := worstPerShare(pending, self)
	first := slices.MinFunc(pending, func(a, b control.Alarm) int { return a.TakenAt.Compare(b.TakenAt) })
	which := shares[0].Share
	if len(shares) > 1 {
		which = l.nameAlarmed(shares, st.Protection)
	}
	if source != self {
		which += " on " + source
	}
	card.Tone = bad
	card.Title = "Many files in " + which + " were rewritten or deleted"
	card.Advice = "If you did not do this, it may be ransomware: disconnect the computers that use these shares."
	var holders []string
	for _, a := range pending {
		holders = append(holders, a.Holder)
	}
	slices.Sort(holders)
	card.MassChange = &massChange{
		Worst: shares[:min(len(shares), maxEvidence)], More: max(0, len(shares)-maxEvidence), pending: pending,
		Safe: "The restore points from before the change are pinned on " + strings.Join(slices.Compact(holders), " and ") +
			". The earliest is from " + l.When(first.TakenAt) + ".",
	}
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

// firstAcknowledgement returns the index of the first hint that ends an alarm, or else the number of hints.
func firstAcknowledgement(hints []string) int {
	if i := slices.IndexFunc(hints, func(hint string) bool { return remedy.Of(hint).Label == remedy.Acknowledge }); i >= 0 {
		return i
	}
	return len(hints)
}

// Labelled gives a remedy the label that suits the card.
func (c causeCard) Labelled(r shownRemedy) shownRemedy {
	if r.Label == remedy.Acknowledge && (c.IsResolved || r.On != "") {
		r.Label = "End the warning…"
	}
	return r
}

// worstPerShare returns the largest alarm of each share, largest first.
func worstPerShare(alarms []control.Alarm, self string) (list []lostFiles) {
	alarms = slices.Clone(alarms)
	slices.SortStableFunc(alarms, func(a, b control.Alarm) int {
		return cmp.Or(cmp.Compare(b.Lost, a.Lost), cmp.Compare(a.Share, b.Share))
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
