package web

import (
	"cmp"
	"io"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/form"
)

type shownPolicy struct {
	control.Policy
	Selection, Targets string
	Tone               tone
	Word               string
}

// shownPolicyPage adds the details of the page of one policy.
type shownPolicyPage struct {
	shownPolicy
	Shortages []shortage
	Keeps     []keptPoints
	Settings  []control.Fact
	Own       []ownSettings
	Page      paged[control.PolicyShare]
}

// shortage is one reason for which shares have too few copies.
type shortage struct {
	Reason phrase.Text
	Shares string
	Hints  hint.List
}

// ownSettings is a copy whose settings do not all come from its policy.
type ownSettings struct{ Share, Place, Task, Settings string }

// keptPoints describes the retention in one kind of place.
type keptPoints struct{ Where, Outlook, Rules string }

// IsComplete reports whether a share has all the copies that the policy wants, counting those that are away as planned.
func (p shownPolicy) IsComplete(share control.PolicyShare) bool {
	return share.Copies+share.Away >= p.WantedCopies() && share.Shortage == ""
}

func (l locale) showPolicy(p control.Policy) shownPolicy {
	shown := shownPolicy{Policy: p, Selection: "All shares", Targets: "Copied to " + someNames(l.Targets(p.To))}
	if len(p.Shares) > 0 {
		shown.Selection = "Only " + someNames(p.Shares)
	}
	shown.Selection += say.Prefixed(" except ", someNames(p.Exclude))
	if len(p.To) == 0 {
		shown.Targets = "Copied to " + l.Count(p.Copies, "other appliance")
	}
	shown.Tone, shown.Word = l.policyStanding(p)
	return shown
}

// policyStanding returns the state of one or more policies together.
func (l locale) policyStanding(policies ...control.Policy) (tone, string) {
	enabled := seq.Filter(policies, func(p control.Policy) bool { return p.Enabled })
	selected, lacking := countSelected(enabled)
	switch {
	case len(policies) == 0:
		return idle, "None"
	case len(enabled) == 0:
		return idle, "Not copying"
	case selected == 0:
		return idle, "No shares"
	case lacking > 0:
		return warn, l.Count(lacking, "share") + " with too few copies"
	}
	return good, l.Count(selected, "share") + " with all copies"
}

// countSelected counts the shares of some policies, and those that lack a copy. A share counts once, however many select it.
func countSelected(policies []control.Policy) (all, lacking int64) {
	type id struct{ pool, name string }
	lacksCopy := map[id]bool{}
	partOf := map[id]string{}
	for _, p := range policies {
		for _, share := range p.Selected {
			of := id{share.Pool, share.Share}
			partOf[of] = cmp.Or(partOf[of], share.PartOf)
			lacksCopy[of] = lacksCopy[of] || share.Copies+share.Away < p.WantedCopies() || share.Shortage != ""
		}
	}
	shares := sharecount.Group(slices.Collect(maps.Keys(lacksCopy)), func(of id) sharecount.Subvolume {
		return sharecount.Subvolume{Pool: of.pool, Name: of.name, PartOf: partOf[of]}
	})
	for _, parts := range shares {
		if slices.ContainsFunc(parts, func(of id) bool { return lacksCopy[of] }) {
			lacking++
		}
	}
	return int64(len(shares)), lacking
}

// shortagesOf groups the shares that have too few places by the reason.
func shortagesOf(p control.Policy) (list []shortage) {
	byReason := map[phrase.Text][]control.PolicyShare{}
	for _, share := range seq.Filter(p.Selected, func(share control.PolicyShare) bool { return share.Shortage != "" }) {
		byReason[share.Shortage] = append(byReason[share.Shortage], share)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		var names []string
		var hints hint.List
		for _, share := range byReason[reason] {
			names = append(names, share.Share)
			if !share.Hint.IsZero() && len(hints) < maxNamed && !hints.Has(share.Hint) {
				hints = append(hints, share.Hint)
			}
		}
		list = append(list, shortage{Reason: reason, Shares: someNames(names), Hints: hints})
	}
	return list
}

// otherSettings lists the settings of a policy apart from its schedule and retention.
func otherSettings(p control.Policy) (facts []control.Fact) {
	e := editSettings(p.TaskSettings, false)
	for _, f := range e.fields {
		if f.Kind != form.KeepField && !slices.Contains(e.schedules, f) {
			facts = append(facts, control.Fact{Name: f.Label, Text: phrase.Of(f.Value)})
		}
	}
	facts = append(facts, ignoreFacts(p.TaskSettings)...)
	if len(p.To) == 0 {
		facts = append(facts, replaceAfterFact(p))
	}
	if len(p.Holders) > 0 {
		facts = append(facts, control.Fact{Name: "Trusted appliances", Text: phrase.Of(strings.Join(p.Holders, ", "))})
	}
	return facts
}

func (s *Server) policies(r *http.Request) (any, error) {
	all, err := s.API.Policies(r.Context(), control.None{})
	var shown []shownPolicy
	for _, p := range all {
		shown = append(shown, s.locale().showPolicy(p))
	}
	return shown, err
}

func (s *Server) policy(r *http.Request) (any, error) {
	p, err := s.API.Policy(r.Context(), control.PolicyRequest{Policy: param(r, "policy")})
	if err != nil {
		return nil, err
	}
	l := s.locale()
	var own []ownSettings
	for _, e := range p.Exceptions {
		own = append(own, ownSettings{Share: e.Share, Place: l.Target(e.Place), Task: e.Task, Settings: say.OwnSettings(e)})
	}
	return shownPolicyPage{
		shownPolicy: l.showPolicy(p), Shortages: shortagesOf(p), Settings: otherSettings(p), Own: own,
		Keeps: []keptPoints{
			{"In each copy", l.outlook(p.KeepTarget, p.TaskSettings), form.DescribeKeep(p.KeepTarget)},
			{"On this appliance", l.outlook(p.SourceRetention(), p.TaskSettings), form.DescribeKeep(p.SourceRetention())},
		},
		Page: paginate(r, p.Selected, func(share control.PolicyShare) string { return share.Share }),
	}, nil
}

// export serves the policies, tasks and grants as a TOML attachment.
func (s *Server) export(w http.ResponseWriter, r *http.Request) {
	text, err := s.API.Export(r.Context(), control.None{})
	if err != nil {
		s.fail(w, r, problem.AsError(err))
		return
	}
	name := "btrmesh-" + s.API.Name() + ".toml"
	w.Header().Set("Content-Type", "application/toml")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	io.WriteString(w, text) //nolint:errcheck // a write error means that the client is gone
}
