package web

import (
	"context"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

func errUnusedPlace(p storagePlace) error {
	return problem.Usage("nothing is copied to %s yet.", p.Name)
}

// usualSettings returns, for each setting, the value that most copies in a place have, and whether some have others.
func (p storagePlace) usualSettings() (usual task.Settings, isMixed bool) {
	for _, s := range setting.All {
		count := map[task.Settings]int{}
		for _, t := range p.Tasks {
			value := t.Only(s.Key)
			count[value]++
			if count[value] > count[usual.Only(s.Key)] {
				s.Copy(&usual, value)
			}
		}
		isMixed = isMixed || len(count) > 1
	}
	return usual, isMixed
}

// editPlace changes settings of all copies in a place.
func (s *Server) editPlace(_ context.Context, p storagePlace) (*form.Form, error) {
	if len(p.Tasks) == 0 {
		return nil, errUnusedPlace(p)
	}
	usual, isMixed := p.usualSettings()
	settings := editSettings(usual, false)
	if p.IsVault() {
		settings.offerIgnore().Decision = "Leave files out"
	}
	intro := "A setting that you change applies to all copies in " + p.Name + ", and to no other place."
	if isMixed {
		intro += " Some shares have other settings than those shown."
	}
	edit := func(ctx context.Context, dry control.Dry) (control.Protected, error) {
		if settings.patch == (task.Patch{}) { // a request without a setting would add copies
			return control.Protected{}, nil
		}
		return s.API.Protect(ctx, control.Protect{To: p.targets(), Set: settings.patch, Dry: dry})
	}
	l := s.locale()
	return &form.Form{
		Title: "Settings of " + p.Name, Button: "Save", Edits: true, Intro: []phrase.Text{phrase.Of(intro)}, Fields: settings.choices(l),
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			change, err := edit(ctx, dryRun)
			return slices.Concat(s.describeCopyEdits(change), say.IgnoredFiles(change.Ignored, l.Amount), say.Warnings(change.Caveats)), err
		},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			change, err := edit(ctx, dryRun)
			return phrase.Each(l.pruningWarnings(change.History.Pruning())), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := edit(ctx, control.Dry{})
			facts := l.changeFacts(change.History)
			if len(facts) == 0 {
				return form.Done("Nothing changed."), err
			}
			return form.Outcome{Notice: phrase.Sprintf("Saved the settings of %s", p.Name), Details: factLines(facts)}, err
		},
	}, nil
}
