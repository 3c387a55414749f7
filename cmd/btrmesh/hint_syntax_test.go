package main

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
	"btrmesh/test/support/hinttest"
)

// checkSyntax parses a line with the real tree of commands, without running it.
func checkSyntax(ctx context.Context, line []string) error {
	app := newApp(rootTopic())
	app.Writer, app.ErrWriter = io.Discard, io.Discard
	var disarm func([]*cli.Command)
	disarm = func(commands []*cli.Command) {
		for _, c := range commands {
			if len(c.Subcommands) == 0 {
				c.Action = func(*cli.Context) error { return nil }
			}
			disarm(c.Subcommands)
		}
	}
	disarm(app.Commands)
	ordered, err := reorder(app, line)
	if err != nil {
		return err
	}
	if path, ok := helpRequest(ordered); ok {
		return printHelp(io.Discard, path, false)
	}
	return app.RunContext(context.WithValue(ctx, lineKey{}, line), ordered)
}

// samples has a valid value for each flag that is read before its command runs.
var samples = map[string]string{
	"--every": "1h", "--reverse-every": "1h", "--verify-every": "30d", "--away": "7d", "--for": "90d", "--min-keep": "30d",
	"--quota": "1T", "--copies": "2", "--keep-target": "daily=7", "--guard": "50", "--window": "22:00-06:00", "--schedule": "daily 03:00",
}

func TestHints_ParseWithTheRealCommands(t *testing.T) {
	for _, h := range hinttest.InSource(t, "../..", "cmd", "mesh", "files", "internal") {
		line, _, _ := hinttest.Split(strings.TrimPrefix(h.CommandLine(), "sudo "))
		for i, word := range line {
			if sample, isRead := samples[word]; isRead {
				line[i+1] = sample
			}
		}
		err := checkSyntax(t.Context(), line)
		if err == nil {
			continue
		}
		if isCompletedLater := h.IsBare() && problem.AsError(err).Code == problem.CodeUsage; !isCompletedLater {
			t.Errorf("%s: %s: %v", h.Where, h, err)
		}
	}
}
