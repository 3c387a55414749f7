package web

import (
	"context"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// replacePlace gives another place the shares and settings of a disk or a vault.
func (s *Server) replacePlace(ctx context.Context, p storagePlace) (*form.Form, error) {
	if len(p.Tasks) == 0 {
		return nil, errUnusedPlace(p)
	}
	options, err := s.successorOptions(ctx)
	if err != nil {
		return nil, err
	}
	var successor string
	choice := &form.Field{
		Name: "successor", Label: "New place", Kind: form.SelectField, Options: options, Read: form.Into(&successor, form.Required),
		Help:  "If a new disk is missing, mount it below /mnt or /media, and reload this page. Add any other place first.",
		Codes: []string{problem.CodePoolNotFound},
	}
	l := s.locale()
	return &form.Form{
		Title: "Replace " + p.Name, Button: "Start copying", Fields: []*form.Field{choice},
		Intro: []phrase.Text{
			phrase.Sprintf("The new place gets the same shares with the same settings, and %s gets no more copies.", p.Name),
			phrase.Sprintf("Nothing is deleted. The new copies start from the present state: older restore points stay on %s.",
				p.Name),
		},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			added, err := s.API.ReplacePlace(ctx, p.Address(), successor, dryRun)
			return slices.Concat(newVaultFacts(added), say.OtherCopies(added), l.placementFacts(added.Placed), unmovedFacts(added)), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			added, err := s.API.ReplacePlace(ctx, p.Address(), successor, control.Dry{})
			if err != nil {
				return form.Outcome{}, err
			}
			result := form.Outcome{Notice: phrase.Sprintf("%s takes the place of %s", l.Target(successor), p.Name), Next: "/places"}
			result.Details = append(factLines(unmovedFacts(added)), phrase.Sprintf("Keep %s for as long as you may need its restore points.", p.Name))
			return leadToSheet(result, added), nil
		},
	}, nil
}

// successorOptions offers the places and the mounted disks that get no copies yet.
func (s *Server) successorOptions(ctx context.Context) ([]form.Option, error) {
	all, st, err := s.allPlaces(ctx)
	if err != nil {
		return nil, err
	}
	var options []form.Option
	for _, d := range st.Destinations {
		if d.Kind != control.DestinationVault {
			options = append(options, diskOption(d))
		}
		if d.Kind == control.DestinationPool {
			options = append(options, form.Option{Value: st.Node.Appliance + ":" + d.Pool, Label: "Readable copies in the pool " + d.Pool})
		}
	}
	for _, p := range all {
		if p.IsUnused && p.IsVault() {
			options = append(options, form.Option{Value: p.Address(), Label: p.Name})
		}
		for _, pool := range p.Pools {
			if p.IsUnused && p.IsAppliance() && grantOf(pool, st.Node.Appliance) != nil {
				options = append(options, form.Option{Value: p.Name + ":" + pool.Name, Label: p.Name + ", " + pool.Name})
			}
		}
	}
	if len(options) == 1 {
		return options, nil
	}
	return append([]form.Option{{Label: "Choose…"}}, options...), nil
}

// unmovedFacts names the tasks that no policy names the place for.
func unmovedFacts(added control.Protected) []control.Fact {
	if len(added.OtherTasks) == 0 {
		return nil
	}
	return []control.Fact{
		{Name: "not included", Text: phrase.Sprintf("%s; add such tasks to the new place yourself", someNames(added.OtherTasks))},
	}
}
