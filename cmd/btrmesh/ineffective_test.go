package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestIdleFlags_Exist(t *testing.T) {
	for _, idle := range idleFlags {
		at := rootTopic().Command
		for word := range strings.FieldsSeq(idle.command) {
			if at = at.Command(word); at == nil {
				t.Fatalf("there is no command %s", idle.command)
			}
		}
		for _, f := range idle.flags {
			if !slices.ContainsFunc(append(globalFlags(), at.Flags...), func(own cli.Flag) bool { return own.Names()[0] == f.name() }) {
				t.Errorf("%s has no --%s", idle.command, f.name())
			}
		}
	}
}
