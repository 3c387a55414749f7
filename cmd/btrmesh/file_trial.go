package main

import (
	"fmt"
	"path"

	"github.com/urfave/cli/v2"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

func fileTestLeaf() leaf {
	return leaf{name: "test", args: []string{"[PATH]"}, slow: true, dry: true, run: runFileTest, flags: []cli.Flag{
		flagTo.define("restore into the directory `DIR` (default: beside the original)"),
	}}
}

func runFileTest(s *session) error {
	if err := s.rejectEmpty(flagTo); err != nil {
		return err
	}
	req := fileapi.TestRestore{Path: apiPath(s.arg(0)), Cwd: workingDir(), To: apiPath(s.text(flagTo)), DryRun: s.dry.DryRun}
	if req.To != "" && !path.IsAbs(req.To) {
		req.To = path.Join(req.Cwd, req.To)
	}
	return ask(s, control.RouteFileTest, req, func(t control.RestoreTest) []string {
		return []string{
			fmt.Sprintf("✓ Restored %s from %s: %s. It matches the original.", t.To, s.places(t.Location)[0], s.Units.Size(t.SizeBytes)),
			detail("note", "you can delete this file"),
		}
	})
}
