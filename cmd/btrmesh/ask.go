package main

import (
	"encoding/json"
	"fmt"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// call sends a request to the daemon.
func call[Req, Resp any](s *session, r control.Route[Req, Resp], req Req) (control.Answer[Resp], error) {
	a, err := control.Call(s.ctx, s.client, r, req)
	s.now = a.Time
	return a, err
}

// ask sends a request and prints lines of the answer, or of a dry run what would be done, or
// all of it as it came if JSON was asked for. It ends as the command itself would.
func ask[Req, Resp any](s *session, r control.Route[Req, Resp], req Req, lines func(Resp) []string) error {
	a, err := call(s, r, req)
	if err != nil {
		return err
	}
	var text []string
	p := planOf(a)
	if p != nil {
		text = s.planLines(*p)
	} else {
		text = lines(a.Value)
	}
	if s.json {
		err = s.raw(a.Raw)
	} else {
		err = s.block(text...)
	}
	if err == nil && p != nil && p.Refused != nil {
		return p.Refused
	}
	return err
}

// askFirst is ask for a command that can lose data. Unless it is a dry run, or --yes was given,
// it finds out what the request would bring, and confirm has a person agree to that.
func askFirst[Req, Resp any](s *session, r control.Route[Req, Resp], req func(control.Dry) Req, confirm func(Resp) error, lines func(Resp) []string) error {
	if !s.dry.DryRun && !s.has(flagYes) {
		a, err := call(s, r, req(control.Dry{DryRun: true}))
		if err == nil {
			err = confirm(a.Value)
		}
		if err != nil {
			return err
		}
	}
	return ask(s, r, req(s.dry), lines)
}

// planOf returns what a dry run found out, which is in the same place of every answer; nil
// if this was none, or nothing was to change.
func planOf[T any](a control.Answer[T]) *control.Plan {
	var answer struct {
		Item struct {
			Plan *control.Plan `json:"plan"`
		} `json:"item"`
	}
	if !a.DryRun || json.Unmarshal(a.Raw, &answer) != nil {
		return nil
	}
	return answer.Item.Plan
}

// marks stand in front of planned actions.
var marks = map[string]string{
	control.ActionCreate: "+++", control.ActionDelete: "---", control.ActionFull: "***", control.ActionIncremental: ">>>", control.ActionRefuse: "!!!",
}

// planLines is a plan for a person.
func (s *session) planLines(p control.Plan) []string {
	facts := p.Facts
	if p.Task != nil {
		facts = append(s.Preview(*p.Task), facts...)
	}
	if p.Removal != nil {
		facts = append(say.Removing(*p.Removal), facts...)
	}
	lines := append([]string{"Would " + p.Would + " (nothing changed)"}, factLines(facts)...)
	lines = append(lines, each(p.Actions, func(a control.Action) string {
		return fmt.Sprintf("  %-3s %-9s %s", marks[a.Do], a.Kind, a.Subject+say.Prefixed(", ", a.Note))
	})...)
	if len(lines) > 1 {
		lines[0] += ":"
	}
	if p.Refused != nil {
		lines = append(lines, "  !!! "+p.Refused.Msg)
	}
	return lines
}

// factLines is a line for each fact.
func factLines(facts []control.Fact) []string {
	return each(facts, func(f control.Fact) string { return fmt.Sprintf("  %-10s %s", f.Name, f.Text) })
}

// detail is an indented line with a name in front.
func detail(name, text string) string { return fmt.Sprintf("  %-9s %s", name, text) }

// list asks for a list and prints it with a row for each item. none is the sentence for a
// list without any.
func list[Req, Item any](s *session, r control.Route[Req, []Item], req Req, none string, titles []string, row func(Item) row) error {
	a, err := call(s, r, req)
	if err != nil {
		return err
	}
	return s.list(a.Head, a.Raw, newTable(titles, a.Value, row), none)
}

// list prints an answer that is a table, in the form that was asked for, and beside it who
// did not answer, and notes.
func (s *session) list(h control.Head, raw []byte, t *table, none string, notes ...string) error {
	if s.json {
		return s.raw(raw)
	}
	beside := append(each(h.Silent, func(one control.Silence) string { return say.Silence(one, h.Time) }), notes...)
	if len(t.rows) == 0 && len(h.Silent) == 0 { // who is silent may have some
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

// tell prints an answer that no daemon gave: v as JSON, or lines of it.
func (s *session) tell(kind string, v any, lines ...string) error {
	if !s.json {
		return s.block(lines...)
	}
	line, err := control.Encode(control.NewHead(kind, "", time.Now()), v)
	if err != nil {
		return err
	}
	return s.print(string(line))
}
