package web

import (
	"context"
	"net/http"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

func (s *Server) tidy(r *http.Request) (*form.Form, error) {
	var shares []string
	if named := param(r, form.SharesParam); named != "" {
		shares = strings.Split(named, "\n")
	}
	f, err := s.tidyingForm(r.Context(), s.API.Name(), "Tidied up "+s.API.Name()+".", func(ctx context.Context, dry control.Dry) (control.Tidied, error) {
		return s.API.Tidy(ctx, control.Tidy{Shares: shares, Dry: dry})
	})
	if err != nil {
		return nil, err
	}
	f.Title = "Delete what ended failovers have left?"
	f.Button = "Tidy up"
	return f, nil
}

func (s *Server) forgetShare(r *http.Request) (*form.Form, error) {
	share := param(r, "share")
	f, err := s.tidyingForm(r.Context(), share, "Forgot "+share+".", func(ctx context.Context, dry control.Dry) (control.Tidied, error) {
		return s.API.Forget(ctx, control.Forget{Share: share, Dry: dry})
	})
	if err != nil {
		return nil, err
	}
	f.Title = "Forget " + share + "?"
	f.Button = "Forget it"
	f.Intro = append(f.Intro, "The share itself is not deleted.")
	return f, nil
}

// tidyingForm shows the dry run of a job that deletes leftovers, and has the owner type a name.
func (s *Server) tidyingForm(
	ctx context.Context, name, success string, run func(context.Context, control.Dry) (control.Tidied, error),
) (*form.Form, error) {
	would, err := run(ctx, dryRun)
	if err != nil {
		return nil, err
	}
	f := &form.Form{Danger: true, Intro: []phrase.Text{"There is nothing to delete."}}
	elsewhere, deletesElsewhere := plannedOnOthers(s, would.Others, func(t control.Tidied) *control.Plan { return t.Plan })
	isConfirmed := would.ChangesAnything() || deletesElsewhere
	if isConfirmed {
		f.Intro = []phrase.Text{"This cannot be undone."}
		f.Fields = []*form.Field{form.Confirmation(name)}
	}
	for _, fact := range withoutHints(say.Tidying(would)) {
		f.Intro = append(f.Intro, phrase.Of(sentence(fact.Name+" "+s.plain(fact.Text))))
	}
	f.Intro = append(f.Intro, s.locale().lostHistory(would.History)...)
	f.Intro = append(f.Intro, phrase.Each(elsewhere)...)
	f.Submit = func(ctx context.Context) (form.Outcome, error) {
		made, err := run(ctx, control.Dry{DryRun: !isConfirmed})
		if err != nil {
			return form.Outcome{}, err
		}
		result := form.Outcome{Notice: phrase.Of(success), Hints: made.Next, Next: "/shares"}
		for _, kept := range made.Kept {
			result.Details = append(result.Details, phrase.Sprintf("Kept %s: %s", say.Leftover(kept), kept.Reason))
			result.Hints = append(result.Hints, kept.Hints...)
		}
		for _, p := range made.Others {
			if p.Result == nil {
				continue
			}
			for _, kept := range p.Result.Kept {
				result.Details = append(result.Details, phrase.Sprintf("%s kept %s: %s", p.Appliance, say.Leftover(kept), kept.Reason))
			}
		}
		return withOthers(ctx, result, made.Others), nil
	}
	return f, nil
}

// withoutHints omits the facts that are commands.
func withoutHints(facts []control.Fact) []control.Fact {
	return seq.Filter(facts, func(fact control.Fact) bool { return fact.Name != "hint" })
}
