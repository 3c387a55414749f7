package web

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
	"btrmesh/state"
)

// A running job is stored with the URL of its form. If a restart interrupts it, the pages say so and
// offer the form again, because repeating an operation completes it.

// jobOrigin is the request that starts a job.
type jobOrigin struct {
	form      string // URL that shows the form again with its input, apart from secrets
	continues string // ID of the interrupted job that it repeats, if any
}

type originKey struct{}

const continuesParam = "continues"

// withOrigin adds to ctx the origin of a job that r may start with the form f.
func withOrigin(ctx context.Context, r *http.Request, f *form.Form) context.Context {
	query := form.WithoutBookkeeping(r.Form)
	query.Del(continuesParam)
	for _, one := range f.Fields {
		if one.Shown() == "" {
			query.Del(one.Name)
		}
	}
	return context.WithValue(ctx, originKey{}, jobOrigin{withQuery(r.URL.EscapedPath(), query), r.FormValue(continuesParam)})
}

func originOf(ctx context.Context) jobOrigin {
	found, _ := ctx.Value(originKey{}).(jobOrigin)
	return found
}

// RepeatURL returns the form that repeats an interrupted job. It leaves out a selection, which may be too long for a URL.
func (j *job) RepeatURL() string {
	page, query := j.request()
	query.Del(selectParam)
	return withQuery(page, query) + "&" + continuesParam + "=" + j.ID // the query always names the action
}

// request returns the page and the parameters of the form that has started j.
func (j *job) request() (page string, query url.Values) {
	page, encoded, _ := strings.Cut(j.Form, "?")
	query, _ = url.ParseQuery(encoded) // withOrigin has encoded it
	return page, query
}

// selectionOf returns the selection of a job, or nil.
func (js *jobs) selectionOf(id string) []string {
	for _, j := range js.list() {
		if j.ID == id {
			_, query := j.request()
			return query[selectParam]
		}
	}
	return nil
}

// load lists the jobs that were running when the daemon stopped. It precedes any other use of js.
func (js *jobs) load(stored []state.WebJob) {
	for _, one := range stored {
		j := &job{ID: one.ID, Title: one.Title, Form: one.Form, Started: one.Started}
		j.result.Store(&jobResult{Interrupted: true})
		js.all = append(js.all, j)
	}
}

func (js *jobs) record(j *job) {
	js.changeRecords(func(w *state.Web) {
		w.Jobs = append(w.Jobs, state.WebJob{ID: j.ID, Title: j.Title, Form: j.Form, Started: j.Started.UTC()})
	})
}

func (js *jobs) forget(id string) {
	js.changeRecords(func(w *state.Web) {
		w.Jobs = slices.DeleteFunc(w.Jobs, func(j state.WebJob) bool { return j.ID == id })
	})
}

// changeRecords only logs an error, because a restore must work while the state disk is full.
func (js *jobs) changeRecords(change func(*state.Web)) {
	if err := js.store.Update(func(tx *state.Tx) error { return tx.ChangeWeb(change) }); err != nil {
		js.log.Warn("web UI jobs not stored", "err", err)
	}
}

// otherOperations returns the running restores that no job follows: those started on the command line,
// and those that the daemon has resumed by itself.
func (s *Server) otherOperations(jobs []*job) []control.Operation {
	list := slices.DeleteFunc(s.API.Operations(), func(o control.Operation) bool {
		isFollowed := slices.ContainsFunc(jobs, func(j *job) bool { return j.Result() == nil && j.Operation().Subject == o.Subject })
		return isFollowed || o.Kind == kindVerify || isVaultWork(o)
	})
	slices.SortFunc(list, func(a, b control.Operation) int { return a.StartedAt.Compare(b.StartedAt) })
	return list
}

// kindVerify is the kind of operation that runs on a schedule, and therefore appears only under Activity.
const kindVerify = "verify"
