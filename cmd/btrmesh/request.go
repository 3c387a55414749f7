package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// call sends a request to the daemon.
func call[Req, Resp any](s *session, r control.Route[Req, Resp], req Req) (control.Answer[Resp], error) {
	a, err := control.Call(s.ctx, s.client, r, req)
	s.now = a.Time
	s.answeredBy(a.Head)
	return a, err
}

// ask sends a request and prints the response: formatted by lines, as a plan for a dry run, or unchanged with
// --json. A dry run returns the error that the real command would return.
func ask[Req, Resp any](s *session, r control.Route[Req, Resp], req Req, lines func(Resp) []string) error {
	a, err := call(s, r, req)
	if err != nil {
		return err
	}
	if err := s.warnOfResponse(a.Value); err != nil {
		return err
	}
	var text []string
	p, restore := planOf(a)
	others := partsOf(a)
	if protected, ok := any(a.Value).(control.Protected); ok && p != nil { // in the units and the zone of the command
		p.Facts = s.Protected(protected)
	}
	if p != nil {
		text = append(s.planLines(*p), phrase.Strings(s.RestorePlanWithGaps(restore))...)
	} else {
		if a.DryRun { // it has done nothing anywhere
			others = slices.DeleteFunc(others, func(p control.Part[control.None]) bool { return p.Error == nil })
		}
		text = append(lines(a.Value), othersLines(others)...)
	}
	if s.json {
		err = s.raw(a.Raw)
	} else {
		err = s.block(text...)
	}
	if err == nil && p != nil && p.Refused != nil {
		return p.Refused
	}
	return cmp.Or(err, control.Unfinished(others))
}

func othersLines[T any](parts []control.Part[T]) []string {
	return each(say.Others(parts), func(line phrase.Text) string { return "  " + line.String() })
}

// partsOf extracts what any request has done on the owner's other appliances.
func partsOf[T any](a control.Answer[T]) []control.Part[control.None] {
	var answer struct {
		Item struct {
			Others []control.Part[control.None] `json:"others"`
		} `json:"item"`
	}
	if json.Unmarshal(a.Raw, &answer) != nil { // the item is not an object
		return nil
	}
	return answer.Item.Others
}

// askConfirmed is like ask, for commands that can lose data. Without --dry-run or --yes, it first performs a dry
// run and passes the result to confirm, which prompts the user.
func askConfirmed[Req, Resp any](
	s *session, r control.Route[Req, Resp], req func(control.Dry) Req, confirm func(Resp) error, lines func(Resp) []string,
) error {
	if !s.dry.DryRun && !s.has(flagYes) {
		a, err := call(s, r, req(control.Dry{DryRun: true}))
		if err == nil {
			err = s.warnOfResponse(a.Value)
		}
		if err == nil {
			err = confirm(a.Value)
		}
		if err != nil {
			return err
		}
	}
	return ask(s, r, req(s.dry), lines)
}

// planOf extracts the plan from the response to any dry run. It returns nil if the request was not a dry run
// or would change nothing. Only a restore of shares has the second result.
func planOf[T any](a control.Answer[T]) (*control.Plan, *control.RestorePlan) {
	var answer struct {
		Item struct {
			Plan    *control.Plan          `json:"plan"`
			History *control.HistoryChange `json:"history"`
			Restore *control.RestorePlan   `json:"restore_plan"`
		} `json:"item"`
	}
	if !a.DryRun || json.Unmarshal(a.Raw, &answer) != nil {
		return nil, nil
	}
	if plan := answer.Item.Plan; plan != nil {
		plan.Facts = say.OnlyChanges(plan.Facts, answer.Item.History)
	}
	return answer.Item.Plan, answer.Item.Restore
}

// marks are the prefixes of planned actions.
var marks = map[string]string{
	control.ActionCreate: "+++", control.ActionDelete: "---", control.ActionFull: "***",
	control.ActionIncremental: ">>>", control.ActionRefuse: "!!!",
}

// planLines formats the plan of a dry run.
func (s *session) planLines(p control.Plan) []string {
	facts := s.namedFacts(p.Facts)
	if p.Task != nil {
		facts = append(s.Preview(*p.Task), facts...)
	}
	if p.Removal != nil {
		facts = append(say.Removing(*p.Removal), facts...)
	}
	lines := append([]string{"Would " + p.Would.String() + " (nothing changed)"}, factLines(facts)...)
	lines = append(lines, each(p.Actions, func(a control.Action) string {
		return fmt.Sprintf("  %-3s %-9s %s", marks[a.Do], a.Kind, a.Subject+say.Prefixed(", ", a.Note))
	})...)
	if len(lines) > 1 {
		lines[0] += ":"
	}
	if p.Refused != nil {
		lines = append(lines, "  !!! "+p.Refused.Msg.String())
	}
	return lines
}

// factLines formats one fact per line.
func factLines(facts []control.Fact) []string {
	return each(facts, func(f control.Fact) string { return fmt.Sprintf("  %-10s %s", f.Name, f.Text) })
}

// withLosses returns some lines, followed by the history that a deletion costs.
func (s *session) withLosses(h *control.HistoryChange, lines ...string) []string {
	return append(lines, factLines(s.DeletedHistory(h))...)
}

// detail formats an indented line with a label.
func detail(name, text string) string { return fmt.Sprintf("  %-9s %s", name, text) }

// list requests a list and prints one row per item. It prints the message none if the list is empty.
func list[Req, Item any](
	s *session, r control.Route[Req, []Item], req Req, none string, titles []string, row func(Item) row,
) error {
	a, err := call(s, r, req)
	if err != nil {
		return err
	}
	return s.list(a.Head, a.Raw, newTable(titles, a.Value, row), none)
}

// list prints a table as JSON, aligned text or TSV. Notes and unreachable appliances go to stderr.
func (s *session) list(h control.Head, raw []byte, t *table, none string, notes ...string) error {
	if s.json {
		return s.raw(raw)
	}
	var beside []string
	for _, one := range h.Silent {
		beside = append(beside, say.Silence(one, h.Time).String())
		if !one.Hint.IsZero() {
			beside = append(beside, "  hint: "+one.Hint.String())
		}
	}
	beside = append(beside, notes...)
	if len(t.rows) == 0 && len(h.Silent) == 0 { // an unreachable appliance may have rows
		if s.member != "" {
			none = s.forwardedFrom(s.member, none)[0]
		}
		beside = append(beside, none)
	}
	switch err := s.note(beside...); {
	case err != nil, len(t.rows) == 0 && s.out.terminal:
		return err
	case s.out.terminal:
		return s.print(t.text(s.out, !s.has(flagNoHeader)))
	}
	return s.print(t.tsv(!s.has(flagNoHeader)))
}

// printResult prints the result of a command that runs without the daemon: v with --json, otherwise lines.
func (s *session) printResult(kind string, v any, lines ...string) error {
	if !s.json {
		return s.block(lines...)
	}
	line, err := control.Encode(control.NewHead(kind, "", time.Now()), v)
	if err != nil {
		return err
	}
	return s.print(string(line))
}
