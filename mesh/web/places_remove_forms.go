package web

import (
	"context"
	"net/http"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// placeRemoval is the result of removing a place of any kind, or of the dry run.
type placeRemoval struct {
	givenUp *control.GivenUp // may be nil
	history *control.HistoryChange
	notes   []string // sentences that apply only to its kind
}

// removalForm shows what the removal of a place loses and ends, and asks for its name. fields precede that.
func (s *Server) removalForm(
	r *http.Request, name string, remove func(context.Context, control.Dry) (placeRemoval, error), fields ...*form.Field,
) (*form.Form, error) {
	would, err := remove(r.Context(), dryRun)
	if err != nil {
		return nil, err
	}
	l := s.locale()
	return &form.Form{
		Title: "Remove " + name + "?", Button: "Remove " + name, Danger: true, Fields: append(fields, form.Confirmation(name)),
		Intro: phrase.Each(slices.Concat(s.removalLosses(would), l.removalEffects(would.givenUp), would.notes)),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			done, err := remove(ctx, control.Dry{})
			return form.Outcome{Notice: phrase.Sprintf("Removed %s", name), Details: phrase.Each(l.removalEffects(done.givenUp)), Next: "/places"}, err
		},
	}, nil
}

// removalLosses names the restore points that only the place has.
func (s *Server) removalLosses(r placeRemoval) (sentences []string) {
	l := s.locale()
	for _, fact := range l.historyFacts(l.PlaceHistory(r.history)) {
		sentences = append(sentences, s.plain(fact.Text))
	}
	if len(sentences) == 0 {
		return []string{"It has no restore point that exists only there."}
	}
	return sentences
}

// removalEffects says what ends with a place. g may be nil.
func (l locale) removalEffects(g *control.GivenUp) (sentences []string) {
	if g == nil {
		return nil
	}
	add := func(before string, names []string, after string) {
		if len(names) > 0 {
			sentences = append(sentences, before+someNames(names)+after)
		}
	}
	var instead []string
	for _, p := range g.Placed {
		instead = append(instead, p.Share+" to "+l.Target(p.Target))
	}
	add("No other place gets copies of ", g.Uncopied, ".")
	add("New copies take its place: ", instead, ".")
	add("Policies that continue with their other places: ", g.EditedPolicies, ".")
	add("Policies that end, because they have no other place: ", g.RemovedPolicies, ".")
	add("Access ends for ", g.Denied, ".")
	add("Remove it on ", g.OtherSources, " too, whose copies also go there.")
	return sentences
}

func (s *Server) removeAppliance(r *http.Request) (*form.Form, error) {
	req := control.RemoveAppliance{Appliance: param(r, "appliance")}
	return s.removalForm(r, req.Appliance, s.applianceRemover(&req), form.Checkbox("lost", "It is lost or stolen", &req.Lost))
}

// forgetAppliance also gives up the shares of the appliance.
func (s *Server) forgetAppliance(r *http.Request) (*form.Form, error) {
	req := control.RemoveAppliance{Appliance: param(r, "appliance"), Lost: true, Forget: true}
	return s.removalForm(r, req.Appliance, s.applianceRemover(&req))
}

func (s *Server) applianceRemover(req *control.RemoveAppliance) func(context.Context, control.Dry) (placeRemoval, error) {
	return func(ctx context.Context, dry control.Dry) (placeRemoval, error) {
		req.Dry = dry
		change, err := s.API.RemoveAppliance(ctx, *req)
		notes := []string{
			"All appliances disconnect from it within seconds. Its copies stay on its disks, but you can no longer restore from them here.",
			"To rejoin the mesh, it needs a new identity and a new invitation.",
		}
		if req.Forget {
			notes = append(notes, "The copies of its own shares stay here, and are no longer reported as lost.")
		}
		return placeRemoval{change.GivenUp, change.History, notes}, err
	}
}

func (s *Server) forgetPool(r *http.Request) (*form.Form, error) {
	pool := param(r, "pool")
	tasks, err := s.API.Tasks(r.Context(), control.TasksRequest{})
	if err != nil {
		return nil, err
	}
	return s.removalForm(r, pool, func(ctx context.Context, dry control.Dry) (placeRemoval, error) {
		done, err := s.API.ForgetPool(ctx, control.ForgetPool{Pool: pool, Dry: dry})
		notes := []string{"No copy is deleted. If you add the disk again, its history continues."}
		if slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Pool == pool && slices.Contains(done.Archived, t.Name) }) {
			notes = []string{"Nothing waits for " + someNames(done.Shares) + " any more, and no copy is deleted. " +
				"If the disk had your own shares and has died, choose Recover instead."}
		}
		if done.Warning != "" {
			notes = append(notes, sentence(done.Warning))
		}
		return placeRemoval{done.GivenUp, done.History, notes}, err
	})
}

func (s *Server) removeVault(r *http.Request) (*form.Form, error) {
	name := param(r, "vault")
	return s.removalForm(r, name, func(ctx context.Context, dry control.Dry) (placeRemoval, error) {
		change, err := s.API.RemoveVault(ctx, control.RemoveVault{Vault: name, Dry: dry})
		notes := []string{"Its files stay, and this appliance forgets its key. If you add it again, its history continues."}
		for _, warning := range change.Warnings {
			notes = append(notes, "Warning: "+s.plain(warning)+".")
		}
		return placeRemoval{change.GivenUp, change.History, notes}, err
	})
}

// useVaultAgain adds a vault that this appliance has removed, under its former name.
func (s *Server) useVaultAgain(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{Location: param(r, locationInput), MustExist: true}
	return &form.Form{
		Title: "Use the vault again", Button: "Open the vault", Fields: []*form.Field{keyField("", form.Into(&a.Key, form.Required))},
		Intro: []phrase.Text{phrase.Sprintf("Enter the key from the recovery sheet of %s. Its history continues.", a.Location)},
		Submit: s.submitVault(a, func(ctx context.Context) (form.Outcome, error) {
			change, err := s.sendVaultAccess(ctx, a)
			if err != nil {
				return form.Outcome{}, err
			}
			result := vaultAdded(change)
			result.Next, err = s.afterConfirmation(ctx, change.Vault)
			return result, err
		}),
	}, nil
}
