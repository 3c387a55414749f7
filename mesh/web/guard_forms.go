package web

import (
	"context"
	"net/http"
	"strings"

	"btrmesh/internal/text/sharecount"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
)

func (s *Server) setGuard(r *http.Request) (*form, error) {
	req := control.SetGuard{Replica: param(r, "replica")}
	return &form{
		Title: "Guard of " + s.locale().CopyName(req.Replica), Button: "Save",
		Fields: []*field{{
			Name: "guard", Label: "Alarm at", read: into(&req.Guard, required),
			Help: "A percentage of the files, rotating for a share that deletes its oldest files all the time, off or default.",
		}},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.SetGuard(ctx, req)
			return done("The guard of %s is now %s.", s.locale().CopyName(change.Replica), change.Guard), err
		},
	}, nil
}

func (s *Server) acknowledgeAll(r *http.Request) (*form, error) {
	req := control.Acknowledge{From: param(r, "from")}
	return &form{
		Title: "End the warning on " + s.API.Name() + "?", Button: "End the warning",
		Intro: []string{"Do this if you made the mass change yourself, or have rolled it back."},
		explain: func(ctx context.Context) (*consequences, error) {
			would, err := s.API.Acknowledge(ctx, control.Acknowledge{From: req.From, Dry: dryRun})
			if err != nil {
				return nil, err
			}
			return s.acknowledgementPlan(would)
		},
		submit: func(ctx context.Context) (outcome, error) {
			ended, err := s.API.Acknowledge(ctx, req)
			result := done("Ended the warning about %s.", s.plain(someNames(sharecount.WithoutParts(ended.Shares, ended.Parts))))
			result.Details = remainingWarnings(ended)
			result.Hints = ended.Undecided
			return result, err
		},
	}, nil
}

func (s *Server) acknowledgementPlan(would control.Acknowledged) (*consequences, error) {
	shares := would.Shares
	if len(shares) == 0 {
		refusal := control.Usage("there is no such warning that %s can end.", s.API.Name())
		for _, holder := range would.Elsewhere {
			refusal = refusal.Hint(shell.Command("on %s: sudo btrmesh acknowledge --from %s", holder, s.API.Name()))
		}
		return nil, refusal
	}
	return &consequences{
		Changes: []string{s.API.Name() + " stops warning about " + strings.Join(sharecount.WithoutParts(shares, would.Parts), ", ") + "."},
		Kept: append([]string{"The restore points from before the change stay pinned for at least a week."},
			remainingWarnings(would)...),
		Undo:     "The warning does not return, but you can still roll a share back from its page.",
		identity: shares,
	}, nil
}

func remainingWarnings(a control.Acknowledged) (list []string) {
	for _, holder := range a.Elsewhere {
		list = append(list, holder+" keeps its own warning and pins until you end the warning there.")
	}
	return list
}
