package web

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state"
)

const setupPath = "/setup"

// setupProgress is the state of the guided set-up.
type setupProgress struct {
	Steps   []setupStep
	HasCopy bool // without one, the set-up is not complete even if no step remains
}

// Open counts the steps that remain.
func (p setupProgress) Open() int {
	return len(seq.Filter(p.Steps, func(s setupStep) bool { return s.State.IsOpen() }))
}

// Closed counts the other steps.
func (p setupProgress) Closed() int { return len(p.Steps) - p.Open() }

// Skipped counts the steps that were skipped.
func (p setupProgress) Skipped() int {
	return len(seq.Filter(p.Steps, func(s setupStep) bool { return s.State == stepSkipped }))
}

// Current returns the next open step, or nil.
func (p setupProgress) Current() *setupStep {
	if i := slices.IndexFunc(p.Steps, func(s setupStep) bool { return s.IsCurrent }); i >= 0 {
		return &p.Steps[i]
	}
	return nil
}

// setupProgress derives the steps from the status and the other state of the daemon.
func (s *Server) setupProgress(ctx context.Context, st control.Status) (setupProgress, error) {
	alerts, err := s.API.Alerts(ctx, control.None{})
	if err != nil {
		return setupProgress{}, err
	}
	restored, err := s.API.LastRestoreTest()
	if err != nil {
		return setupProgress{}, err
	}
	stored, err := s.stored()
	if err != nil {
		return setupProgress{}, err
	}
	vaults, err := s.API.Vaults(ctx, control.None{})
	if err != nil {
		return setupProgress{}, err
	}
	st.Appliances = s.withOwnedRoots(st.Appliances)
	facts := setupFacts{
		locale: s.locale(), status: st, vaults: vaults,
		channels: alerts.Channels, restored: restored, skipped: stored.SetupSkipped,
	}
	return setupProgress{Steps: facts.steps(), HasCopy: facts.hasCopy()}, nil
}

// unfinishedSetup returns the set-up if the owner has started and not finished it, and otherwise nil. It logs errors,
// which must not hide the status.
func (s *Server) unfinishedSetup(ctx context.Context, st control.Status) *setupProgress {
	stored, err := s.stored()
	if err != nil {
		s.Log.Warn("set-up not read", "err", err)
	}
	if !stored.SetupStarted {
		return nil
	}
	progress, err := s.setupProgress(ctx, st)
	if err != nil {
		s.Log.Warn("set-up not read", "err", err)
		return nil
	}
	if progress.Open() == 0 {
		return nil
	}
	return &progress
}

// recordEndOfSetup follows each action. Once the set-up is finished, a later fault, such as a channel that fails, is a
// problem and no unfinished set-up.
func (s *Server) recordEndOfSetup(ctx context.Context) error {
	stored, err := s.stored()
	if err != nil || !stored.SetupStarted {
		return err
	}
	st, err := s.API.Status(ctx, control.StatusRequest{})
	if err != nil {
		return err
	}
	progress, err := s.setupProgress(ctx, st)
	if err != nil || progress.Open() > 0 {
		return err
	}
	return s.change(func(p *state.Page) { p.SetupStarted = false })
}

type shownSetup struct {
	setupProgress
	Invite *control.Invite // created in this session and not used; may be nil
}

func (s *Server) setup(r *http.Request) (any, error) {
	st, err := s.API.Status(r.Context(), control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	progress, err := s.setupProgress(r.Context(), st)
	if err != nil {
		return nil, err
	}
	invite, err := s.sessionInvite(r)
	if err != nil {
		return nil, err
	}
	if invite != nil && invite.State == control.UsedInvite {
		invite = nil
	}
	return shownSetup{setupProgress: progress, Invite: invite}, nil
}

// inSetup makes a form return to the set-up, and records that the set-up is in use.
func (s *Server) inSetup(f *form.Form) {
	submit := f.Submit
	f.Submit = func(ctx context.Context) (form.Outcome, error) {
		if err := s.change(func(p *state.Page) { p.SetupStarted = true }); err != nil {
			return form.Outcome{}, err
		}
		result, err := submit(ctx)
		if !result.LeadsOn {
			_, section, _ := strings.Cut(result.Next, "#") // it shows the result, which may be below the screen
			result.Next = setupPath + say.Prefixed("#", section)
		}
		return result, err
	}
}

// skipStep skips one step of the set-up, or all that remain.
func (s *Server) skipStep(r *http.Request) (*form.Form, error) {
	names := stepNames
	if name := stepName(param(r, "step")); slices.Contains(stepNames, name) {
		names = []stepName{name}
	} else if name != "" {
		return nil, problem.Usage("unknown step %q.", shell.Plain(string(name)))
	}
	return &form.Form{Title: "Skip the set-up", Button: "Skip", Submit: func(context.Context) (form.Outcome, error) {
		return form.Outcome{}, s.change(func(p *state.Page) {
			for _, name := range names {
				if !slices.Contains(p.SetupSkipped, string(name)) {
					p.SetupSkipped = append(p.SetupSkipped, string(name))
				}
			}
		})
	}}, nil
}
