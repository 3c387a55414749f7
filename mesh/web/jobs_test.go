package web

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/mesh/web/form"
	"btrmesh/state"
)

func newStore(t *testing.T) *state.Store {
	t.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	return store
}

// newJobs returns the jobs of a daemon that starts with store.
func newJobs(t *testing.T, store *state.Store) *jobs {
	t.Helper()
	stored, err := state.Read(store, (*state.Tx).Web)
	if err != nil {
		t.Fatal(err)
	}
	js := &jobs{now: time.Now, store: store, log: slog.New(slog.DiscardHandler)}
	js.load(stored.Jobs)
	return js
}

func TestJobs_InterruptedJobIsOfferedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		js := newJobs(t, store)
		request := httptest.NewRequest(http.MethodGet, "/?do=restore&as=rescue&password=secret", nil)
		if err := request.ParseForm(); err != nil {
			t.Fatal(err)
		}
		ctx := withOrigin(t.Context(), request, &form.Form{Fields: []*form.Field{{Name: "password", Kind: form.SecretField, Value: "secret"}}})
		if _, err := js.run(ctx, "Restoring", func(ctx context.Context, _ *job) (form.Outcome, error) {
			<-ctx.Done()
			return form.Outcome{}, ctx.Err()
		}); err != nil {
			t.Fatal(err)
		}
		js.stop()

		js = newJobs(t, store)
		wantInOrder(t, render(t, "jobs", page{Jobs: js.list()}), "Restoring was interrupted", `href="/?as=rescue&amp;do=restore&amp;continues=`)
		for _, next := range []struct {
			url  string
			left int
		}{{"/?do=restore&as=other", 1}, {js.list()[0].RepeatURL(), 0}} {
			request = httptest.NewRequest(http.MethodGet, next.url, nil)
			quick := func(context.Context, *job) (form.Outcome, error) { return form.Outcome{}, nil }
			if _, err := js.run(withOrigin(t.Context(), request, &form.Form{}), "Restoring", quick); err != nil {
				t.Fatal(err)
			}
			if listed, stored := len(js.list()), len(newJobs(t, store).list()); listed != next.left || stored != next.left {
				t.Errorf("after %s, %d jobs are listed and %d stored, want %d", next.url, listed, stored, next.left)
			}
		}
	})
}

func TestJobs_InterruptedRollbackIsNotOfferedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		js := newJobs(t, store)
		ctx := context.WithValue(t.Context(), originKey{}, jobOrigin{form: "/?do=rollback"})
		if _, err := js.runAs(ctx, &job{Title: "Rolling back", Resumes: true}, func(ctx context.Context, _ *job) (form.Outcome, error) {
			<-ctx.Done()
			return form.Outcome{}, ctx.Err()
		}); err != nil {
			t.Fatal(err)
		}
		js.stop()
		got := render(t, "jobs", page{Jobs: newJobs(t, store).list()})
		if !strings.Contains(got, "finished automatically") || strings.Contains(got, "do=rollback") {
			t.Errorf("after the restart: %s", got)
		}
	})
}

func TestJobs_QuickResultGoesToForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		js := newJobs(t, newStore(t))
		_, err := js.run(t.Context(), "", func(context.Context, *job) (form.Outcome, error) { return form.Outcome{}, io.EOF })
		if !errors.Is(err, io.EOF) || len(js.list()) > 0 {
			t.Errorf("got %v and %d jobs, want the error and no job", err, len(js.list()))
		}
	})
}

func TestJobs_SlowJobOutlivesRequest(t *testing.T) {
	for want, end := range map[string]func(*jobs){
		"Restored it":                              func(*jobs) { time.Sleep(time.Hour) },
		"Restoring failed: it was cancelled":       func(js *jobs) { js.cancel(js.list()[0].ID) },
		"Restoring failed: the daemon is stopping": (*jobs).stop,
	} {
		synctest.Test(t, func(t *testing.T) {
			js := newJobs(t, newStore(t))
			request, leave := context.WithCancel(t.Context())
			_, err := js.run(request, "Restoring", func(ctx context.Context, j *job) (form.Outcome, error) {
				j.bytes.Store(1024)
				select {
				case <-ctx.Done():
				case <-time.After(time.Minute):
				}
				return form.Done("Restored it."), ctx.Err()
			})
			if err != nil {
				t.Fatal(err)
			}
			leave()
			synctest.Wait()
			wantInOrder(t, render(t, "jobs", page{Jobs: js.list()}), "Restoring", "1 kB so far")
			end(js)
			synctest.Wait()
			wantInOrder(t, render(t, "jobs", page{Jobs: js.list()}), want)
			js.close(js.list()[0].ID)
			if len(js.list()) > 0 {
				t.Error("the closed job is still listed")
			}
		})
	}
}

func TestJobs_SuccessIsShownOnOnePage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		js := newJobs(t, newStore(t))
		for _, failure := range []error{nil, errJobCancelled} {
			if _, err := js.run(t.Context(), "Restoring", func(context.Context, *job) (form.Outcome, error) {
				time.Sleep(time.Minute)
				return form.Done("Restored."), failure
			}); err != nil {
				t.Fatal(err)
			}
		}
		js.listForNewPage() // a page shows them running
		time.Sleep(time.Minute)
		if shown := js.listForNewPage(); len(shown) != 2 {
			t.Errorf("the first page after their end shows %d results", len(shown))
		}
		if shown := js.listForNewPage(); len(shown) != 1 || shown[0].Tone() != bad {
			t.Errorf("the next page shows %d results, want only the failure", len(shown))
		}
	})
}

func TestJob_RepeatsASelectionWithAShortURL(t *testing.T) {
	var js jobs
	js.load([]state.WebJob{{ID: "J", Form: "/restore?do=restore-files&select=%2Fa&select=%2Fb&share=docs"}})
	if got := js.list()[0].RepeatURL(); got != "/restore?do=restore-files&share=docs&continues=J" {
		t.Errorf("it is repeated at %s", got)
	}
	if got := js.selectionOf("J"); len(got) != 2 || got[1] != "/b" {
		t.Errorf("its selection is %q", got)
	}
}
