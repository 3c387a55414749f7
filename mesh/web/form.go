package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

// form describes an action. Its fields parse the input into a request that its functions share.
// A form lives for one HTTP request.
type form struct {
	Title  string
	Intro  []string        // paragraphs
	Fixed  *restorePreview // a plan that does not depend on the fields, or nil
	Fields []*field
	Button string
	Danger bool

	Branches []branch // take the place of Fields and Button

	// Previewed is a choice that preview has made. The browser posts it back as previewedParam.
	Previewed string

	// preview, if not nil, describes the effects without causing them.
	preview func(context.Context) ([]control.Fact, error)
	// restore, if not nil, takes the place of preview in a form that restores whole shares. Its result may accompany an error.
	restore func(context.Context) (*restorePreview, error)
	// warn, if not nil, returns effects that the user must confirm before submit runs.
	warn func(context.Context) ([]string, error)
	// explain, if not nil, takes the place of preview and warn in a form that changes live data.
	explain explainFunc
	submit  func(context.Context) (outcome, error)
}

const previewedParam = "previewed"

// outcome is the result of an action.
type outcome struct {
	Notice  string   // shown once; may be empty
	Files   []string // sentences that name files, shown as they are
	Details []string // may be sentences of the daemon
	Hints   []string // what may follow
	// IsWarning means that the work is done, but Hints has a warning.
	IsWarning bool
	// Invitation is a line for another appliance. It contains a secret, so a job must not return one.
	Invitation string
	next       string // page to show; empty for the one that offered the action
	leadsOn    bool   // next is a further step, which the set-up must not skip
}

// Tone returns the colour of the result.
func (o outcome) Tone() tone {
	if o.IsWarning {
		return warn
	}
	return good
}

func done(format string, args ...any) outcome { return outcome{Notice: fmt.Sprintf(format, args...)} }

func factLines(facts []control.Fact) (list []string) {
	for _, f := range facts {
		list = append(list, f.Name+": "+f.Text)
	}
	return list
}

// button returns a form without fields that calls one API method.
func button[Req, Resp any](label string, call func(context.Context, Req) (Resp, error), req Req) *form {
	return &form{Title: label, Button: label, submit: func(ctx context.Context) (outcome, error) {
		_, err := call(ctx, req)
		return outcome{}, err
	}}
}

var dryRun = control.Dry{DryRun: true}

// formState is a form with the result of processing a request.
type formState struct {
	*form
	Action   string // URL to post to
	Back     string
	Error    *problem.Error // belongs to no field
	Warnings []string       // await confirmation
	Preview  []control.Fact
	Restore  *restorePreview
	Refusal  *problem.Error // why there is no preview, or why the action would fail

	Question  *question // takes the place of an error
	WholeForm string    // URL of the form with all its fields, if it shows only some

	Consequences *consequences
	IsStale      bool // the user has confirmed other consequences, or none
}

// parse reads every field and returns the first error. Fields display their errors once the form is posted.
func (f *formState) parse(values url.Values, posted bool) (first error) {
	for _, one := range f.Fields {
		one.fill(values)
	}
	for _, one := range f.Fields {
		err := one.read("the value", one.text())
		if err != nil && posted {
			one.Error = problem.AsError(err)
		}
		if err != nil && first == nil {
			first = problem.Usage("%s: %v", one.Label, err)
		}
	}
	return first
}

// loadPreview runs the form's dry run, if it has one and parsing returned no error.
func (f *formState) loadPreview(ctx context.Context, err error) {
	if f.preview != nil && err == nil {
		f.Preview, err = f.preview(ctx)
	}
	if f.restore != nil && err == nil {
		f.Restore, err = f.restore(ctx)
	}
	if f.explain != nil && err == nil && f.Consequences == nil {
		f.Consequences, err = f.explain(ctx)
	}
	if err != nil {
		f.Refusal = problem.AsError(err)
	}
}

var errUnconfirmed = errors.New("confirmation required")

// run submits a parsed form. If there are warnings, confirmed must equal their Token. An error is
// also recorded in f for display.
func (f *formState) run(ctx context.Context, confirmed string) (outcome, error) {
	if err := f.checkConsequences(ctx, confirmed); err != nil {
		return outcome{}, err
	}
	warnings, err := f.warnings(ctx)
	if err != nil {
		return outcome{}, f.record(err)
	}
	f.Warnings = warnings
	if len(f.Warnings) > 0 && confirmed != f.Token() {
		return outcome{}, errUnconfirmed
	}
	result, err := f.submit(ctx)
	if err != nil {
		f.Consequences = nil // a part may have been done
		failure := *problem.AsError(err)
		failure.Facts = slices.Concat(failure.Facts, result.Files, result.Details)
		return outcome{}, f.record(&failure)
	}
	return result, nil
}

// checkConsequences returns an error unless the user has seen what the form would do now.
func (f *formState) checkConsequences(ctx context.Context, confirmed string) (err error) {
	if f.explain == nil {
		return nil
	}
	if f.Consequences, err = f.explain(ctx); err != nil {
		f.Refusal = problem.AsError(err)
		return err
	}
	if f.IsStale = confirmed != f.Token(); f.IsStale {
		return errUnconfirmed
	}
	return nil
}

func (f *formState) warnings(ctx context.Context) (list []string, err error) {
	if f.warn != nil {
		list, err = f.warn(ctx)
	}
	for _, one := range f.Fields {
		if doubt := input.Doubt(one.Name, one.Value); doubt != "" && one.edited {
			list = append(list, doubt)
		}
	}
	return list, err
}

// record attaches an API error to its field, or else to the form, and returns it.
func (f *formState) record(err error) error {
	e := problem.AsError(err)
	i := slices.IndexFunc(f.Fields, func(one *field) bool { return slices.Contains(one.codes, e.Code) })
	if i < 0 {
		f.Error = e
		return err
	}
	if ask := f.Fields[i].ask; ask != nil {
		f.Question = ask(e)
	}
	if f.Question == nil {
		f.Fields[i].Error = e
	}
	return err
}

// Token identifies the input and its warnings, so that a confirmation covers only what the user saw.
func (f *formState) Token() string {
	seen := slices.Clone(f.Warnings)
	if f.Consequences != nil {
		seen = append(seen, f.Consequences.identity...)
	}
	for _, one := range f.Fields {
		seen = append(seen, one.Value)
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", seen)))
}

// HasPreview reports whether the form has a dry run.
func (f *formState) HasPreview() bool { return f.preview != nil }

// Restores reports whether the form shows the plan of a restore.
func (f *formState) Restores() bool { return f.restore != nil }

// Explains reports whether the form shows consequences.
func (f *formState) Explains() bool { return f.explain != nil }

// Section returns the advanced fields or the others.
func (f *formState) Section(advanced bool) []*field {
	return seq.Filter(f.Fields, func(one *field) bool { return one.Advanced == advanced && one.isShown() })
}

// Expanded reports whether an advanced field has input or an error.
func (f *formState) Expanded() bool {
	return slices.ContainsFunc(f.Section(true), func(one *field) bool { return one.edited || one.Error != nil })
}
