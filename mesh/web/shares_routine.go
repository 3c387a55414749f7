package web

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// routineLimit returns the largest loss that raises no alarm because the owner has called it normal, or zero.
func (of subject) routineLimit() (limit int64) {
	if of.Replica != nil {
		return of.Replica.RoutineFiles
	}
	for _, t := range of.currentTasks() {
		limit = max(limit, t.RoutineFiles)
	}
	return limit
}

func (s *Server) declareRoutine(r *http.Request) (*form.Form, error) {
	req := acknowledgementOf(r)
	req.Routine = true
	if len(req.Shares) == 0 {
		return nil, problem.Usage("this link names no share.")
	}
	which := strings.Join(req.Shares, ", ")
	return &form.Form{
		Title: "Are such changes normal for " + which + "?", Button: "Treat them as normal",
		Intro: []phrase.Text{"Do this if you often empty or rewrite much of the share, as with a folder for scans or a database."},
		Explain: func(ctx context.Context) (*form.Consequences, error) {
			trial := req
			trial.Dry = dryRun
			would, err := s.API.Acknowledge(ctx, trial)
			if err != nil {
				return nil, err
			}
			return s.routinePlan(would), nil
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.Acknowledge(ctx, req)
			if err != nil {
				return form.Outcome{}, err
			}
			result := form.Done("%s now treats such changes in %s as normal.", s.API.Name(), which)
			for _, routine := range made.Routines {
				result.Files = append(result.Files, say.Routine(routine))
				for _, fix := range routine.Next {
					result.Hints = append(result.Hints, fix.Intro("each target decides for itself,"))
				}
			}
			return withOthers(ctx, result, made.Others), nil
		},
	}, nil
}

func (s *Server) routinePlan(would control.Acknowledged) *form.Consequences {
	plan := &form.Consequences{Undo: "Choose Warn again on the page of the share."}
	if len(would.Shares) > 0 {
		plan.Changes = []string{s.endedWarnings(would)}
		plan.Kept = []string{keptAfterAcknowledgement}
	}
	plan.Kept = append(plan.Kept, "From now on, the restore point from before the latest such change is pinned for a week.")
	for _, routine := range would.Routines {
		plan.Changes = append(plan.Changes, say.Routine(routine))
	}
	if slices.ContainsFunc(would.Routines, func(r control.Routine) bool { return len(r.Next) > 0 }) {
		plan.Kept = append(plan.Kept, "Each target keeps warning until you give it the same answer. The next page leads there.")
	}
	plan.Identity = slices.Concat(plan.Changes, endedElsewhere(would))
	elsewhere, _ := plannedOnOthers(s, would.Others, planOfAcknowledgement)
	plan.Changes = append(plan.Changes, elsewhere...)
	return plan
}

func (s *Server) endRoutine(r *http.Request) (*form.Form, error) {
	of, err := s.routineOwner(r.Context(), param(r, "replica"))
	if err != nil {
		return nil, err
	}
	req := control.SetGuard{Replica: of.Address, Guard: control.GuardDefault}
	return &form.Form{
		Title: "Warn again about mass changes in " + of.Share + "?", Button: "Warn again",
		Explain: func(ctx context.Context) (*form.Consequences, error) {
			would, err := s.API.SetGuard(ctx, control.SetGuard{Replica: req.Replica, Guard: req.Guard, Dry: dryRun})
			if err != nil {
				return nil, err
			}
			if !would.EndedRoutine {
				return nil, problem.Usage("%s treats no mass change in %s as normal.", s.API.Name(), of.Share)
			}
			changes := []string{s.API.Name() + " warns about every mass change in " + of.Share + " again."}
			if setting := of.guardSetting(); setting != "" {
				changes = append(changes, "Its mass-change guard, which is now set to "+setting+", returns to the default.")
			}
			return &form.Consequences{
				Changes: changes, Kept: []string{"All restore points and pins.", "The answers that you gave on other appliances."},
				Undo: "At the next warning, choose “This is normal for this share”.", Identity: changes,
			}, nil
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.SetGuard(ctx, req)
			return form.Done("%s warns about every mass change in %s again.", s.API.Name(), of.Share), err
		},
	}, nil
}

// routineOwner returns the outermost share with a routine around the named one, or else that one. Its answer covers its parts.
func (s *Server) routineOwner(ctx context.Context, name string) (subject, error) {
	all, err := s.subjects(ctx)
	if err != nil {
		return subject{}, err
	}
	owner, err := s.chooseSubject(all, name)
	if err != nil {
		return subject{}, err
	}
	for {
		i := slices.IndexFunc(all, func(other subject) bool { return other.Address == owner.Outer })
		if i < 0 || all[i].routineLimit() == 0 {
			return owner, nil
		}
		owner = all[i]
	}
}

// guardSetting returns the subject's own setting of the mass-change guard, or "".
func (of subject) guardSetting() string {
	if of.Replica != nil {
		return of.Replica.Guard
	}
	for _, t := range of.Tasks {
		if t.Guard != "" {
			return t.Guard
		}
	}
	return ""
}
