package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func rollbackCommand() *cli.Command {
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
	name string, route control.Route[control.TakeOver, control.ShareOperation], all string, more ...cli.Flag,
) *cli.Command {
	return leaf{
		name: name, args: []string{"[SHARE...]"}, dry: true, slow: true,
		flags: append([]cli.Flag{
			flagAll.define(all),
			flagFrom.define("the appliance `NAME` that has the shares now"),
			allowMissingFlag(), skipDamagedFlag(),
		}, more...),
		run: func(s *session) error {
			route := route
			if s.has(flagUndo) {
				route = control.RouteUndoFailover
			}
			return confirmAndChangeShares(s, route, func(dry control.Dry) control.TakeOver {
				return control.TakeOver{Shares: s.args(), All: s.has(flagAll), From: s.text(flagFrom), Tolerance: s.tolerance(), Dry: dry}
			})
		},
	}.command()
}

func failoverCommand() *cli.Command {
	return takeOverCommand("failover", control.RouteFailover, "all shares of that appliance that have a copy here",
		flagUndo.define("end the failover without sending anything back; the shares stay here, read-only"))
}

func failbackCommand() *cli.Command {
	return takeOverCommand("failback", control.RouteFailback, "all shares that the appliance has taken over from this one")
}

func handoverCommand() *cli.Command {
	return leaf{
		name: "handover", args: []string{"[SHARE...]"}, dry: true, slow: true, needs: []namedFlag{flagTo},
		flags: []cli.Flag{
			flagAll.define("the shares that came from that appliance in a failover, or else all that are replicated to it"),
			flagTo.define("the appliance `NAME` that takes over"),
			flagForGood.define("after a failover, leave the shares there; the old ones here become read-only, and their tasks stop"),
		},
		run: func(s *session) error {
			req := func(dry control.Dry) control.HandOverShares {
				return control.HandOverShares{Shares: s.args(), All: s.has(flagAll), To: s.text(flagTo), ForGood: s.has(flagForGood), Dry: dry}
			}
			if s.has(flagForGood) {
				return confirmAndChangeShares(s, control.RouteHandOverShares, req)
			}
			return changeShares(s, control.RouteHandOverShares, req(s.dry))
		},
	}.command()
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
		if err := s.agree(s.ShareOperation(plan, true)); err != nil {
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
		case len(last.Warnings) > 0:
			return errors.Join(bar.clear(), s.warnOnce(last.Warnings))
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
	for i, c := range last.Shares {
		last.Shares[i].Warnings = s.notOnScreen(c.Warnings)
	}
	if lines := s.ShareOperation(last, s.dry.DryRun); !s.json && len(lines) > 0 {
		if err := s.block(lines...); err != nil {
			return err
		}
	}
	if last.Error != nil {
		return last.Error
	}
	return nil
}
