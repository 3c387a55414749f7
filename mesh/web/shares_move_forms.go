package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/api"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// shareWork is an API method that changes shares. No shares select its default.
type shareWork func(ctx context.Context, shares []string, dry control.Dry, send func(control.ShareOperation) error) error

// result does the work and returns its last item. watch sees every item.
func (work shareWork) result(
	ctx context.Context, shares []string, dry control.Dry, watch func(control.Operation) error,
) (control.ShareOperation, error) {
	var last control.ShareOperation
	err := work(ctx, shares, dry, func(o control.ShareOperation) error {
		last = o
		return watch(o.Operation)
	})
	return last, err
}

// move describes the job of a form that changes shares.
type move struct {
	title, notice string // while it runs, and when it has ended
	isRollback    bool
	isUndo        bool
	canRename     bool
	undo          shareWork // stops and reverses the work; nil unless the job can be cancelled
}

// shareForm completes a form that shows the consequences of work, and then does it as a job.
func (s *Server) shareForm(f *form.Form, m move, selection form.ShareSelection, work shareWork) *form.Form {
	describe := func(o control.ShareOperation) movePlan { return movePlan{s.locale(), o, s.API.Name(), m.isUndo} }
	f.Explain = func(ctx context.Context) (*form.Consequences, error) {
		if selection.IsEmpty() {
			return &form.Consequences{Shares: selection.Choices(nil)}, problem.Usage("choose at least one share.")
		}
		plan, err := work.result(api.WithQuickPreview(ctx), selection.Chosen, dryRun, func(control.Operation) error { return nil })
		if err == nil && plan.Error != nil && len(plan.Shares) <= 1 {
			err = plan.Error
		}
		return describe(plan).consequences(selection), err
	}
	f.Submit = func(ctx context.Context) (form.Outcome, error) {
		running := &job{Title: m.title, Resumes: m.isRollback, Cancellable: m.undo != nil}
		return s.jobs.runAs(ctx, running, func(ctx context.Context, j *job) (form.Outcome, error) {
			last, err := work.result(ctx, selection.Chosen, control.Dry{}, j.follow)
			if err != nil && cancelledByUser(ctx) {
				return m.cancel(context.WithoutCancel(ctx), selection.Chosen), err
			}
			if err != nil && len(last.Shares) > 1 { // the others may have succeeded
				failure := problem.AsError(err)
				for _, line := range describe(last).outcome().Details {
					failure = failure.Fact("%s", line)
				}
				return form.Outcome{}, failure
			}
			result := describe(last).outcome()
			result.Notice = phrase.Of(m.notice)
			if err != nil {
				return form.Outcome{}, err
			}
			return result, nil
		})
	}
	return f
}

// cancel undoes the work on some shares. The outcome says so if that fails.
func (m move) cancel(ctx context.Context, shares []string) form.Outcome {
	last, err := m.undo.result(ctx, shares, control.Dry{}, func(control.Operation) error { return nil })
	if err == nil && last.Error != nil {
		err = last.Error
	}
	if err != nil {
		return form.Outcome{Details: []phrase.Text{phrase.Sprintf("It could not be undone: %v", err)}}
	}
	return form.Outcome{}
}

// The states that the rollback form offers.
const (
	stateAtTime      = "time"
	stateBeforeAlarm = "alarm"
	stateUndo        = "undo"
	stateResume      = "resume"
)

// rollbackTexts has the texts of the rollback form for each state.
var rollbackTexts = map[string]struct{ title, intro, button, job, notice string }{
	stateAtTime: {
		title: "Roll back to an earlier time?", intro: "The shares or folders return to that state in place. You can undo this.",
		button: "Roll back", job: "Rolling back", notice: "The rollback is complete.",
	},
	stateBeforeAlarm: {
		title:  "Roll back to before the mass change?",
		intro:  "If you did not make the change, first disconnect the computer that did. You can undo the rollback.",
		button: "Roll back", job: "Rolling back", notice: "The rollback is complete.",
	},
	stateUndo: {
		title: "Undo the rollback?", intro: "The shares or folders return to their state before the last rollback.",
		button: "Undo rollback", job: "Undoing the rollback", notice: "The rollback was undone.",
	},
	stateResume: {
		title: "Finish the rollback?", intro: "This completes a rollback or failback that stopped half-way.",
		button: "Finish", job: "Finishing the rollback", notice: "The rollback is complete.",
	},
}

func (s *Server) rollBack(r *http.Request) (*form.Form, error) {
	state := cmp.Or(r.FormValue("state"), stateAtTime)
	texts, isKnown := rollbackTexts[state]
	if !isKnown {
		return nil, problem.Usage("unknown state %q.", shell.Plain(state))
	}
	req := control.Rollback{BeforeAlarm: state == stateBeforeAlarm, Undo: state == stateUndo, Resume: state == stateResume}
	f := &form.Form{Title: texts.title, Intro: []phrase.Text{phrase.Of(texts.intro)}, Button: texts.button}
	if state == stateAtTime {
		given := r.URL.Query().Get("to") // a link has chosen it
		f.Fields = append(f.Fields, &form.Field{
			Name: "to", Label: "Time", Value: given, Advanced: given != "", Read: form.Into(&req.To, form.Required),
			Help: "Such as yesterday or 2026-12-22 14:00.",
		})
		exact := form.Checkbox("exact", "Do not bring back a deleted nested subvolume that the latest restore point lacks", &req.Exact)
		exact.Advanced = true
		f.Fields = append(f.Fields, exact)
	}
	missing := form.Checkbox("allow_missing", "Leave a nested subvolume as it is if no copy of it is found", &req.AllowMissing)
	if req.BeforeAlarm {
		missing.Help = "This also accepts an older restore point if a place that has pinned a newer one cannot be reached."
	}
	missing.Advanced = true
	f.Fields = append(f.Fields, missing, noLimitField(&req.NoLimit))
	selection := form.SelectionOf(r.Form)
	if len(selection.Chosen) == 0 && len(selection.Offered) == 0 {
		var err error
		if req.BeforeAlarm {
			selection.Chosen, err = s.sharesOfLatestIncident(r.Context())
		} else {
			selection.Offered, err = s.replicatedShares(r.Context())
		}
		if err != nil {
			return nil, err
		}
	}
	work := func(ctx context.Context, shares []string, dry control.Dry, send func(control.ShareOperation) error) error {
		asked := req
		asked.Shares = shares
		asked.Dry = dry
		return s.API.Rollback(ctx, asked, send)
	}
	return s.shareForm(f, move{title: texts.job, notice: texts.notice, isRollback: true, isUndo: req.Undo}, selection, work), nil
}

// sharesOfLatestIncident returns the local shares that the latest incident has hit, as POOL:SHARE. A rollback without names would
// also take those with an older alarm.
func (s *Server) sharesOfLatestIncident(ctx context.Context) ([]string, error) {
	st, err := s.API.Status(ctx, control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	var shares []string
	for _, c := range st.Causes {
		for _, a := range c.Alarms {
			if a.Source == st.Node.Appliance && a.Pool != "" && !a.Earlier {
				shares = append(shares, a.Pool+":"+a.Share)
			}
		}
	}
	slices.Sort(shares)
	return slices.Compact(shares), nil
}

// replicatedShares returns the local shares that have an enabled task, as POOL:SHARE.
func (s *Server) replicatedShares(ctx context.Context) ([]string, error) {
	tasks, err := s.API.Tasks(ctx, control.TasksRequest{Enabled: true})
	if err != nil {
		return nil, err
	}
	var shares []string
	for _, t := range tasks {
		shares = append(shares, t.Pool+":"+t.Share)
	}
	slices.Sort(shares)
	return slices.Compact(shares), nil
}

// otherEnds lists the appliances that shares can move from or to. The values are IDs.
func (s *Server) otherEnds(ctx context.Context) ([]form.Option, error) {
	sources, _, err := s.replacementOptions(ctx) // they may have left the mesh
	if err != nil {
		return nil, err
	}
	others, err := s.otherAppliances(ctx)
	if err != nil {
		return nil, err
	}
	var options []form.Option
	for _, a := range others {
		options = append(options, form.Option{Value: a.ID, Label: a.Name})
	}
	for _, source := range sources {
		if source.Value != "" && !slices.ContainsFunc(options, func(o form.Option) bool { return o.Value == source.Value }) {
			options = append(options, source)
		}
	}
	return options, nil
}

// otherEndField selects the other appliance of a move. It is collapsed if there is no choice, or a link has
// made it.
func (s *Server) otherEndField(r *http.Request, name, label string, to *string) (*form.Field, error) {
	options, err := s.otherEnds(r.Context())
	if err != nil {
		return nil, err
	}
	f := &form.Field{Name: name, Label: label, Kind: form.SelectField, Options: options, Read: form.Into(to, form.Required)}
	given := r.URL.Query().Get(name)
	switch i := slices.IndexFunc(options, func(o form.Option) bool { return o.Value == given || strings.EqualFold(o.Label, given) }); {
	case i >= 0:
		f.Options[i].Value = given
		f.Value = given
		f.Advanced = true
	case len(options) != 1:
		f.Options = append([]form.Option{{Value: "", Label: "Choose…"}}, options...)
	}
	return f, nil
}

type takeOverMethod func(context.Context, control.TakeOver, func(control.ShareOperation) error) error

func (s *Server) takeOverForm(r *http.Request, f *form.Form, m move, call takeOverMethod) (*form.Form, error) {
	var req control.TakeOver
	from, err := s.otherEndField(r, "from", "From", &req.From)
	if err != nil {
		return nil, err
	}
	if shares := form.SelectionOf(r.Form); r.FormValue("from") == "" && len(shares.Chosen)+len(shares.Offered) > 0 { // their replicas tell
		from.Options = slices.DeleteFunc(from.Options, func(o form.Option) bool { return o.Value == "" })
		from.Options = slices.Insert(from.Options, 0, form.Option{Value: "", Label: "The appliance that has the shares"})
		from.Read = form.Into(&req.From, form.Verbatim)
		from.Advanced = true
	}
	f.Fields = withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit, from)
	for _, tolerance := range f.Fields[1:] {
		tolerance.Advanced = true
	}
	if m.canRename {
		f.Fields = append(f.Fields, &form.Field{
			Name: "as", Label: "New name", Advanced: true, Read: form.Into(&req.As, form.Trimmed),
			Help: "For a single share, if its own name is taken here.", Codes: []string{problem.CodeShareExists, problem.CodeBadName},
		})
	}
	if m.isUndo { // it restores nothing
		f.Fields = f.Fields[:1]
	}
	work := func(ctx context.Context, shares []string, dry control.Dry, send func(control.ShareOperation) error) error {
		asked := req
		asked.Shares = shares
		asked.All = len(shares) == 0
		asked.Dry = dry
		return call(ctx, asked, send)
	}
	return s.shareForm(f, m, form.SelectionOf(r.Form), work), nil
}

func (s *Server) failOver(r *http.Request) (*form.Form, error) {
	return s.takeOverForm(r, &form.Form{
		Title: "Fail over to " + s.API.Name() + "?", Button: "Fail over",
		Intro: []phrase.Text{"The copies of another appliance's shares become live shares here."},
	}, move{title: "Failing over", notice: "The failover is complete.", canRename: true}, s.API.Failover)
}

func (s *Server) undoFailover(r *http.Request) (*form.Form, error) {
	return s.takeOverForm(r, &form.Form{
		Title: "Undo the failover?", Button: "Undo failover",
		Intro: []phrase.Text{"The shares on the other appliance stay in use. To keep the work that was done here, hand over instead."},
	}, move{title: "Undoing the failover", notice: "The failover was undone.", isUndo: true}, s.API.UndoFailover)
}

func (s *Server) failBack(r *http.Request) (*form.Form, error) {
	return s.takeOverForm(r, &form.Form{
		Title: "Fail back to " + s.API.Name() + "?", Button: "Fail back",
		Intro: []phrase.Text{"This takes shares back from the appliance that has stood in."},
	}, move{title: "Failing back", notice: "The failback is complete."}, s.API.Failback)
}

func (s *Server) handOverShares(r *http.Request) (*form.Form, error) {
	return s.handoverForm(r, &form.Form{
		Title: "Hand shares over?", Button: "Hand over",
		Intro: []phrase.Text{"This is the first step of a planned failover or a failback. It makes sure that no change is lost."},
	}, move{title: "Handing over", notice: "The handover is complete."}, control.HandOverShares{})
}

func (s *Server) undoHandover(r *http.Request) (*form.Form, error) {
	work := func(ctx context.Context, shares []string, dry control.Dry, send func(control.ShareOperation) error) error {
		return s.API.HandOverShares(ctx, control.HandOverShares{Shares: shares, Undo: true, Dry: dry}, send)
	}
	return s.shareForm(&form.Form{
		Title: "Undo the handover?", Button: "Undo handover",
		Intro: []phrase.Text{"This works until the other appliance has taken the shares over."},
	}, move{title: "Undoing the handover", notice: "The handover was undone."}, form.SelectionOf(r.Form), work), nil
}

func (s *Server) leaveShares(r *http.Request) (*form.Form, error) {
	return s.handoverForm(r, &form.Form{
		Title: "Leave the shares there for good?", Button: "Leave for good",
		Intro: []phrase.Text{"This ends a failover without a failback. The shares on the other appliance stay in use."},
	}, move{title: "Ending the failover", notice: "The failover has ended."}, control.HandOverShares{ForGood: true})
}

func (s *Server) handoverForm(r *http.Request, f *form.Form, m move, req control.HandOverShares) (*form.Form, error) {
	to, err := s.otherEndField(r, "to", "To", &req.To)
	if err != nil {
		return nil, err
	}
	f.Fields = []*form.Field{to}
	if !req.ForGood {
		m.undo = func(ctx context.Context, shares []string, _ control.Dry, send func(control.ShareOperation) error) error {
			return s.API.HandOverShares(ctx, control.HandOverShares{Shares: shares, To: req.To, Undo: true}, send)
		}
	}
	work := func(ctx context.Context, shares []string, dry control.Dry, send func(control.ShareOperation) error) error {
		asked := req
		asked.Shares = shares
		asked.All = len(shares) == 0
		asked.Dry = dry
		return s.API.HandOverShares(ctx, asked, send)
	}
	return s.shareForm(f, m, form.SelectionOf(r.Form), work), nil
}
