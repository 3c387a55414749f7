package web

import (
	"context"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// withOthers adds to an outcome what its action has done on the owner's other appliances. It is a warning unless all have done
// their part.
func withOthers[T any](ctx context.Context, result form.Outcome, parts []control.Part[T]) form.Outcome {
	result.Details = slices.Concat(result.Details, say.Others(parts))
	switch {
	case control.Unfinished(parts) != nil:
		result.IsWarning = true
		result.Details = append(result.Details, "This is not finished. Repeat it to complete it.")
	case slices.ContainsFunc(parts, control.Part[T].IsSkipped):
		result.IsWarning = true
		result.Details = append(result.Details, "To include them, log in with the passphrase and repeat this.")
	case isForwarded(ctx): // the key stays on the appliance of the login
		result.Details = append(result.Details,
			phrase.Sprintf("This has changed only one appliance. To include the others, do it on %s.", owner.CallerOf(ctx)))
	}
	return result
}

// withReplacements adds to an outcome where a claim has put this appliance in the place of its lost predecessor.
func withReplacements(result form.Outcome, claimed control.Owner) form.Outcome {
	for _, p := range claimed.Replaced {
		if p.Error == nil {
			result.Details = append(result.Details, phrase.Sprintf("It takes the place of the lost appliance on %s.", p.Appliance))
			continue
		}
		result.IsWarning = true
		result.Details = append(result.Details,
			phrase.Sprintf("%s has not passed on its copies yet: %s", p.Appliance, p.Error.Msg),
			phrase.Sprintf("If %s is off, it does so when it returns. Recover again then, for any share that only it has.", p.Appliance))
	}
	return result
}

// oneButtonEverywhere is like form.OneButton for a call that continues on the owner's other appliances. notice appears only if
// there is something to say about them.
func oneButtonEverywhere[Req, Resp any](
	label string, notice phrase.Text, call func(context.Context, Req) (Resp, error), req Req, others func(Resp) []control.Part[Resp],
) *form.Form {
	return &form.Form{Title: label, Button: label, Submit: func(ctx context.Context) (form.Outcome, error) {
		done, err := call(ctx, req)
		if err != nil {
			return form.Outcome{}, err
		}
		result := withOthers(ctx, form.Outcome{}, others(done))
		if len(result.Details) > 0 {
			result.Notice = notice
		}
		return result, nil
	}}
}

func othersOfChannel(c control.AlertChannelChange) []control.Part[control.AlertChannelChange] {
	return c.Others
}

func othersOfSnooze(c control.SnoozeChange) []control.Part[control.SnoozeChange] { return c.Others }

func othersOfAcknowledgement(a control.Acknowledged) []control.Part[control.Acknowledged] {
	return a.Others
}

// plannedOnOthers describes the dry runs of the owner's other appliances, and reports whether any would change something.
func plannedOnOthers[T any](s *Server, parts []control.Part[T], planOf func(T) *control.Plan) (lines []string, changes bool) {
	for _, p := range parts {
		if p.Error != nil {
			lines = append(lines, sentence(s.plain(phrase.Sprintf("On %s, nothing changes: %s", p.Appliance, p.Error.Msg))))
			continue
		}
		plan := planOf(*p.Result)
		if plan == nil {
			continue
		}
		changes = true
		lines = append(lines, s.plain(phrase.Sprintf("On %s, this will %s.", p.Appliance, plan.Would)))
		for _, fact := range withoutHints(plan.Facts) {
			lines = append(lines, sentence(s.plain(phrase.Sprintf("On %s: %s %s", p.Appliance, fact.Name, fact.Text))))
		}
	}
	return lines, changes
}

func planOfAcknowledgement(a control.Acknowledged) *control.Plan { return a.Plan }
