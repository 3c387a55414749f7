package web

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestJobs_QuickResultGoesToForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var js jobs
		_, err := js.run(t.Context(), "", func(context.Context, *job) (outcome, error) { return outcome{}, io.EOF })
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
			var js jobs
			request, leave := context.WithCancel(t.Context())
			_, err := js.run(request, "Restoring", func(ctx context.Context, j *job) (outcome, error) {
				j.bytes.Store(1024)
				select {
				case <-ctx.Done():
				case <-time.After(time.Minute):
				}
				return done("Restored it."), ctx.Err()
			})
			if err != nil {
				t.Fatal(err)
			}
			leave()
			synctest.Wait()
			wantInOrder(t, render(t, "jobs", page{Jobs: js.list()}), "Restoring", "1 kB so far")
			end(&js)
			synctest.Wait()
			wantInOrder(t, render(t, "jobs", page{Jobs: js.list()}), want)
			js.close(js.list()[0].ID)
			if len(js.list()) > 0 {
				t.Error("the closed job is still listed")
			}
		})
	}
}
