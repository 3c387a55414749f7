package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
)

const (
	flagKeepTasks boolFlag = "keep-tasks"
	flagRecursive boolFlag = "recursive"
	flagExclude   listFlag = "exclude"
	flagTargets   listFlag = "to"

	flagRemoveShare   listFlag = "remove-share"
	flagRemoveExclude listFlag = "remove-exclude"
	flagRemoveTarget  listFlag = "remove-to"
)

var (
	flagCopies       = newParsedFlag("copies", input.Count)
	flagReplaceAfter = newParsedFlag("replace-after", input.SecondsOrOff)
)

func policyCommand() command {
	one := []string{"POLICY"}
	return group("policy",
		commandDoc{summary: "Keep a number of copies of many shares automatically"},
		leaf{
			name: "add", args: one, flags: policyFlags(), dry: true, long: true, check: checkSettingFlags, run: runPolicyAdd,
			help: commandDoc{
				summary:  "Add a policy and create its tasks",
				details:  "Give --all or --share, --copies or --to, and --every, --at or --schedule.",
				examples: []string{"sudo btrmesh policy add everything --all --copies 2 --every 5m"},
			},
		},
		leaf{
			name: "list", slow: true, run: runPolicyList, reach: reachEach,
			help: commandDoc{
				summary:  "List policies",
				examples: []string{"btrmesh policy list"},
			},
		},
		leaf{
			name: "show", args: one, slow: true, run: runPolicyShow,
			help: commandDoc{
				summary:  "Show the copies of each share, and the skipped shares",
				examples: []string{"btrmesh policy show everything"},
			},
		},
		leaf{
			name: "edit", args: one, flags: policyEditFlags(), dry: true, long: true, check: checkSettingFlags, run: runPolicyEdit,
			help: commandDoc{
				summary: "Change a policy and its tasks",
				details: "--share, --exclude, --to and --ignore add to their lists, and each has a flag that removes an entry. " +
					"Tasks that it no longer needs for a share or named target are archived.",
				examples: []string{
					"sudo btrmesh policy edit everything --exclude scratch",
					"sudo btrmesh policy edit everything --to nas-c --remove-to nas-b",
				},
			},
		},
		leaf{
			name: "enable", args: one, dry: true, long: true, run: switchPolicy(true, "enabled"),
			help: commandDoc{
				summary:  "Enable a policy and its tasks",
				examples: []string{"sudo btrmesh policy enable everything"},
			},
		},
		leaf{
			name: "disable", args: one, dry: true, long: true, run: switchPolicy(false, "disabled, and so are its tasks"),
			help: commandDoc{
				summary:  "Disable a policy and its tasks",
				examples: []string{"sudo btrmesh policy disable everything"},
			},
		},
		leaf{
			name: "remove", args: one, dry: true, long: true, run: runPolicyRemove,
			flags: []cli.Flag{flagKeepTasks.define("let its tasks continue instead of archiving them")},
			help: commandDoc{
				summary:  "Remove a policy and archive its tasks",
				details:  "Replicas and snapshots are kept.",
				examples: []string{"sudo btrmesh policy remove everything"},
			},
		})
}

func policyFlags() []cli.Flag {
	return append([]cli.Flag{
		flagAll.define("select all shares, including future ones"),
		flagShares.define("select the shares that match `GLOB`, with their nested subvolumes (repeatable)"),
		flagExclude.define("leave out the shares that match `GLOB` (repeatable), or off"),
		flagCopies.define("keep `N` copies, each on another appliance"),
		flagTargets.define("keep a copy on `APPLIANCE` or APPLIANCE:POOL (repeatable)"),
		flagReplaceAfter.define("with --copies, replace a target that is offline or full for `DURATION`, or off (default: 3d)"),
	}, settingFlags()...)
}

func policyEditFlags() []cli.Flag {
	return append(policyFlags(),
		flagRemoveShare.define("remove `GLOB` from the selected shares (repeatable)"),
		flagRemoveExclude.define("remove `GLOB` from the exclusions, so that its shares are copied (repeatable)"),
		flagRemoveTarget.define("stop copying to `PLACE` (repeatable)"))
}

// policyEdit returns a request that adds to the lists of a policy. Only "--exclude off" states a whole list.
func (s *session) policyEdit(dry control.Dry) control.SetPolicy {
	req := s.policyRequest(dry)
	req.Add = control.PolicyEntries{Shares: req.Shares, To: req.To}
	req.Remove = control.PolicyEntries{Shares: s.many(flagRemoveShare), Exclude: s.many(flagRemoveExclude), To: s.many(flagRemoveTarget)}
	req.Shares = nil
	req.To = nil
	if !slices.Contains(s.many(flagExclude), off) {
		req.Add.Exclude = req.Exclude
		req.Exclude = nil
	}
	return req
}

func (s *session) policyRequest(dry control.Dry) control.SetPolicy {
	req := control.SetPolicy{
		Name: s.arg(0), All: s.has(flagAll), Shares: s.many(flagShares), To: s.many(flagTargets), Copies: s.number(flagCopies),
		ReplaceAfterSeconds: flagReplaceAfter.optional(s.line), Set: s.settingsPatch(), Dry: dry,
	}
	if s.given(flagExclude) {
		req.Exclude = slices.DeleteFunc(slices.Clone(s.many(flagExclude)), func(pattern string) bool { return pattern == off })
	}
	return req
}

// policyLines returns a function that describes the result of a change.
func (s *session) policyLines(done string) func(control.PolicyChange) []string {
	return func(c control.PolicyChange) []string {
		first := "✓ policy " + c.Policy.Name + " " + done + "."
		if c.Unchanged {
			first = "Policy " + c.Policy.Name + " is unchanged."
		}
		return append([]string{first}, factLines(s.PolicyChange(c))...)
	}
}

func runPolicyAdd(s *session) error {
	return ask(s, control.RoutePolicyAdd, s.policyRequest(s.dry), func(c control.PolicyChange) []string {
		selected, _ := s.Selected(c.Policy)
		return s.policyLines("added; it selects " + quantity.Count(selected, "share"))(c)
	})
}

func runPolicyEdit(s *session) error {
	if !s.interactive() {
		return ask(s, control.RoutePolicyEdit, s.policyEdit(s.dry), s.policyLines("changed"))
	}
	return askConfirmed(s, control.RoutePolicyEdit, s.policyEdit, func(c control.PolicyChange) error {
		losses := say.PolicyLosses(c)
		if len(losses) == 0 {
			return nil
		}
		return s.confirm("policy", c.Policy.Name, append(losses, factLines(s.EditedHistory(c.History))...)...)
	}, s.policyLines("changed"))
}

func switchPolicy(enabled bool, done string) func(*session) error {
	return func(s *session) error {
		return ask(s, control.RoutePolicyEdit, control.SetPolicy{Name: s.arg(0), Enabled: &enabled, Dry: s.dry}, s.policyLines(done))
	}
}

func runPolicyRemove(s *session) error {
	req := control.RemovePolicy{Policy: s.arg(0), KeepTasks: s.has(flagKeepTasks), Dry: s.dry}
	return ask(s, control.RoutePolicyRemove, req, s.policyLines("removed"))
}

func (s *session) policyState(p control.Policy) string {
	if !p.Enabled {
		return "disabled"
	}
	selected, met := s.Selected(p)
	return fmt.Sprintf("met for %d of %s", met, quantity.Count(selected, "share"))
}

func runPolicyList(s *session) error {
	return list(s, control.RoutePolicies, control.None{},
		hint.PolicyAdd.For("everything").Switch("--all").With("--copies", "1").With("--every", "5m").Intro("No policies. Add one").String(),
		[]string{"POLICY", "SHARES", "TARGETS", ">EVERY", "~STATE"}, func(p control.Policy) row {
			return row{false, []cell{
				textCell(p.Name), textCell(say.Selection(p)), s.policyTargetsCell(p),
				s.scheduleCell(p.TaskSettings), textCell(s.policyState(p)),
			}}
		})
}

// policyTargetsCell has the addresses of a policy's places in TSV, or "any N".
func (s *session) policyTargetsCell(p control.Policy) cell {
	return cell{text: s.Targets(p), raw: cmp.Or(strings.Join(p.To, ", "), fmt.Sprintf("any %d", p.Copies))}
}

func runPolicyShow(s *session) error {
	return ask(s, control.RoutePolicy, control.PolicyRequest{Policy: s.arg(0)}, func(p control.Policy) []string {
		settings := strings.Join(s.Pace(p.TaskSettings), ", ") + ", replace after " + input.SecondsText(p.ReplaceAfterSeconds)
		facts := []control.Fact{
			{Name: "keep", Text: phrase.Of(say.Retention(p.TaskSettings, false))},
			{Name: "settings", Text: phrase.Of(settings)},
		}
		for _, share := range p.Selected {
			text := fmt.Sprintf("%s: %d of %d copies", share.Share, share.Copies, p.WantedCopies()) +
				say.Prefixed(" → ", strings.Join(s.places(share.Targets...), ", "))
			facts = append(facts, control.Fact{Name: "share", Text: phrase.Of(text)})
		}
		facts = slices.Concat(facts, s.Exceptions(p), say.Holders(p), say.Shortages(p.Selected), say.Skipped(p))
		facts = append(facts, control.Fact{Name: "skipped", Text: "any snapshots of other tools"})
		first := fmt.Sprintf("%s   %s → %s   %s   %s",
			p.Name, say.Selection(p), s.Targets(p), say.Schedule(p.TaskSettings), s.policyState(p))
		return append([]string{first}, factLines(facts)...)
	})
}
