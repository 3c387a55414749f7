package web

import (
	"cmp"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/remedy"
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
	IsEarlier  bool                // its mass changes are no part of the latest incident
	Links      []causeLink         // remedies that have no hint
	Findings   []control.Condition // if there are several
	MassChange *massChange         // nil for other causes
}

type causeLink struct{ Label, URL string }

// cardsOf returns the card of a cause. Mass changes can have a second one.
func (l locale) cardsOf(c control.Cause, st control.Status) []causeCard {
	if len(c.Alarms) > 0 {
		return l.massChangeCards(c, st)
	}
	return []causeCard{l.causeCardOf(c, st)}
}

func (l locale) causeCardOf(c control.Cause, st control.Status) causeCard {
	card := causeCard{Cause: c, Tone: levelTones[c.Level], Title: headline(l.plain(c.Text)), IsResolved: c.Code == warncode.GuardAccepted}
	if len(c.Warnings) > 1 {
		card.Findings = slices.Clone(c.Warnings[:min(len(c.Warnings), maxFindings)])
	}
	for i, finding := range card.Findings {
		isNew := func(h hint.Hint) bool { return !slices.ContainsFunc(c.Hints, h.Equal) }
		card.Findings[i].Hints = seq.Filter(finding.Hints, isNew)
	}
	switch {
	case !c.SnoozedUntil.IsZero():
		card.Advice = "Its alert is snoozed until " + l.When(c.SnoozedUntil) + "."
	case c.Level != control.Note && st.Verdict.Level == "" && !st.Verdict.Away && len(st.Protection) > 0:
		card.Advice = "The shares are safe for now, but will not stay so if this persists."
	}
	if c.Code == warncode.HookFailed {
		card.Tone = warn
	}
	if c.Code == warncode.ShareTakenOver { // it is a note only for scripts
		card.Tone = warn
		card.Advice = "Files that clients save here do not reach the appliance that has taken over, and a failback moves them to a pinned restore point."
	}
	if c.Level == control.Note { // its card has a button for that
		card.Hints = seq.Filter(card.Hints, func(fix hint.Hint) bool {
			r := remedy.Of(fix)
			return r.Label != remedy.Dismiss || r.On != ""
		})
	}
	if c.Code == warncode.ApplianceOffline {
		card.Links = offlineLinks(c.Subject, st)
		if heldFor(c.Subject, st) >= 0 { // the links do the same
			card.Hints = card.Hints.Without(hint.Failover).Without(hint.ApplianceReplace)
		}
	}
	return card
}

// offerRecoveryOnce leaves the button for a recovery only on the first of the cards that it would end.
func offerRecoveryOnce(cards []causeCard) {
	type button struct{ on, path string }
	isOffered := map[button]bool{}
	for i, card := range cards {
		cards[i].Hints = nil
		for _, fix := range card.Hints {
			r := remedy.Of(fix)
			if r.Label == remedy.Recover && isOffered[button{r.On, r.Path}] {
				cards[i].Advice = cmp.Or(card.Advice, "The recovery above includes this.")
				continue
			}
			cards[i].Hints = append(cards[i].Hints, fix)
		}
		for _, fix := range card.Hints {
			r := remedy.Of(fix)
			isOffered[button{r.On, r.Path}] = true
		}
	}
}

// offerRoom adds the ways out of each full place to the first card that is about it.
func offerRoom(cards []causeCard, places []storagePlace) {
	for _, p := range seq.Filter(places, storagePlace.isFull) {
		isAboutIt := func(w control.Condition) bool {
			isRefused := func(t control.Task) bool { return t.Name == w.Subject && lacksRoom(t) }
			return slices.ContainsFunc(p.Tasks, isRefused)
		}
		if i := slices.IndexFunc(cards, func(c causeCard) bool { return slices.ContainsFunc(c.Warnings, isAboutIt) }); i >= 0 {
			cards[i].Links = append(cards[i].Links, p.RoomLinks()...)
		}
	}
}

// heldFor returns the index in st.Receive of a replica from an appliance that could be failed over, or -1.
func heldFor(appliance string, st control.Status) int {
	return slices.IndexFunc(st.Receive, func(r control.Replica) bool {
		return r.Source == appliance && r.Health.State != copystate.Promoted
	})
}

// offlineLinks returns what the owner can do about an appliance that is off for good, or on purpose.
func offlineLinks(appliance string, st control.Status) []causeLink {
	snooze := causeLink{"Snooze its alerts…", link("/alerts", "do", "snooze", "only-appliance", appliance)}
	if held := heldFor(appliance, st); held >= 0 {
		return []causeLink{
			{"Fail over…", link("/", "do", "failover", "from", appliance)},
			{"It is lost…", link("/places", "do", "replace", "lost", st.Receive[held].SourceID.String())},
			snooze,
		}
	}
	links := []causeLink{snooze}
	isTarget := slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Enabled && t.Target == appliance })
	if i := slices.IndexFunc(st.Appliances, func(a control.Appliance) bool { return a.Name == appliance }); isTarget && i >= 0 {
		links = append(links,
			causeLink{"Copy to another place instead…", replaceURL(appliance)},
			causeLink{"It is lost…", link("/places", "do", "replace", "lost", st.Appliances[i].ID)})
	}
	return links
}

// pausedCards offers to resume the paused shares.
func (l locale) pausedCards(st control.Status) []causeCard {
	paused := sharecount.Leading(st.Verdict.Paused, sharecount.OfProtection)
	if len(paused) == 0 {
		return nil
	}
	var names []string
	card := causeCard{Tone: idle, Advice: "The existing copies are kept, but later changes have none."}
	for _, p := range paused {
		names = append(names, p.Share)
		if len(card.Hints) < maxButtons {
			card.Hints = append(card.Hints, p.Hints...)
		}
	}
	card.Title = "Copying is paused for " + someNames(names)
	return []causeCard{card}
}
