package control_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// testTime is the current time of the test servers.
var testTime = time.Date(2026, 11, 23, 10, 6, 23, 456, time.FixedZone("CET", 3600))

// serve runs a server with the given access for everybody and returns a client
// of it. It ends with the test.
func serve(t *testing.T, access control.Access, register func(*control.Server)) *control.Client {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s.sock")
	s := control.NewServer(control.Options{
		Appliance: func() string { return "nas-a" },
		Now:       func() time.Time { return testTime },
		Log:       slog.New(slog.DiscardHandler),
		Authorize: func(syscall.Ucred) control.Access { return access },
		Socket:    socket,
	})
	register(s)
	l, err := control.Listen(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx, l) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return control.NewClient(socket, time.Minute)
}

// wantCode checks that err is an API error with a code.
func wantCode(t *testing.T, err error, code string) problem.Error {
	t.Helper()
	e, ok := errors.AsType[*problem.Error](err)
	if !ok || e.Code != code {
		t.Fatalf("error is %v, want code %s", err, code)
	}
	return *e
}

func TestServer_ListHasHeader(t *testing.T) {
	c := serve(t, control.Read, func(s *control.Server) {
		control.Handle(s, control.RouteTasks, func(_ context.Context, r control.TasksRequest) ([]control.Task, error) {
			if !r.Late || r.Enabled {
				t.Errorf("request is %+v, want late only", r)
			}
			return []control.Task{{Name: "photos-nas-b", EverySeconds: 300}}, nil
		})
	})
	a, err := control.Call(t.Context(), c, control.RouteTasks, control.TasksRequest{Late: true})
	if err != nil {
		t.Fatal(err)
	}
	head := control.Head{Schema: 1, Kind: "task.list", Appliance: "nas-a", Time: testTime.UTC().Truncate(time.Second)}
	if diff := cmp.Diff(head, a.Head); diff != "" {
		t.Error(diff)
	}
	if len(a.Value) != 1 || a.Value[0].Name != "photos-nas-b" {
		t.Errorf("tasks are %+v", a.Value)
	}
	if !strings.HasPrefix(string(a.Raw), `{"schema":1,"kind":"task.list","appliance":"nas-a","time":"2026-11-23T09:06:23Z","items":[`) {
		t.Errorf("raw answer is %s", a.Raw)
	}
}

func TestServer_EmptyListIsNotNull(t *testing.T) {
	c := serve(t, control.Read, func(s *control.Server) {
		control.Handle(s, control.RouteShares, func(context.Context, control.Where) ([]control.Share, error) {
			return nil, nil
		})
	})
	a, err := control.Call(t.Context(), c, control.RouteShares, control.Where{})
	if err != nil || !strings.HasSuffix(string(a.Raw), `"items":[]}`) {
		t.Errorf("answer is %s, %v", a.Raw, err)
	}
}

func TestServer_DecodesPathBodyAndDryRun(t *testing.T) {
	want := control.AllowPool{
		Pool: "a/b ü", Appliance: "nas-b", QuotaBytes: 7, Shares: []string{"x,y"},
		DryRun: true,
	}
	c := serve(t, control.Change, func(s *control.Server) {
		control.Handle(s, control.RoutePoolAllow, func(_ context.Context, r control.AllowPool) (control.GrantChange, error) {
			if diff := cmp.Diff(want, r); diff != "" {
				t.Error(diff)
			}
			return control.GrantChange{Plan: &control.Plan{Would: "allow"}}, nil
		})
	})
	a, err := control.Call(t.Context(), c, control.RoutePoolAllow, want)
	if err != nil || !a.DryRun || a.Value.Plan.Would.String() != "allow" {
		t.Errorf("answer is %s, %v", a.Raw, err)
	}
}

func TestServer_DeniesChangeToReader(t *testing.T) {
	c := serve(t, control.Read, func(s *control.Server) {
		control.Handle(s, control.RouteService, func(context.Context, control.SetService) (control.ServiceChange, error) {
			t.Error("a reader's change was run")
			return control.ServiceChange{}, nil
		})
	})
	_, err := control.Call(t.Context(), c, control.RouteService, control.SetService{})
	if e := wantCode(t, err, problem.CodeReadOnlyUser); e.Exit != problem.ExitNotAllowed {
		t.Errorf("exit is %d", e.Exit)
	}
}

func TestServer_DeniesUnauthorizedUser(t *testing.T) {
	c := serve(t, control.NoAccess, func(s *control.Server) {
		control.Handle(s, control.RouteVersion, func(context.Context, control.None) (control.Version, error) {
			t.Error("a stranger's request was run")
			return control.Version{}, nil
		})
	})
	_, err := control.Call(t.Context(), c, control.RouteVersion, control.None{})
	wantCode(t, err, problem.CodeSocketDenied)
}

func TestServer_UnknownRoute(t *testing.T) {
	c := serve(t, control.Change, func(*control.Server) {})
	_, err := control.Call(t.Context(), c, control.RouteVersion, control.None{})
	wantCode(t, err, problem.CodeNoSuchRequest)
}

func TestClient_ExplainsThatARequestIsTooLong(t *testing.T) {
	c := serve(t, control.Change, func(*control.Server) {})
	_, err := control.Call(t.Context(), c, control.RouteFileFind, fileapi.FindFiles{Pattern: strings.Repeat("x", 100_000)})
	if e := wantCode(t, err, problem.CodeUsage); !strings.Contains(e.Msg.String(), "too long") {
		t.Errorf("the error is %q", e.Msg)
	}
}

func TestClient_ReceivesCompleteError(t *testing.T) {
	want := problem.Fail(problem.CodeNotGranted, "target", "nas-b", "source", "nas-a", "pool", "tank")
	c := serve(t, control.Change, func(s *control.Server) {
		control.Handle(s, control.RouteTaskAdd, func(context.Context, control.AddTask) (control.TaskChange, error) {
			return control.TaskChange{}, want
		})
		control.Handle(s, control.RouteTask, func(context.Context, control.TaskRequest) (control.Task, error) {
			return control.Task{}, errors.New("disk on fire")
		})
	})
	_, err := control.Call(t.Context(), c, control.RouteTaskAdd, control.AddTask{})
	if diff := cmp.Diff(*want, wantCode(t, err, problem.CodeNotGranted), cmpopts.IgnoreUnexported(problem.Error{})); diff != "" {
		t.Error(diff)
	}
	_, err = control.Call(t.Context(), c, control.RouteTask, control.TaskRequest{Task: "x"})
	if e := wantCode(t, err, problem.CodeInternal); e.Msg.String() != "disk on fire." || e.Exit != 1 {
		t.Errorf("error is %+v", e)
	}
}

func TestStream_EndsWithError(t *testing.T) {
	c := serve(t, control.Read, func(s *control.Server) {
		control.HandleStream(s, control.RouteRunFollow,
			func(_ context.Context, r control.FollowRun, send func(control.Run) error) error {
				for i := range int64(3) {
					if err := send(control.Run{Task: r.Task, Number: r.Run, AppliedBytes: i}); err != nil {
						return err
					}
				}
				return problem.Fail(problem.CodeTaskDisabled, "task", r.Task)
			})
	})
	var done []int64
	err := control.Follow(t.Context(), c, control.RouteRunFollow, control.FollowRun{Task: "vm", Run: 88},
		func(a control.Answer[control.Run]) error {
			if a.Value.Task != "vm" || a.Value.Number != 88 {
				t.Errorf("progress is %+v", a.Value)
			}
			done = append(done, a.Value.AppliedBytes)
			return nil
		})
	wantCode(t, err, problem.CodeTaskDisabled)
	if diff := cmp.Diff([]int64{0, 1, 2}, done); diff != "" {
		t.Error(diff)
	}
}

func TestStream_EndsOnDisconnect(t *testing.T) {
	ended := make(chan struct{})
	c := serve(t, control.Read, func(s *control.Server) {
		control.HandleStream(s, control.RouteRunFollow,
			func(ctx context.Context, _ control.FollowRun, send func(control.Run) error) error {
				defer close(ended)
				if err := send(control.Run{}); err != nil {
					return err
				}
				<-ctx.Done()
				return ctx.Err()
			})
	})
	enough := errors.New("enough")
	err := control.Follow(t.Context(), c, control.RouteRunFollow, control.FollowRun{Task: "vm", Run: 1},
		func(control.Answer[control.Run]) error { return enough })
	if !errors.Is(err, enough) {
		t.Errorf("error is %v", err)
	}
	<-ended
}

func TestStream_EndsOnShutdown(t *testing.T) {
	begun, result := make(chan struct{}, 1), make(chan error, 1)
	t.Run("server", func(t *testing.T) { // stops when this subtest ends
		c := serve(t, control.Read, func(s *control.Server) {
			control.HandleStream(s, control.RouteRunFollow,
				func(ctx context.Context, _ control.FollowRun, send func(control.Run) error) error {
					if err := send(control.Run{}); err != nil {
						return err
					}
					<-ctx.Done()
					return problem.Errorf(problem.CodeInterrupted, "the daemon stops.")
				})
		})
		go func() {
			result <- control.Follow(context.Background(), c, control.RouteRunFollow,
				control.FollowRun{Task: "vm", Run: 1}, func(control.Answer[control.Run]) error {
					begun <- struct{}{}
					return nil
				})
		}()
		<-begun
	})
	wantCode(t, <-result, problem.CodeInterrupted)
}

func TestClient_Timeout(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer closeAll(t, l)
	_, err = control.Call(t.Context(), control.NewClient(socket, 30*time.Millisecond), control.RouteVersion, control.None{})
	if e := wantCode(t, err, problem.CodeTimeout); e.Msg.String() != "the daemon did not answer within 30ms." || e.Exit != 124 {
		t.Errorf("error is %+v", e)
	}
}

func TestClient_MissingDaemon(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "none.sock")
	_, err := control.Call(t.Context(), control.NewClient(socket, time.Minute), control.RouteVersion, control.None{})
	e := wantCode(t, err, problem.CodeDaemonUnreachable)
	want := "cannot reach the daemon at " + socket + ": no such file. It does not appear to be running."
	if e.Msg.String() != want || e.Exit != 3 {
		t.Errorf("message is %q, want %q", e.Msg, want)
	}
}

func TestClient_RejectsInvalidResponse(t *testing.T) {
	for _, answer := range []string{"<html>", "{}", `{"schema":2,"item":{}}`, `{"schema":1,"kind":"version"}`, `{"schema":1,"item":7}`} {
		t.Run(answer, func(t *testing.T) {
			socket := filepath.Join(t.TempDir(), "s.sock")
			l, err := net.Listen("unix", socket)
			if err != nil {
				t.Fatal(err)
			}
			srv := &httptest.Server{
				Listener: l,
				Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					if _, err := io.WriteString(w, answer); err != nil {
						t.Error(err)
					}
				})},
			}
			srv.Start()
			defer srv.Close()
			_, err = control.Call(t.Context(), control.NewClient(socket, time.Minute), control.RouteVersion, control.None{})
			wantCode(t, err, problem.CodeInternal)
		})
	}
}

// request sends a raw request to a server that knows `service` and `status`.
func request(t *testing.T, method, target, body string) *httptest.ResponseRecorder {
	t.Helper()
	s := control.NewServer(control.Options{
		Appliance: func() string { return "nas-a" }, Log: slog.New(slog.DiscardHandler),
	})
	control.Handle(s, control.RouteService, func(context.Context, control.SetService) (control.ServiceChange, error) {
		return control.ServiceChange{}, nil
	})
	control.Handle(s, control.RouteTaskHistory, func(context.Context, control.HistoryRequest) ([]control.Run, error) {
		return nil, nil
	})
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r.WithContext(control.WithAccess(r.Context(), control.Change)))
	return w
}

func TestServer_RejectsInvalidRequests(t *testing.T) {
	for _, c := range []struct {
		name, method, target, body string
		status                     int
	}{
		{"a change", "POST", "/v1/service", `{"on":true}`, 200},
		{"an empty body", "POST", "/v1/service", "", 200},
		{"an unknown field", "POST", "/v1/service", `{"on":true,"of":1}`, 400},
		{"two objects", "POST", "/v1/service", `{}{}`, 400},
		{"a list", "POST", "/v1/service", `[]`, 400},
		{"an endless body", "POST", "/v1/service", `{"on":` + strings.Repeat(" ", 2<<20) + `true}`, 400},
		{"another method", "PUT", "/v1/service", "", 404},
		{"another path", "GET", "/v2/status", "", 404},
		{"parameters", "GET", "/v1/tasks/vm/history?limit=5&failed=true&since_seconds=3600", "", 200},
		{"an unknown parameter", "GET", "/v1/tasks/vm/history?limits=5", "", 400},
		{"a number in words", "GET", "/v1/tasks/vm/history?limit=five", "", 400},
		{"a number too big", "GET", "/v1/tasks/vm/history?limit=9223372036854775808", "", 400},
		{"an endless name", "GET", "/v1/tasks/" + strings.Repeat("x", 5000) + "/history", "", 400},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := request(t, c.method, c.target, c.body)
			if w.Code != c.status {
				t.Errorf("status is %d, want %d: %s", w.Code, c.status, w.Body)
			}
			if w.Code != 200 && !strings.HasPrefix(w.Body.String(), `{"schema":1,"kind":"error","code":"`) {
				t.Errorf("body is %s", w.Body)
			}
		})
	}
}
