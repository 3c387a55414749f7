package web

import (
	"context"
	"net/http"

	"btrmesh/mesh/control"
)

// shareWork is an API method that changes shares, with its request apart from the dry run.
type shareWork func(ctx context.Context, dry control.Dry, send func(control.ShareOperation) error) error

// result does the work and returns its last item. watch sees every item.
func (work shareWork) result(ctx context.Context, dry control.Dry, watch func(control.Operation) error) (control.ShareOperation, error) {
	var last control.ShareOperation
	err := work(ctx, dry, func(o control.ShareOperation) error {
		last = o
		return watch(o.Operation)
	})
	return last, err
}

// shareForm completes a form that shows the plan of work for confirmation, and then does it as a job.
func (s *Server) shareForm(f *form, title string, work shareWork) *form {
	f.Danger = true
	f.warn = func(ctx context.Context) ([]string, error) {
		plan, err := work.result(ctx, dryRun, func(control.Operation) error { return nil })
		if err == nil && plan.Error != nil && len(plan.Shares) <= 1 {
			err = plan.Error
		}
		return s.style().ShareOperation(plan, true), err
	}
	f.submit = func(ctx context.Context) (outcome, error) {
		return s.jobs.runAs(ctx, &job{Title: title}, func(ctx context.Context, j *job) (outcome, error) {
			last, err := work.result(ctx, control.Dry{}, j.follow)
			return outcome{Notice: "The " + last.Kind + " is complete.", Details: s.style().ShareOperation(last, false)}, err
		})
	}
	return f
}

func sharesField(to *[]string, help string) *field {
	return &field{Name: "shares", Label: "Shares", Kind: linesField, Help: "One per line. " + help, read: into(to, lines)}
}

// The states that the rollback form offers.
const (
	stateAtTime      = "time"
	stateBeforeAlarm = "alarm"
	stateUndo        = "undo"
	stateResume      = "resume"
)

func (s *Server) rollBack(*http.Request) (*form, error) {
	var req control.Rollback
	var state, when string
	f := &form{
		Title: "Roll back shares", Button: "Roll back",
		Intro: []string{"The shares return to an earlier state in place. Their present state is pinned first, so this can be undone."},
		Fields: []*field{
			sharesField(&req.Shares, "Before a mass change, none means all that have an alarm."),
			{Name: "state", Label: "Return to", Kind: selectField, read: into(&state, verbatim), Options: []option{
				{stateAtTime, "The time below"},
				{stateBeforeAlarm, "Before the last mass change"},
				{stateUndo, "Before the last rollback"},
				{stateResume, "Finish an interrupted rollback"},
			}},
			{Name: "to", Label: "Time", Help: "Such as yesterday, 2026-12-22 14:00 or the name of a snapshot.", read: into(&when, trimmed)},
			checkbox("allow_missing", "Leave a nested subvolume as it is if no copy of it is found", &req.AllowMissing),
		},
	}
	return s.shareForm(f, "Rolling back", func(ctx context.Context, dry control.Dry, send func(control.ShareOperation) error) error {
		asked := req
		asked.Dry = dry
		asked.BeforeAlarm = state == stateBeforeAlarm
		asked.Undo = state == stateUndo
		asked.Resume = state == stateResume
		if state == stateAtTime {
			asked.To = when
		}
		if state == stateAtTime && when == "" {
			return control.Usage("give the time to return to.")
		}
		return s.API.Rollback(ctx, asked, send)
	}), nil
}

// applianceField selects another member by its ID.
func (s *Server) applianceField(ctx context.Context, name, label string, to *string) (*field, error) {
	options, _, err := s.replacementOptions(ctx) // the sources of replicas, which may have left the mesh
	if err != nil {
		return nil, err
	}
	others, err := s.otherAppliances(ctx)
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, o := range options {
		listed[o.Value] = true
	}
	for _, a := range others {
		if !listed[a.ID] {
			options = append(options, option{a.ID, a.Name})
		}
	}
	return &field{Name: name, Label: label, Kind: selectField, Options: options, read: into(to, required)}, nil
}

type takeOverMethod func(context.Context, control.TakeOver, func(control.ShareOperation) error) error

func (s *Server) takeOverForm(ctx context.Context, f *form, title string, call takeOverMethod) (*form, error) {
	var req control.TakeOver
	from, err := s.applianceField(ctx, "from", "From", &req.From)
	if err != nil {
		return nil, err
	}
	f.Fields = withTolerance(&req.AllowMissing, &req.SkipDamaged, from, sharesField(&req.Shares, "None means all."))
	return s.shareForm(f, title, func(ctx context.Context, dry control.Dry, send func(control.ShareOperation) error) error {
		asked := req
		asked.All = len(req.Shares) == 0
		asked.Dry = dry
		return call(ctx, asked, send)
	}), nil
}

func (s *Server) failOver(r *http.Request) (*form, error) {
	return s.takeOverForm(r.Context(), &form{
		Title: "Fail over to " + s.API.Name(), Button: "Fail over",
		Intro: []string{"The copies of another appliance's shares become live shares here. If that appliance still works, hand them over there first."},
	}, "Failing over", s.API.Failover)
}

func (s *Server) failBack(r *http.Request) (*form, error) {
	return s.takeOverForm(r.Context(), &form{
		Title: "Fail back to " + s.API.Name(), Button: "Fail back",
		Intro: []string{"This takes shares back from the appliance that has stood in. Hand them over there first."},
	}, "Failing back", s.API.Failback)
}

func (s *Server) handOverShares(r *http.Request) (*form, error) {
	var req control.HandOverShares
	to, err := s.applianceField(r.Context(), "to", "To", &req.To)
	if err != nil {
		return nil, err
	}
	f := &form{
		Title: "Hand over shares", Button: "Hand over",
		Intro:  []string{"The shares become read-only here, and their last changes are sent. Then fail over or back on the other appliance."},
		Fields: []*field{to, sharesField(&req.Shares, "None means those that came from there in a failover, or else all.")},
	}
	return s.shareForm(f, "Handing over", func(ctx context.Context, dry control.Dry, send func(control.ShareOperation) error) error {
		asked := req
		asked.All = len(req.Shares) == 0
		asked.Dry = dry
		return s.API.HandOverShares(ctx, asked, send)
	}), nil
}
