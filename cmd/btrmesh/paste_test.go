package main

import (
	"context"
	"log/slog"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func answerWith[Req, Resp any](s *control.Server, route control.Route[Req, Resp], response Resp) {
	control.Handle(s, route, func(context.Context, Req) (Resp, error) { return response, nil })
}

// serveName starts a daemon in whose answers every task, replica, pool and appliance has the given name.
func serveName(t *testing.T, name string) (socket string) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "s")
	s := control.NewServer(control.Options{
		Appliance: func() string { return "nas-a" }, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Authorize: func(syscall.Ucred) control.Access { return control.Change }, Socket: socket,
	})
	change := control.TaskChange{Task: &control.Task{Name: name, Replica: name}, Run: 1}
	answerWith(s, control.RouteTaskAdd, change)
	answerWith(s, control.RouteTaskDisable, change)
	answerWith(s, control.RouteTaskRun, control.RunStarted{Task: name, Run: 1})
	answerWith(s, control.RouteRunFollow, control.Run{Result: control.ResultUnchanged})
	answerWith(s, control.RouteJoin, control.Joined{Inviter: "nas-b", Pools: []string{name}})
	answerWith(s, control.RouteApplianceLanes, control.LineChange{Appliance: name})
	answerWith(s, control.RouteApplianceLimit, control.LineChange{Appliance: name, LimitBytesPerSecond: new(int64(1))})
	answerWith(s, control.RouteApplianceRemove, control.MemberChange{Appliance: name})
	answerWith(s, control.RouteApplianceKeep, control.MemberChange{Appliance: name})
	listener, err := control.Listen(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- s.Serve(t.Context(), listener) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return socket
}

func TestHints_SurvivePasting(t *testing.T) {
	const printArguments = `btrmesh() { printf '%s\n' "$@"; }; `
	command := regexp.MustCompile(`btrmesh .*`)
	for _, name := range []string{"a$(touch X)", "WD Elements", "it's"} {
		socket := serveName(t, name)
		for _, line := range []string{
			"task add x --to b --pool p --every 60", "task disable x", "task run x",
			"pair join CODE --at b",
			"appliance lanes x tcp", "appliance limit x 5M", "appliance remove x", "appliance keep x",
		} {
			_, stdout, stderr := runArgs(t, append(strings.Fields(line), "--yes", "--socket", socket)...)
			hints := command.FindAllString(stdout, -1)
			if len(hints) == 0 {
				t.Errorf("%s printed no command: %s%s", line, stdout, stderr)
			}
			for _, hint := range hints {
				sh := exec.Command("sh", "-c", printArguments+hint)
				sh.Dir = t.TempDir()
				out, err := sh.Output()
				if err != nil || !slices.Contains(strings.Split(string(out), "\n"), name) {
					t.Errorf("%s: the shell reads %q as %q (%v)", line, hint, out, err)
				}
			}
		}
	}
}
