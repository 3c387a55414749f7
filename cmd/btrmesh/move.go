package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func rollbackCommand() command {
	return leaf{
		name: "rollback", args: []string{"[SHARE...]"}, dry: true, slow: true, run: runRollback,
		flags: []cli.Flag{
			flagTo.define("return to the newest snapshot up to `TIME`, or to the snapshot of that name"),
			flagExact.define("with --to latest, do not bring back a deleted nested subvolume that the snapshot lacks"),
			flagBeforeAlarm.define("return to the state before the last mass change"),
			flagUndo.define("return to the state before the last rollback"),
			flagResume.define("finish a rollback or failback that has stopped half-way"),
			flagAllowMissing.define("leave a nested subvolume without a copy as it is, and pass over a newer pin that is out of reach"),
			noLimitFlag(),
		},
		help: commandDoc{
			summary: "Return shares or folders to an earlier time, in place",
			details: "Files that the snapshot lacks are removed, and unchanged files are not touched. The present state is pinned first. " +
				"Nested subvolumes are included. Stop the programs that write to the shares beforehand. " +
				"For one folder, give SHARE/PATH or its absolute path; the rest of the share stays as it is and may remain in use.",
			examples: []string{
				"sudo btrmesh rollback photos --to yesterday", "sudo btrmesh rollback --before-alarm", "sudo btrmesh rollback photos --undo",
				"sudo btrmesh rollback photos/2026 --to yesterday",
			},
		},
	}.command()
}

func runRollback(s *session) error {
	req := func(dry control.Dry) control.Rollback {
		return control.Rollback{
			Shares: s.args(), To: s.text(flagTo), BeforeAlarm: s.has(flagBeforeAlarm), Undo: s.has(flagUndo), Resume: s.has(flagResume),
			AllowMissing: s.has(flagAllowMissing), Exact: s.has(flagExact), Bandwidth: s.bandwidth(), Dry: dry,
		}
	}
	if s.has(flagResume) { // it was confirmed when it began
		return changeShares(s, control.RouteRollback, req(s.dry))
	}
	return confirmAndChangeShares(s, control.RouteRollback, req)
}

func takeOverCommand(
	name string, route control.Route[control.TakeOver, control.ShareOperation], all string, help commandDoc, more ...cli.Flag,
) leaf {
	return leaf{
		name: name, args: []string{"[SHARE...]"}, dry: true, slow: true, help: help,
		flags: append([]cli.Flag{
			flagAll.define(all),
			flagFrom.define("the appliance `NAME` that has the shares now"),
			allowMissingFlag(), skipDamagedFlag(), noLimitFlag(),
		}, more...),
		run: func(s *session) error {
			if err := s.rejectEmpty(flagAs); err != nil {
				return err
			}
			route := route
			if s.has(flagUndo) {
				route = control.RouteUndoFailover
			}
			return confirmAndChangeShares(s, route, func(dry control.Dry) control.TakeOver {
				return control.TakeOver{
					Shares: s.args(), All: s.has(flagAll), From: s.text(flagFrom), As: s.text(flagAs),
					Tolerance: s.tolerance(), Bandwidth: s.bandwidth(), Dry: dry,
				}
			})
		},
	}
}

func failoverCommand() command {
	help := commandDoc{
		summary: "Make the copies of another appliance's shares live here",
		details: "Run it on the appliance that has the copies. The shares are then replicated back. If the other appliance " +
			"still works, run handover there first. It also accepts a relayed copy. To choose among several copies, give SHARE as a replica.",
		examples: []string{"sudo btrmesh failover --all --from nas-a", "sudo btrmesh failover --all --from nas-a --undo"},
	}
	return takeOverCommand("failover", control.RouteFailover, "all shares of that appliance that have a copy here", help,
		flagAs.define("give the one live share the new `NAME`"),
		flagUndo.define("end the failover without sending anything back; the shares stay here, read-only")).command()
}

func failbackCommand() command {
	help := commandDoc{
		summary: "Take shares back after a failover, with their tasks and history",
		details: "Run it on the original appliance. If the other one is not yours, run handover there first. " +
			"The original shares are updated in place, and their present state is pinned first.",
		examples: []string{"sudo btrmesh failback --all --from nas-b"},
	}
	failback := takeOverCommand("failback", control.RouteFailback, "all shares that the appliance has taken over from this one", help)
	failback.reach = reachAll
	return failback.command()
}

func handoverCommand() command {
	return leaf{
		name: "handover", args: []string{"[SHARE...]"}, dry: true, slow: true, check: checkHandover,
		flags: []cli.Flag{
			flagAll.define("the shares that came from that appliance in a failover, or else all that are replicated to it"),
			flagTo.define("the `APPLIANCE` that takes over, or APPLIANCE:POOL (required without --undo)"),
			flagUndo.define("make the shares writable again; without SHARE, all that were not taken over"),
			flagForGood.define("after a failover, leave the shares there; the old ones here become read-only, and their tasks stop"),
		},
		run: func(s *session) error {
			req := func(dry control.Dry) control.HandOverShares {
				return control.HandOverShares{
					Shares: s.args(), All: s.has(flagAll), To: s.text(flagTo), ForGood: s.has(flagForGood), Undo: s.has(flagUndo), Dry: dry,
				}
			}
			if s.has(flagForGood) {
				return confirmAndChangeShares(s, control.RouteHandOverShares, req)
			}
			return changeShares(s, control.RouteHandOverShares, req(s.dry))
		},
		help: commandDoc{
			summary: "Stop writes and send the last changes, before a failover or failback",
			details: "Run it on the appliance that has the live shares. It waits while a program has a file open for writing. " +
				"Until the other appliance takes over, --undo reverses it.",
			examples: []string{
				"sudo btrmesh handover --all --to nas-a", "sudo btrmesh handover --undo", "sudo btrmesh handover --all --to nas-b --for-good",
			},
		},
	}.command()
}

func checkHandover(c *cli.Context) error {
	if flagUndo.value(c) {
		return nil
	}
	return checkRequired(c, flagTo)
}

// previewShares returns the result of a dry run.
func previewShares[Req any](s *session, route control.Route[Req, control.ShareOperation], dryRun Req) (control.ShareOperation, error) {
	bar := progressBar{session: s}
	var plan control.ShareOperation
	err := control.Follow(s.ctx, s.client, route, dryRun, func(a control.Answer[control.ShareOperation]) error {
		plan = a.Value
		s.answeredBy(a.Head)
		return bar.showStep(plan.Step)
	})
	return plan, errors.Join(err, bar.clear())
}

// confirmAndChangeShares is like changeShares, but without --yes it first shows the plan and asks.
func confirmAndChangeShares[Req any](s *session, route control.Route[Req, control.ShareOperation], req func(control.Dry) Req) error {
	if s.dry.DryRun || s.has(flagYes) {
		return changeShares(s, route, req(s.dry))
	}
	plan, err := previewShares(s, route, req(control.Dry{DryRun: true}))
	if err != nil {
		return err
	}
	hasWork := slices.ContainsFunc(plan.Shares, func(c control.ShareChange) bool { return c.Error == nil && !c.Unchanged })
	switch {
	case hasWork:
		if err := s.agree(phrase.Strings(s.ShareOperation(plan, true))); err != nil {
			return err
		}
	case plan.Error != nil:
		return plan.Error
	}
	return changeShares(s, route, req(s.dry))
}

// changeShares follows an operation on shares, or its dry run, and prints the result.
func changeShares[Req any](s *session, route control.Route[Req, control.ShareOperation], req Req) error {
	bar := progressBar{session: s}
	var last control.ShareOperation
	err := control.Follow(s.ctx, s.client, route, req, func(a control.Answer[control.ShareOperation]) error {
		before := last
		last = a.Value
		s.answeredBy(a.Head)
		isWaiting := strings.Contains(last.Step, "waiting") && last.Step == before.Step
		switch {
		case s.json:
			return s.raw(a.Raw)
		case !last.EndedAt.IsZero():
			return nil
		case isWaiting && !s.err.terminal:
			return bar.announce(last.Step)
		case last.DoneBytes == 0:
			return bar.showStep(last.Step)
		}
		record := control.Record{Task: last.Step, AppliedBytes: last.DoneBytes}
		return bar.show(control.Run{Record: record, BytesPerSecond: last.BytesPerSecond}, a.Time)
	})
	err = errors.Join(err, bar.clear())
	switch {
	case s.ctx.Err() != nil && !s.dry.DryRun:
		return s.interrupted("the " + s.line.Command.Name + " continues in the background. Repeat the command to follow it.")
	case err != nil:
		return err
	case last.EndedAt.IsZero():
		return problem.Errorf(problem.CodeInterrupted, "the daemon stopped before the %s ended.", s.line.Command.Name).
			Fact("repeat the command to complete it")
	}
	if isRefused := len(last.Shares) == 1 && last.Shares[0].Error != nil && last.Shares[0].Saved == ""; isRefused && last.Error != nil {
		return last.Error
	}
	for i, c := range last.Shares {
		last.Shares[i].Warnings = hint.Texts(s.notOnScreen(c.Warnings.Strings())...)
	}
	if lines := s.ShareOperation(last, s.dry.DryRun); !s.json && len(lines) > 0 {
		if err := s.block(phrase.Strings(lines)...); err != nil {
			return err
		}
	}
	if last.Error != nil {
		return last.Error
	}
	return nil
}
