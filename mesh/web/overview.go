package web

import (
	"cmp"
	"net/http"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/say"
)

// overview is the data of the first page.
type overview struct {
	IsNew    bool // nothing is copied to or from this appliance
	Verdict  verdict
	CanSync  bool
	Progress []placeProgress
	Causes   folded[causeCard]
	Shares   shareTable
	Setup    *setupProgress // nil unless the owner has left it unfinished
	Space    capacityCard
	History  []happening
}

// verdict is the first line of the overview.
type verdict struct {
	Tone    tone
	Title   string
	Summary string // one sentence; empty if the shares are safe
}

// Icon returns the name of the verdict's icon.
func (v verdict) Icon() string {
	if v.Tone == good {
		return "shield"
	}
	return v.Tone.Icon()
}

func (s *Server) overview(r *http.Request) (any, error) {
	// The cards may name files, because every user who is logged in can browse them.
	st, err := s.API.Status(asAdministrator(r.Context()), control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	vaults, err := s.API.Vaults(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	o := s.locale().overviewOf(st, vaults)
	s.checkPins(r.Context(), slices.Concat(o.Causes.Head, o.Causes.Tail))
	s.adaptToOwner(r.Context(), o.Causes.Head)
	s.adaptToOwner(r.Context(), o.Causes.Tail)
	o.Setup = s.unfinishedSetup(r.Context(), st)
	o.History, err = s.recentActivity(r, st)
	return o, err
}

func (l locale) overviewOf(st control.Status, vaults []control.Vault) overview {
	o := overview{
		IsNew:    len(st.Send) == 0 && len(st.Receive) == 0 && len(st.Protection) == 0,
		Verdict:  l.verdictOf(st),
		CanSync:  slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Enabled }),
		Progress: l.progressOf(st),
		Shares:   l.shareTableOf(st),
		Space:    l.capacityCardOf(st, vaults),
	}
	var cards []causeCard
	for _, c := range st.Causes {
		isPartOfSetUp := o.IsNew && c.Code == warncode.AlertNoChannel
		if !c.Expected && !isPartOfSetUp { // the verdict describes first copies
			cards = append(cards, l.cardsOf(c, st)...)
		}
	}
	cards = append(cards, l.pausedCards(st)...)
	slices.SortStableFunc(cards, func(a, b causeCard) int { return seq.TrueFirst(a.Tone != idle, b.Tone != idle) })
	offerRecoveryOnce(cards)
	offerRoom(cards, placesIn(st, vaults))
	o.Causes = fold(cards)
	if slices.ContainsFunc(cards, func(c causeCard) bool { return c.Tone == bad }) && st.Verdict.Level != "" {
		o.Verdict.Tone = bad
	}
	return o
}

// levelTones colours the levels of verdicts, causes and shares.
var levelTones = map[string]tone{"": good, control.Note: idle, control.Degraded: warn, control.Critical: bad}

func (l locale) verdictOf(st control.Status) verdict {
	problems := seq.Filter(st.Causes, func(c control.Cause) bool { return c.Level != control.Note })
	isUnexpected := func(c control.Cause) bool { return !c.Expected }
	if st.Verdict.Level != "" && len(problems) > 0 && !slices.ContainsFunc(problems, isUnexpected) {
		return verdict{
			Tone: busy, Title: "Making the first copies",
			Summary: "A share is safe once its first copy is complete.",
		}
	}
	v := verdict{Tone: levelTones[st.Verdict.Level], Title: headline(cmp.Or(st.Verdict.Headline, st.Verdict.Text))}
	if st.Verdict.Away {
		v.Tone = idle
		v.Summary = l.awaySummary(st)
	}
	if st.Verdict.Level == "" || st.Verdict.Level == control.Note {
		v.Title = say.Capital(v.Title)
	}
	if caveat := say.Caveat(st); caveat != "" {
		v.Title += caveat
		v.Tone = warn
	}
	unsafe := sharesWhere(st.Protection, isAtRisk)
	switch {
	case st.Verdict.Asks:
		v.Title = say.Capital(v.Title)
	case len(unsafe) == 1:
		v.Title = unsafe[0] + " is at risk"
	case len(unsafe) > 1:
		v.Title = l.Number(int64(len(unsafe))) + " of " + l.Count(countShares(st.Protection), "share") + " are at risk"
		v.Summary = "This concerns " + someNames(unsafe) + "."
	}
	return v
}

// awaySummary says when the next disk is due.
func (l locale) awaySummary(st control.Status) string {
	away := seq.Filter(st.Disks, func(d control.Disk) bool { return d.State == control.DiskAway })
	isBehind := func(d control.Disk) bool { return d.State == control.DiskUpdating || d.State == control.DiskBlocked }
	if len(away) == 0 || slices.ContainsFunc(st.Disks, isBehind) {
		return "Leave the disk plugged in while it catches up."
	}
	next := slices.MinFunc(away, func(a, b control.Disk) int { return a.DueAt.Compare(b.DueAt) })
	action := "plug in " + next.Pool
	isAsleep := func(a control.Appliance) bool { return a.Name == next.Appliance && a.State != control.Online }
	switch {
	case slices.ContainsFunc(st.Appliances, isAsleep):
		action = "switch on " + l.Appliance(next.Appliance)
	case model.IsVault(next.Pool):
		action = "plug in " + l.Place(next.Appliance, next.Pool)
	}
	return "Later changes have no copy until you " + action + ", which is due by " + l.Date(next.DueAt) + "."
}
