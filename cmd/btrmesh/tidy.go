package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func tidyCommand() *cli.Command {
	return leaf{name: "tidy", args: []string{"[SHARE...]"}, dry: true, long: true, run: runTidy}.command()
}

func runTidy(s *session) error {
	req := func(dry control.Dry) control.Tidy { return control.Tidy{Shares: s.args(), Dry: dry} }
	return askConfirmed(s, control.RouteTidy, req, s.confirmTidying, func(t control.Tidied) []string {
		return tidyingLines(t, "✓ Tidied up "+t.Appliance+".")
	})
}

func runShareForget(s *session) error {
	req := func(dry control.Dry) control.Forget { return control.Forget{Share: s.arg(0), Dry: dry} }
	return askConfirmed(s, control.RouteShareForget, req, s.confirmTidying, func(t control.Tidied) []string {
		return tidyingLines(t, "✓ Forgot "+s.arg(0)+" on "+t.Appliance+".")
	})
}

func (s *session) confirmTidying(t control.Tidied) error {
	if t.Plan == nil { // it would change nothing
		return nil
	}
	return s.confirm("appliance", t.Appliance, append([]string{"This will permanently " + t.Plan.Would + ":"}, factLines(t.Plan.Facts)...)...)
}

func tidyingLines(t control.Tidied, success string) []string {
	if !t.ChangesAnything() {
		success = "Nothing was deleted on " + t.Appliance + "."
	}
	return withNext(slices.Concat([]string{success}, factLines(say.Tidying(t))), t.Next.Commands())
}
