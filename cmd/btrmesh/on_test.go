package main

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

const samplePassphrase = "six words that nobody has generated"

// ownedMesh is the forwarder of nas-a, whose owner also has nas-b and nas-c. nas-c is off, and nas-d is a friend's.
type ownedMesh struct{ b *control.Server }

func (ownedMesh) Unlock(ctx context.Context, passphrase string) (context.Context, func(), error) {
	if passphrase != samplePassphrase {
		return nil, nil, problem.Fail(problem.CodeWrongPassphrase, "here", "nas-a")
	}
	return ctx, func() {}, nil
}

func (m ownedMesh) RouteTo(ctx context.Context, appliance string) (context.Context, http.RoundTripper, error) {
	switch appliance {
	case "nas-a":
		return ctx, nil, nil
	case "nas-b":
		return ctx, m, nil
	}
	return nil, nil, problem.Fail(problem.CodePeerUnreachable, "appliance", appliance, "tried", "192.0.2.3")
}

func (m ownedMesh) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Body = cmp.Or[io.ReadCloser](r.Body, http.NoBody)
	w := httptest.NewRecorder()
	m.b.Forwarded().ServeHTTP(w, r.WithContext(control.WithAccess(r.Context(), control.ForwardedAccess(r))))
	return w.Result(), nil
}

func ownedServer(name string) *control.Server {
	s := control.NewServer(control.Options{
		Appliance: func() string { return name }, Log: slog.New(slog.DiscardHandler),
		Authorize: func(syscall.Ucred) control.Access { return control.Change },
	})
	control.Handle(s, control.RouteOwner, func(context.Context, control.None) (control.Owner, error) {
		return control.Owner{Appliance: name, Owned: true, Others: []string{"nas-b", "nas-c"}, Foreign: []string{"nas-d"}}, nil
	})
	control.Handle(s, control.RouteAlertTest, func(context.Context, control.None) ([]string, error) {
		return []string{"channel of " + name}, nil
	})
	control.Handle(s, control.RouteTaskEnable, func(context.Context, control.TaskRequest) (control.TaskChange, error) {
		return control.TaskChange{}, problem.Errorf(problem.CodeShareNotFound, "no such share.").Hint(hint.ShareList)
	})
	control.Handle(s, control.RouteStatus, func(context.Context, control.StatusRequest) (control.Status, error) {
		late := control.Cause{Level: control.Degraded, Text: "late", Hints: hint.List{hint.Sync}}
		return control.Status{Causes: []control.Cause{late}}, nil
	})
	control.Handle(s, control.RouteVaultSheet, func(context.Context, control.VaultRequest) (control.VaultSheet, error) {
		return control.VaultSheet{Location: "/mnt/usb/vault"}, nil
	})
	control.Handle(s, control.RoutePolicies, func(context.Context, control.None) ([]control.Policy, error) {
		return nil, problem.Errorf(problem.CodeShareNotFound, "no share of %s.", name)
	})
	control.Handle(s, control.RouteTasks, func(_ context.Context, req control.TasksRequest) ([]control.Task, error) {
		return []control.Task{{Name: "asked-" + name + "-about-" + req.On}}, nil
	})
	return s
}

func TestOn(t *testing.T) {
	dir := t.TempDir()
	socket, right, wrong := filepath.Join(dir, "s"), filepath.Join(dir, "right"), filepath.Join(dir, "wrong")
	for path, content := range map[string]string{right: "\ufeff" + samplePassphrase + "\r\n", wrong: "guess"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a := ownedServer("nas-a")
	a.Forward(ownedMesh{b: ownedServer("nas-b")})
	listener, err := control.Listen(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- a.Serve(t.Context(), listener) }()
	t.Cleanup(func() {
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})

	const asOwner = " --passphrase-file RIGHT"
	for _, c := range []struct {
		line string
		exit int
		want []string
	}{
		{"alert test --on nas-b" + asOwner, 0, []string{"channel of nas-b"}},
		{"--on nas-a alert test", 0, []string{"channel of nas-a"}},
		{"alert test --on nas-b", problem.ExitNotAllowed, []string{"alert test --on nas-b", "--passphrase-file FILE"}},
		{"alert test --on nas-b --passphrase-file WRONG", problem.ExitNotAllowed, []string{"lost it: sudo btrmesh owner reset"}},
		{"status --on nas-b" + asOwner, 0, []string{"sudo btrmesh --on nas-b sync"}},
		{"status --on nas-d", problem.ExitNotAllowed, []string{"btrmesh status nas-d"}},
		{"vault sheet usb --on nas-b" + asOwner, 0, []string{"sudo btrmesh replica list --from"}},
		{"policy list --on all" + asOwner, problem.ExitUnreachable, []string{"No share of nas-b.", "Not done on nas-c."}},
		{"alert test --on nas-d", problem.ExitNotAllowed, []string{"nas-d is not one of your appliances"}},
		{"alert test --on all" + asOwner, problem.ExitUnreachable, []string{"channel of nas-a", "channel of nas-b", "Not done on nas-c."}},
		{"alert test --on nas-c" + asOwner, problem.ExitUnreachable, []string{"hint: btrmesh status nas-c"}},
		{"task enable x --on nas-b" + asOwner, problem.ExitNotFound, []string{"hint: btrmesh --on nas-b share list"}},
		{"task enable x --on all" + asOwner, problem.ExitUsage, []string{"one appliance at a time"}},
		{"task list --on nas-b", 0, []string{"asked-nas-a-about-nas-b"}},
		{"task list --on nas-b" + asOwner, 0, []string{"asked-nas-b-about-"}},
		{"task list --on nas-d" + asOwner, 0, []string{"asked-nas-a-about-nas-d"}},
		{"owner reset --on nas-b" + asOwner, problem.ExitUsage, []string{"does not take --on"}},
		{"protect --to ./usb --on nas-b" + asOwner, problem.ExitUsage, []string{"give the absolute path on nas-b"}},
	} {
		line := strings.NewReplacer("RIGHT", right, "WRONG", wrong).Replace("btrmesh " + c.line + " --socket " + socket)
		var out strings.Builder
		if exit := run(strings.Fields(line), strings.NewReader(""), &out, &out); exit != c.exit {
			t.Errorf("%s: exit code %d, want %d:\n%s", c.line, exit, c.exit, &out)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s did not print %q:\n%s", c.line, want, &out)
			}
		}
	}
}
