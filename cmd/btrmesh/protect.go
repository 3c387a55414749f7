package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

const flagPolicy textFlag = "policy"

func protectCommand() *cli.Command {
	return leaf{
		name: "protect", args: []string{"[SHARE...]"}, dry: true, long: true, check: checkSettingFlags, run: runProtect,
		flags: append(policyFlags(), flagPolicy.define("create or extend `POLICY` (default: one with the same targets)")),
	}.command()
}

func runProtect(s *session) error {
	if err := s.rejectEmpty(flagPolicy); err != nil {
		return err
	}
	request := func(dry control.Dry) control.Protect {
		req := control.Protect{SetPolicy: s.policyRequest(dry), Names: s.args()}
		req.Name = s.text(flagPolicy)
		return req
	}
	if !s.interactive() {
		return ask(s, control.RouteProtect, request(s.dry), s.protectedLines)
	}
	previewed := false
	return askConfirmed(s, control.RouteProtect, request, func(p control.Protected) error {
		if p.Unchanged {
			return nil
		}
		previewed = true
		return s.confirmProtect(p)
	}, func(p control.Protected) []string {
		if previewed {
			return slices.Concat([]string{protectedHeadline(p)}, factLines(say.Shortages(p.Policy.Selected)), protectedNextStep(p))
		}
		return s.protectedLines(p)
	})
}

// confirmProtect shows the preview. If the change stops tasks or deletes snapshots, a plain yes is not enough.
func (s *session) confirmProtect(p control.Protected) error {
	preview := append([]string{"This will " + p.Plan.Would + ":"}, factLines(s.Protected(p))...)
	if len(p.Archived) > 0 || p.Prunes.MayDelete() {
		return s.confirm("policy", p.Policy.Name, preview...)
	}
	return s.agree(preview)
}

func (s *session) protectedLines(p control.Protected) []string {
	return slices.Concat([]string{protectedHeadline(p)}, factLines(s.Protected(p)), protectedNextStep(p))
}

func protectedHeadline(p control.Protected) string {
	switch {
	case p.Created:
		return "✓ Added policy " + p.Policy.Name + "."
	case p.Unchanged:
		return "Policy " + p.Policy.Name + " already does this; nothing changed."
	}
	return "✓ Changed policy " + p.Policy.Name + "."
}

func protectedNextStep(p control.Protected) []string {
	if len(p.Placed) == 0 {
		return nil
	}
	return []string{"The first copies start now. To wait for them: sudo btrmesh sync"}
}
