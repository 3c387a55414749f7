package main

import (
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func tidyCommand() command {
	return leaf{
		name: "tidy", args: []string{"[SHARE...]"}, dry: true, long: true, run: runTidy, reach: reachAll,
		help: commandDoc{
			summary: "Delete what ended failovers have left on your appliances",
			details: "It deletes the read-only shares that are live on another appliance again, with their local snapshots, and the " +
				"replicas that were made of them. It keeps whatever is pinned or mounted. " +
				"It deletes a share that may have the only copy of a file only if you name it.",
			examples: []string{"sudo btrmesh tidy --dry-run"},
		},
	}.command()
}

func runTidy(s *session) error {
	req := func(dry control.Dry) control.Tidy { return control.Tidy{Shares: s.args(), Dry: dry} }
	confirm := func(t control.Tidied) error { return s.confirmTidying(t, "appliance", t.Appliance) }
	return askConfirmed(s, control.RouteTidy, req, confirm, func(t control.Tidied) []string {
		return s.tidyingLines(t, "✓ Tidied up "+t.Appliance+".")
	})
}

func runShareForget(s *session) error {
	req := func(dry control.Dry) control.Forget { return control.Forget{Share: s.arg(0), Dry: dry} }
	confirm := func(t control.Tidied) error { return s.confirmTidying(t, "share", s.arg(0)) }
	var isRefused bool
	err := askConfirmed(s, control.RouteShareForget, req, confirm, func(t control.Tidied) []string {
		isRefused = !t.ChangesAnything() && len(t.Kept) > 0
		return s.tidyingLines(t, "✓ Forgot "+s.arg(0)+" on "+t.Appliance+".")
	})
	if err == nil && isRefused {
		return problem.Errorf(problem.CodeSnapshotProtected, "the rest of %s cannot be deleted now.", s.arg(0))
	}
	return err
}

// confirmTidying shows the plan, and asks for the name of a share or an appliance.
func (s *session) confirmTidying(t control.Tidied, noun, name string) error {
	if t.Plan == nil { // it would change nothing
		return nil
	}
	return s.confirm(noun, name, append([]string{"This will permanently " + t.Plan.Would.String() + ":"}, factLines(t.Plan.Facts)...)...)
}

func (s *session) tidyingLines(t control.Tidied, success string) []string {
	if !t.ChangesAnything() {
		success = "Nothing was deleted on " + t.Appliance + "."
	}
	lines := s.withLosses(t.History, slices.Concat([]string{success}, factLines(say.Tidying(t)))...)
	for _, other := range t.Others {
		if other.Result != nil && len(other.Result.Deleted)+len(other.Result.Kept) > 0 {
			theirs := s.forwardedFrom(other.Appliance, factLines(say.Tidying(*other.Result))...)
			lines = slices.Concat(lines, []string{"On " + other.Appliance + ":"}, theirs)
		}
	}
	return withNext(lines, t.Next.Strings())
}
