package main

import (
	"fmt"
	"path"

	"github.com/urfave/cli/v2"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

func fileTestLeaf() leaf {
	return leaf{
		name: "test", args: []string{"[PATH]"}, slow: true, dry: true, run: runFileTest, flags: []cli.Flag{
			flagTo.define("restore into the directory `DIR` (default: beside the original)"),
		},
		help: commandDoc{
			summary: "Restore one file from a copy and compare it with the original",
			details: "The file has up to 64 MiB and gets a new name, such as beach.restore-test.jpg. Nothing is overwritten. " +
				"PATH is a share, directory or file of this appliance; by default, btrmesh chooses one.",
			examples: []string{"sudo btrmesh file test", "sudo btrmesh file test photos --to /tank"},
		},
	}
}

func runFileTest(s *session) error {
	if err := s.rejectEmpty(flagTo); err != nil {
		return err
	}
	req := fileapi.TestRestore{Path: apiPath(s.arg(0)), Cwd: s.workingDir(), To: apiPath(s.text(flagTo)), DryRun: s.dry.DryRun}
	if req.To != "" && !path.IsAbs(req.To) {
		req.To = path.Join(req.Cwd, req.To)
	}
	return ask(s, control.RouteFileTest, req, func(t control.RestoreTest) []string {
		return []string{
			fmt.Sprintf("✓ Restored %s from %s: %s. It matches the original.", t.To, s.place(t.Location), s.Units.Size(t.SizeBytes)),
			detail("note", "you can delete this file"),
		}
	})
}
