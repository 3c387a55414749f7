package alert

import (
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state"
)

// gracePeriod is how long a non-critical problem must last to trigger an alert. It prevents
// alerts for brief outages such as a reboot.
const gracePeriod = 5 * time.Minute

// moment describes the circumstances of a decision.
type moment struct {
	at       time.Time
	quiet    bool // only critical and urgent alerts are sent
	holdEnds bool // no alert is resolved
}

// change is an entry of the ledger that must be written.
type change struct {
	kind     changeKind
	delivery state.AlertDelivery // without its channels
	around   map[string][]string // of a problem that began; see control.Scope
}

type changeKind uint8

const (
	raised    changeKind = iota // a problem began
	escalated                   // a reported problem is news again, for every channel
	followed                    // a reported problem changed in a way that needs no message
	resolved
)

// decide compares the open alerts with the current causes.
func decide(open []state.AlertDelivery, causes []control.Cause, now moment) []change {
	byID := map[control.CauseID]state.AlertDelivery{}
	for _, d := range open {
		byID[idOf(d)] = d
	}
	reports := make([][]state.AlertDelivery, len(causes))
	lasts := map[control.CauseID]bool{}
	for i, c := range causes {
		reports[i] = reportsOf(c, byID)
		for _, d := range reports[i] {
			lasts[idOf(d)] = true
		}
	}
	ended := slices.DeleteFunc(slices.Clone(open), func(d state.AlertDelivery) bool { return lasts[idOf(d)] })

	var changes []change
	for i, c := range causes {
		if len(reports[i]) > 0 {
			changes = append(changes, follow(c, reports[i], now)...)
			continue
		}
		isAftermath := false
		for _, d := range ended {
			if continues(c, d, now) {
				lasts[idOf(d)] = true
				isAftermath = true
			}
		}
		if !isAftermath && now.allows(c, c.Since) {
			changes = append(changes, change{kind: raised, delivery: deliveryOf(c, now.at), around: c.Around})
		}
	}
	for _, d := range ended {
		if !lasts[idOf(d)] && !now.quiet && !now.holdEnds {
			d.Resolved = now.at
			changes = append(changes, change{kind: resolved, delivery: d})
		}
	}
	return changes
}

// reportsOf returns the open alerts about c, its own first. All stay open until their problem ends, so that programs
// get a resolution for each.
func reportsOf(c control.Cause, open map[control.CauseID]state.AlertDelivery) []state.AlertDelivery {
	var reports []state.AlertDelivery
	for _, id := range identitiesOf(c) {
		if d, found := open[id]; found {
			reports = append(reports, d)
		}
	}
	return reports
}

// allows reports whether an alert about c is due, if its news has been known since the given time.
func (now moment) allows(c control.Cause, since time.Time) bool {
	switch {
	case c.Level == control.Note && c.Code != warncode.PlaceThinned, c.Expected, isSnoozed(c):
		return false
	case c.Level == control.Critical, c.Urgent:
		return true
	}
	hasLasted := now.at.Sub(since) >= gracePeriod || c.Code == warncode.HookFailed || c.Level == control.Note // waiting cannot end these
	return !now.quiet && hasLasted
}

func isSnoozed(c control.Cause) bool { return !c.SnoozedUntil.IsZero() }

// continues reports whether c only says that the shares of the ended problem d are still catching up.
func continues(c control.Cause, d state.AlertDelivery, now moment) bool {
	isSymptom := !slices.ContainsFunc(c.Warnings, func(w control.Condition) bool { return !w.Scope.Symptom && !w.Scope.Effect })
	isWorse := c.Level == control.Critical && d.Level != control.Critical
	isBrief := now.at.Sub(c.Since) < gracePeriod && !isWorse
	return isSymptom && (c.Expected || isBrief) && slices.ContainsFunc(c.Shares, newShareSet(c.Around, d.ShareDigests).has)
}

// follow returns the changes for a cause that has been reported.
func follow(c control.Cause, reports []state.AlertDelivery, now moment) []change {
	var changes []change
	known := newShareSet(c.Around, nil)
	knownEvents := newShareSet(nil, nil)
	wasCritical, wasSnoozed := false, false
	for i, d := range reports {
		if completed, wasIncomplete := upgraded(d, c); wasIncomplete {
			d = completed
			reports[i] = d
			changes = append(changes, change{kind: followed, delivery: d})
		}
		known.add(d.ShareDigests)
		knownEvents.add(d.EventDigests)
		wasCritical = wasCritical || d.Level == control.Critical
		wasSnoozed = wasSnoozed || d.Snoozed
	}
	isWorse := c.Level == control.Critical && !wasCritical
	isNewEvent := func(keys []string) bool { // an alert that lists no events covers the present ones
		return len(knownEvents.digests) > 0 && !slices.ContainsFunc(keys, knownEvents.has)
	}
	isNewIncident := func(w control.Condition) bool {
		isUnreported := !known.covers(w.Scope.Shares) || slices.ContainsFunc(w.Scope.Events, isNewEvent)
		return w.Scope.Incident && isUnreported && now.allows(c, w.Since)
	}
	isNews := (isWorse || wasSnoozed) && now.allows(c, c.Since) || slices.ContainsFunc(c.Warnings, isNewIncident)

	for _, d := range reports {
		next := d
		next.Snoozed = isSnoozed(c) || d.Snoozed && !isNews
		if idOf(d) == c.ID {
			next.ShareDigests = digests(reportedShares(c, known))
			next.EventDigests = eventDigests(c, isNewEvent)
		}
		isSame := slices.Equal(next.ShareDigests, d.ShareDigests) && slices.Equal(next.EventDigests, d.EventDigests)
		if next.Snoozed != d.Snoozed || !isSame {
			changes = append(changes, change{kind: followed, delivery: next})
		}
	}
	if !isNews {
		return changes
	}
	next := leadingWithNews(deliveryOf(c, now.at), known)
	if first := reports[0]; idOf(first) == c.ID { // programs match a resolution to its alerts by these fields
		next.SentCode = first.SentCode
		next.SentSubject = first.SentSubject
	}
	return append(changes, change{kind: escalated, delivery: next})
}

// leadingWithNews returns a repeated alert that begins with the shares which the earlier ones lacked.
func leadingWithNews(d state.AlertDelivery, known shareSet) state.AlertDelivery {
	var added, reported []string
	for _, share := range d.Shares {
		if known.has(share) {
			reported = append(reported, share)
		} else {
			added = append(added, share)
		}
	}
	if len(added) > 0 && len(reported) > 0 {
		const maxBytes = 120
		d.Text = "now also " + truncate(strings.Join(added, ", "), maxBytes) + ": " + d.Text
		d.Shares = append(added, reported...) // a long list is cut at the end
	}
	return d
}

// reportedShares returns the shares of c that need no further alert.
func reportedShares(c control.Cause, known shareSet) []string {
	if !slices.ContainsFunc(c.Warnings, func(w control.Condition) bool { return w.Scope.Incident }) {
		return c.Shares
	}
	return slices.DeleteFunc(slices.Clone(c.Shares), func(share string) bool { return !known.has(share) })
}

// eventDigests returns those of the events of c that need no further alert.
func eventDigests(c control.Cause, isNew func(keys []string) bool) []byte {
	var all []string
	for _, w := range c.Warnings {
		for _, keys := range w.Scope.Events {
			if !isNew(keys) {
				all = append(all, keys...)
			}
		}
	}
	slices.Sort(all)
	return digests(slices.Compact(all))
}

func deliveryOf(c control.Cause, at time.Time) state.AlertDelivery {
	return state.AlertDelivery{
		Version: state.AlertDeliveryVersion, Code: c.ID.Code, Subject: c.ID.Subject, SentCode: c.Code, SentSubject: c.Subject,
		Level: c.Level, Urgent: c.Urgent, Text: c.Text.String(), Hints: c.Hints.Strings(), Shares: c.Shares, Raised: at,
		ShareDigests: digests(c.Shares),
		EventDigests: eventDigests(c, func([]string) bool { return false }),
	}
}

func idOf(d state.AlertDelivery) control.CauseID {
	return control.CauseID{Code: d.Code, Subject: d.Subject}
}

// ownCauses returns one cause for each condition.
func ownCauses(conditions []control.Condition) []control.Cause {
	var causes []control.Cause
	seen := map[control.CauseID]bool{}
	for _, c := range conditions {
		if !seen[c.ID()] {
			seen[c.ID()] = true
			causes = append(causes, control.Cause{
				ID: c.ID(), Code: c.Code, Subject: c.Subject, Level: c.Level, Since: c.Since, Text: c.Text, Hints: c.Hints,
				Warnings: []control.Condition{c},
			})
		}
	}
	return causes
}

// digestSize lets a stored alert remember thousands of shares, whose names would not fit.
const digestSize = 4

func digest(share string) [digestSize]byte {
	sum := sha256.Sum256([]byte(share))
	return [digestSize]byte(sum[:])
}

func digests(shares []string) []byte {
	var all []byte
	for _, share := range shares {
		one := digest(share)
		all = append(all, one[:]...)
	}
	return all
}

// shareSet is a set of share names, by digest.
type shareSet struct {
	digests map[[digestSize]byte]bool
	around  map[string][]string // see control.Scope
}

func newShareSet(around map[string][]string, digests []byte) shareSet {
	set := shareSet{digests: map[[digestSize]byte]bool{}, around: around}
	set.add(digests)
	return set
}

func (s shareSet) add(digests []byte) {
	for ; len(digests) >= digestSize; digests = digests[digestSize:] {
		s.digests[[digestSize]byte(digests)] = true
	}
}

// has reports whether s contains the share, or a share that it is nested in.
func (s shareSet) has(share string) bool {
	isListed := func(name string) bool { return s.digests[digest(name)] }
	return isListed(share) || slices.ContainsFunc(s.around[share], isListed)
}

func (s shareSet) covers(shares []string) bool {
	return !slices.ContainsFunc(shares, func(share string) bool { return !s.has(share) })
}
