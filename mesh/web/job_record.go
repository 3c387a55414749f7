package web

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// A running job is stored with the URL of its form. If a restart interrupts it, the pages say so and
// offer the form again, because repeating an operation completes it.

type formURLKey struct{}

// withFormURL adds to ctx the URL that shows the form of r again with its input, apart from secrets.
func withFormURL(ctx context.Context, r *http.Request, f *form) context.Context {
	query := maps.Clone(r.Form)
	query.Del("confirmed")
	for _, one := range f.Fields {
		if one.Shown() == "" {
			query.Del(one.Name)
		}
	}
	return context.WithValue(ctx, formURLKey{}, withQuery(r.URL.EscapedPath(), query))
}

func formURL(ctx context.Context) string {
	found, _ := ctx.Value(formURLKey{}).(string)
	return found
}

// load lists the jobs that were running when the daemon stopped. It precedes any other use of js.
func (js *jobs) load(stored []state.WebJob) {
	for _, one := range stored {
		j := &job{ID: one.ID, Title: one.Title, Form: one.Form}
		j.result.Store(&jobResult{Interrupted: true})
		js.all = append(js.all, j)
	}
}

func (js *jobs) record(j *job) {
	js.changeRecords(func(w *state.Web) { w.Jobs = append(w.Jobs, state.WebJob{ID: j.ID, Title: j.Title, Form: j.Form}) })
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
		return isFollowed || o.Kind == kindVerify
	})
	slices.SortFunc(list, func(a, b control.Operation) int { return a.StartedAt.Compare(b.StartedAt) })
	return list
}

// kindVerify is the kind of operation that runs on a schedule, and therefore appears only under Activity.
const kindVerify = "verify"
