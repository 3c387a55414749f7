// Package form parses, previews, confirms and submits the forms of the web UI. It knows no page and no action.
package form

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
)

// Form describes an action. Its fields parse the input into a request that its functions share.
// A form lives for one HTTP request.
type Form struct {
	Title  string
	Intro  []phrase.Text   // paragraphs
	Fixed  *RestorePreview // a plan that does not depend on the fields, or nil
	Fields []*Field
	Button string
	Danger bool
	// Edits means that the fields show stored values rather than proposals. See State.KeepUntouched.
	Edits bool

	// Carried names the parameters that select the subject but may be too long for a URL. The form posts them back.
	Carried []string

	Branches []Branch // take the place of Fields and Button

	// Previewed is a choice that preview has made. The browser posts it back as previewedParam.
	Previewed string

	// preview, if not nil, describes the effects without causing them.
	DryRun func(context.Context) ([]control.Fact, error)
	// restore, if not nil, takes the place of preview in a form that restores whole shares. Its result may accompany an error.
	PlanRestore func(context.Context) (*RestorePreview, error)
	// warn, if not nil, returns effects that the user must confirm before submit runs.
	Warn func(context.Context) ([]phrase.Text, error)
	// explain, if not nil, takes the place of preview and warn in a form that changes live data.
	Explain explainFunc
	Submit  func(context.Context) (Outcome, error)
}

const PreviewedParam = "previewed"

// PageParam identifies the loaded page that a request was posted from.
const PageParam = "loaded-page"

// TokenParam proves which appliance's page a request was posted from, in a session that can open several.
const TokenParam = "page-token"

// WithoutBookkeeping returns a copy of values without the parameters that belong to one showing of a form.
func WithoutBookkeeping(values url.Values) url.Values {
	values = maps.Clone(values)
	for _, name := range []string{"preview", "confirmed", PreviewedParam, ShownParam, PageParam, TokenParam} {
		values.Del(name)
	}
	return values
}

// Outcome is the result of an action.
type Outcome struct {
	Notice  phrase.Text   // shown once; may be empty
	Files   []string      // sentences that name files, shown as they are
	Details []phrase.Text // may be sentences of the daemon
	Hints   hint.List     // what may follow
	// IsWarning means that the work is done, but Hints has a warning.
	IsWarning bool
	// Invitation is a line for another appliance. It contains a secret, so a job must not return one.
	Invitation string
	Passphrase string // a generated one; a secret like Invitation
	Next       string // page to show; empty for the one that offered the action
	LeadsOn    bool   // next is a further step, which the set-up must not skip
}

func Done(format string, args ...any) Outcome {
	return Outcome{Notice: phrase.Sprintf(format, args...)}
}

// OneButton returns a form without fields that calls one API method.
func OneButton[Req, Resp any](label string, call func(context.Context, Req) (Resp, error), req Req) *Form {
	return &Form{Title: label, Button: label, Submit: func(ctx context.Context) (Outcome, error) {
		_, err := call(ctx, req)
		return Outcome{}, err
	}}
}

// State is a form with the result of processing a request.
type State struct {
	*Form
	Action   string // URL to post to
	Back     string
	Hidden   url.Values     // the values of Carried
	Stored   string         // the value of ShownParam
	Error    *problem.Error // belongs to no field
	Warnings []phrase.Text  // await confirmation
	Preview  []control.Fact
	Restore  *RestorePreview
	Refusal  *problem.Error // why there is no preview, or why the action would fail

	Question  *Question // takes the place of an error
	WholeForm string    // URL of the form with all its fields, if it shows only some

	Consequences *Consequences
	IsStale      bool // the user has confirmed other consequences, or none
}

// Parse reads every field and returns the first error. Fields display their errors once the form is posted.
func (f *State) Parse(values url.Values, posted bool) (first error) {
	for _, one := range f.Fields {
		one.fill(values)
	}
	for _, one := range f.Fields {
		err := one.Read("the value", one.Input())
		if err != nil && posted {
			one.Error = problem.AsError(err)
		}
		if err != nil && first == nil {
			first = problem.Usage("%s: %v", one.Label, err)
		}
	}
	return first
}

// LoadPreview runs the form's dry run, if it has one and parsing returned no error.
func (f *State) LoadPreview(ctx context.Context, err error) {
	if f.DryRun != nil && err == nil {
		f.Preview, err = f.DryRun(ctx)
	}
	if f.PlanRestore != nil && err == nil {
		f.Restore, err = f.PlanRestore(ctx)
	}
	if f.Explain != nil && err == nil && f.Consequences == nil {
		f.Consequences, err = f.Explain(ctx)
	}
	if err != nil {
		f.Refusal = problem.AsError(err)
	}
}

var ErrUnconfirmed = errors.New("confirmation required")

// Run submits a parsed form. If there are warnings, confirmed must equal their Token. An error is
// also recorded in f for display.
func (f *State) Run(ctx context.Context, confirmed string) (Outcome, error) {
	if err := f.checkConsequences(ctx, confirmed); err != nil {
		return Outcome{}, err
	}
	warnings, err := f.warnings(ctx)
	if err != nil {
		return Outcome{}, f.record(err)
	}
	f.Warnings = warnings
	if len(f.Warnings) > 0 && confirmed != f.Token() {
		return Outcome{}, ErrUnconfirmed
	}
	result, err := f.Submit(ctx)
	if err != nil {
		f.Consequences = nil // a part may have been done
		failure := *problem.AsError(err)
		failure.Facts = slices.Concat(failure.Facts, phrase.Each(result.Files), result.Details)
		return Outcome{}, f.record(&failure)
	}
	return result, nil
}

// checkConsequences returns an error unless the user has seen what the form would do now.
func (f *State) checkConsequences(ctx context.Context, confirmed string) (err error) {
	if f.Explain == nil {
		return nil
	}
	if f.Consequences, err = f.Explain(ctx); err != nil {
		f.Refusal = problem.AsError(err)
		return err
	}
	if f.IsStale = confirmed != f.Token(); f.IsStale {
		return ErrUnconfirmed
	}
	return nil
}

func (f *State) warnings(ctx context.Context) (list []phrase.Text, err error) {
	if f.Warn != nil {
		list, err = f.Warn(ctx)
	}
	for _, one := range f.Fields {
		if doubt := input.Doubt(one.Name, one.Value); doubt != "" && one.Edited {
			list = append(list, phrase.Of(doubt))
		}
	}
	return list, err
}

// record attaches an API error to its field, or else to the form, and returns it.
func (f *State) record(err error) error {
	e := problem.AsError(err)
	field := f.fieldOf(e)
	if field == nil {
		f.Error = e
		return err
	}
	if field.Ask != nil {
		f.Question = field.Ask(e)
	}
	if f.Question == nil {
		field.Error = e
	}
	return err
}

// fieldOf returns the field that an error belongs to, or nil. A blank field has not supplied the input that an error blames.
func (f *State) fieldOf(e *problem.Error) *Field {
	if blamed := FieldNamed(f.Fields, string(e.Input)); blamed != nil && blamed.Input() != "" {
		return blamed
	}
	if i := slices.IndexFunc(f.Fields, func(one *Field) bool { return slices.Contains(one.Codes, e.Code) }); i >= 0 {
		return f.Fields[i]
	}
	return nil
}

// Token identifies the input and its warnings, so that a confirmation covers only what the user saw.
func (f *State) Token() string {
	seen := slices.Clone(f.Warnings)
	if f.Consequences != nil {
		seen = append(seen, phrase.Each(f.Consequences.Identity)...)
	}
	for _, one := range f.Fields {
		seen = append(seen, phrase.Of(one.Value))
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", seen)))
}

// HasPreview reports whether the form has a dry run.
func (f *State) HasPreview() bool { return f.DryRun != nil }

// Restores reports whether the form shows the plan of a restore.
func (f *State) Restores() bool { return f.PlanRestore != nil }

// Explains reports whether the form shows consequences.
func (f *State) Explains() bool { return f.Explain != nil }

// Section returns the advanced fields or the others.
func (f *State) Section(advanced bool) []*Field {
	return seq.Filter(f.Fields, func(one *Field) bool { return one.Advanced == advanced && one.isShown() })
}

// Expanded reports whether an advanced field has input or an error.
func (f *State) Expanded() bool {
	return slices.ContainsFunc(f.Section(true), func(one *Field) bool { return one.Edited || one.Error != nil })
}

// samePath returns the URL of r with another query.
func samePath(r *http.Request, query url.Values) string {
	return r.URL.EscapedPath() + say.Prefixed("?", query.Encode())
}

// ActionURL returns the URL that a form posts to. It keeps the parameters that select the action
// and its subject.
func ActionURL(r *http.Request, f *Form) string {
	query := WithoutBookkeeping(r.Form)
	for _, one := range f.Fields {
		if !one.Advanced || f.Explain == nil || one.Kind == checkboxField { // otherwise a link has chosen it
			query.Del(one.Name)
		}
	}
	for _, name := range f.Carried {
		query.Del(name)
	}
	if f.Explain != nil {
		query.Del(SharesParam)
		query.Del(offeredParam)
	}
	return samePath(r, query)
}

// CarriedValues returns the parameters that f posts back.
func CarriedValues(r *http.Request, f *Form) url.Values {
	values := url.Values{}
	for _, name := range f.Carried {
		values[name] = r.Form[name]
	}
	return values
}

// Branch is a link from a form that only asks which form the user needs.
type Branch struct{ Icon, Label, Help, URL string }
