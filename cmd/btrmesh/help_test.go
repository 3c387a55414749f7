package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

//test:full
func TestHelp_CoversEveryCommand(t *testing.T) {
	root := rootTopic()
	for _, c := range root.descendants() {
		if c.Usage == "" || len(c.examples()) == 0 {
			t.Fatalf("%s lacks a summary or an example", c.fullName())
		}
		_, byCommand, _ := runArgs(t, strings.Fields("help "+c.path)...)
		_, byFlag, _ := runArgs(t, strings.Fields(c.path+" --help")...)
		if byCommand != byFlag || !strings.Contains(byFlag, c.examples()[0]) {
			t.Errorf("help %s prints\n%s\nand --help prints\n%s", c.path, byCommand, byFlag)
		}
	}
}

// TestHelp_ExamplesParse checks the arguments, flags and flag values of each example without running it.
func TestHelp_ExamplesParse(t *testing.T) {
	for _, c := range rootTopic().descendants() {
		path := c.path
		for _, example := range c.doc.examples {
			if got, err := parseOnly(strings.Fields(strings.TrimPrefix(example, "sudo "))); err != nil || got != path {
				t.Errorf("%q selects command %q, want %q; error: %v", example, got, path, err)
			}
		}
	}
	for _, invalid := range []string{"task show", "task add x", "task edit x --every 1", "status --bogus"} {
		if _, err := parseOnly(strings.Fields("btrmesh " + invalid)); err == nil {
			t.Errorf("%q was accepted", invalid)
		}
	}
}

// parseOnly validates a command line and returns the path of the command that it would run.
func parseOnly(args []string) (path string, err error) {
	root := rootTopic()
	app := newApp(root)
	for _, c := range root.descendants() {
		c.Action = func(*cli.Context) error {
			path = c.path
			return nil
		}
	}
	if args, err = reorder(app, args); err == nil {
		err = app.Run(args)
	}
	return path, err
}

func TestHelp_FitsOneScreen(t *testing.T) {
	_, short, _ := runArgs(t, "--help")
	lines := strings.Split(strings.TrimSpace(short), "\n")
	if len(lines) > 24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > helpWidth }) {
		t.Errorf("--help does not fit 80x24:\n%s", short)
	}
	for _, name := range []string{"pair", "protect", "status", "task", "cluster status", "appliance", "history", "file", "verify"} {
		wantPart(t, "--help", short, "  "+name+"  ")
	}
}

func TestHelp_AllListsEveryCommand(t *testing.T) {
	_, all, _ := runArgs(t, "help", "--all")
	if _, byFlag, _ := runArgs(t, "--help", "--all"); byFlag != all {
		t.Errorf("--help --all prints\n%s", byFlag)
	}
	root := rootTopic()
	for _, c := range root.descendants() {
		if !c.isGroup() {
			wantPart(t, "help --all", all, "\n  "+c.path+" ")
		}
	}
}
