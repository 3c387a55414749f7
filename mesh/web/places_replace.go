package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/form"
)

// replaceURL returns the page that guides the replacement of a target.
func replaceURL(appliance string) string { return "/places/" + url.PathEscape(appliance) + "/replace" }

// replacePage is the data of that page.
type replacePage struct {
	Old        control.Appliance
	Candidates []control.Appliance
	Drain      control.Drain     // zero until the replacement has started
	New        control.Appliance // zero unless one was chosen
	Moves      paged[drainRow]
	Moved, All int // shares, each with its nested subvolumes
	IsBlocked  bool
	Unmoved    []string // the periods that only Old has, and that cannot move
}

// drainRow is the progress of one share.
type drainRow struct {
	control.DrainedShare
	Tone       tone
	Word, Note string
	Progress   *control.Run
}

func (s *Server) replaceGuide(r *http.Request) (any, error) {
	old, candidates, err := s.replacementCandidates(r)
	if err != nil {
		return nil, err
	}
	shown := replacePage{Old: old, Candidates: candidates}
	if !old.Draining {
		return shown, nil
	}
	shown.Drain, err = s.API.Drain(r.Context(), control.DrainAppliance{Appliance: old.ID, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	tasks, err := s.API.Tasks(r.Context(), control.TasksRequest{Enabled: true})
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(candidates, func(a control.Appliance) bool { return a.Name == shown.Drain.Successor }); i >= 0 {
		shown.New = candidates[i]
	}
	var moves []drainRow
	for _, share := range shown.Drain.Shares {
		moves = append(moves, s.locale().drainRowOf(share, shown.Drain, tasks))
		shown.IsBlocked = shown.IsBlocked || share.State == control.DrainBlocked
	}
	for _, fact := range s.style().PlaceHistory(shown.Drain.History) {
		shown.Unmoved = append(shown.Unmoved, s.locale().plain(fact.Text))
	}
	shown.Moved, shown.All = countMoved(shown.Drain.Shares)
	shown.Moves = paginate(r, moves, func(m drainRow) string { return m.Share + " " + m.Word })
	return shown, nil
}

// countMoved counts the shares that some subvolumes make up, and those of which every part has moved.
func countMoved(subvolumes []control.DrainedShare) (moved, all int) {
	shares := sharecount.Group(subvolumes, sharecount.OfDrained)
	for _, parts := range shares {
		if !slices.ContainsFunc(parts, func(s control.DrainedShare) bool { return s.State != control.DrainMoved }) {
			moved++
		}
	}
	return moved, len(shares)
}

// replacementCandidates returns the appliance that r names, and those that could take its place.
func (s *Server) replacementCandidates(r *http.Request) (old control.Appliance, candidates []control.Appliance, err error) {
	others, err := s.otherAppliances(r.Context())
	if err != nil {
		return old, nil, err
	}
	old, err = problem.Find("appliance", param(r, "appliance"), others, func(a control.Appliance) string { return a.Name })
	if err != nil {
		return old, nil, err
	}
	isUnfit := func(a control.Appliance) bool { return a.ID == old.ID || a.Draining || a.TrustWithdrawn }
	return old, slices.DeleteFunc(others, isUnfit), nil
}

func (l locale) drainRowOf(share control.DrainedShare, drain control.Drain, tasks []control.Task) drainRow {
	switch share.State {
	case control.DrainMoved:
		return drainRow{DrainedShare: share, Tone: good, Word: "Moved", Note: share.To + " has the copy and its history."}
	case control.DrainCopyingHistory:
		return drainRow{DrainedShare: share, Tone: busy, Word: "Moving the history", Note: sentence(l.plain(share.Reason)) + "."}
	case control.DrainHistoryBlocked:
		return drainRow{DrainedShare: share, Tone: warn, Word: "History not moved", Note: sentence(l.plain(share.Reason)) + "."}
	case control.DrainOnlyCopy:
		unconfirmed := phrase.Sprintf("no other place that is online has confirmed a copy as new as the one on %s", drain.Appliance)
		return drainRow{DrainedShare: share, Tone: warn, Word: "Not moved", Note: sentence(l.plain(cmp.Or(share.Reason, unconfirmed))) + "."}
	case control.DrainBlocked:
		return drainRow{DrainedShare: share, Tone: warn, Word: "Cannot move", Note: l.whyUnmoved(share, drain)}
	case control.DrainCopying:
	}
	move := drainRow{DrainedShare: share, Tone: idle, Word: "Waiting"}
	if i := slices.IndexFunc(tasks, func(t control.Task) bool { return t.Name == share.Task }); i >= 0 {
		state := taskStanding(tasks[i])
		move.Tone = state.Tone
		move.Word = state.Word
		move.Note = l.plainReason(tasks[i])
		move.Progress = tasks[i].Progress
	}
	if move.Tone == good {
		move.Tone = busy
		move.Word = "Confirming"
	}
	return move
}

func (l locale) whyUnmoved(share control.DrainedShare, drain control.Drain) string {
	for _, blocked := range drain.Blocked {
		if blocked.Share == share.Share && blocked.Pool == share.Pool {
			return sentence(l.plain(blocked.Shortage)) + "."
		}
	}
	return "Its task is not moved automatically. Add one to another place, and archive this one."
}

// replaceTarget starts to move this appliance's copies from one target to another.
func (s *Server) replaceTarget(r *http.Request) (*form.Form, error) {
	old, candidates, err := s.replacementCandidates(r)
	if err != nil {
		return nil, err
	}
	req := control.DrainAppliance{Appliance: old.ID}
	to := &form.Field{
		Name: "successor", Label: "New place", Kind: form.SelectField, Read: form.Into(&req.To, form.Required),
		Help: "Its administrator can read the copies.", Codes: []string{problem.CodeUsage},
	}
	for _, a := range candidates {
		to.Options = append(to.Options, form.Option{Value: a.Name, Label: a.Name})
	}
	return &form.Form{
		Title: "Move the copies from " + old.Name, Button: "Start copying", Fields: []*form.Field{to},
		Intro: []phrase.Text{
			phrase.Sprintf("Each share is copied to the new place first. %s keeps receiving it until that copy is confirmed.",
				old.Name),
			"The older restore points, pins and deleted files follow. Nothing is deleted.",
			"If you stop later, the new place keeps receiving its shares and stays trusted.",
		},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			trial := req
			trial.Dry = dryRun
			drain, err := s.API.Drain(ctx, trial)
			if err != nil {
				return nil, err
			}
			return append(s.locale().describeMoves(drain), s.style().DrainedHistory(drain)...), nil
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.Drain(ctx, req)
			return form.Outcome{Next: replaceURL(old.Name)}, err
		},
	}, nil
}

// describeMoves sums up the dry run of a drain, and lists its first problems and shares.
func (l locale) describeMoves(drain control.Drain) []control.Fact {
	const listed = 10
	var total int64
	var moves, problems []control.Fact
	for _, share := range drain.Shares {
		if share.State == control.DrainBlocked {
			problems = append(problems, control.Fact{Name: "cannot move", Text: phrase.Sprintf("%s: %s", share.Share, l.whyUnmoved(share, drain))})
		}
	}
	for _, p := range drain.Placed {
		total += p.EstimateBytes
		text := fmt.Sprintf("%s to %s, about %s", p.Share, l.Target(p.Target), l.Amount(p.EstimateBytes))
		moves = append(moves, control.Fact{Name: "moves", Text: phrase.Of(text)})
	}
	details := slices.Concat(problems, moves)
	moved := sharecount.Leading(drain.Placed, sharecount.OfPlacement)
	facts := []control.Fact{{Name: "to copy", Text: phrase.Sprintf("%s, about %s", l.Count(int64(len(moved)), "share"), l.Amount(total))}}
	facts = append(facts, say.SuccessorEffects(drain)...)
	facts = append(facts, details[:min(len(details), listed)]...)
	if len(details) > listed {
		facts = append(facts, control.Fact{Text: phrase.Sprintf("And %d more.", len(details)-listed)})
	}
	if len(drain.Dependants) > 0 {
		facts = append(facts, control.Fact{Name: "still needed by", Text: phrase.Of(someNames(drain.Dependants))})
	}
	return facts
}
