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
	"btrmesh/mesh/text/say"
)

// allAppliances is the value of --on that repeats a command for each appliance.
const allAppliances = "all"

// reach says which appliances a command can concern.
type reach uint8

const (
	// reachOne is this appliance, or the one of --on.
	reachOne reach = iota
	// reachHere is only this appliance, because the command reads local files or needs a local administrator.
	reachHere
	// reachEach is like reachOne, and --on all repeats the command.
	reachEach
	// reachAll is all of the owner's appliances, unless --on names one. The daemon passes the request on.
	reachAll
)

// runWhereAsked runs a command on the appliances that --on selects.
func (l leaf) runWhereAsked(s *session) error {
	if err := s.rejectEmpty(flagOn); err != nil {
		return err
	}
	on := s.text(flagOn)
	switch {
	case on == "" && l.reach == reachAll, on == allAppliances && l.reach == reachAll:
		if err := s.unlockForOthers(on != ""); err != nil {
			return err
		}
		return l.runOnce(s)
	case on == "":
		return l.runOnce(s)
	case l.reach == reachHere, l.local && l.isPublic == nil:
		return problem.Usage("%s works only on the appliance where you run it, so it does not take --on.", commandPath(s.line))
	case l.from && s.readsBackup():
		return problem.Usage("give either --from or --on.")
	case on == allAppliances && (l.reach != reachEach || s.has(flagWatch)):
		return problem.Usage("%s works on one appliance at a time here. Give --on its name.", commandPath(s.line)).Hint(hint.ApplianceList)
	case on == allAppliances:
		return l.runOnEach(s)
	}
	return l.runOn(s, on)
}

// runOn runs a command for one appliance. What every member may read needs no passphrase, but shows more with one.
func (l leaf) runOn(s *session, appliance string) error {
	isPublic := l.isPublic != nil && l.isPublic(s)
	if isPublic && !s.hasPassphrase() {
		s.member = appliance
		return l.runOnce(s)
	}
	owner, err := s.owner()
	if err != nil {
		return err
	}
	if isPublic && !slices.Contains(owner.Others, appliance) {
		s.member = appliance
		return l.runOnce(s)
	}
	isRemote := !strings.EqualFold(appliance, owner.Appliance)
	if isRemote {
		if err := s.checkOwned(owner, appliance); err != nil {
			return err
		}
	}
	if isRemote {
		if err := s.unlock(); err != nil {
			return err
		}
	}
	local := s.client
	s.client = local.On(appliance)
	if isRemote {
		s.forwardedTo = appliance
		if !s.given(flagTimeout) && !l.long { // reaching it may take seconds
			s.client = s.client.WithTimeout(slowTimeout)
		}
	}
	defer func() {
		s.client = local
		s.forwardedTo = ""
	}()
	return s.withForwardedHints(l.runOnce(s))
}

// checkOwned fails, before the passphrase is typed, for a name that is not one of the owner's other appliances.
func (s *session) checkOwned(owner control.Owner, given string) error {
	isGiven := func(name string) bool { return strings.EqualFold(name, given) }
	var e *problem.Error
	switch {
	case !owner.Owned:
		e = problem.Fail(problem.CodeNotOwned, "here", owner.Appliance)
	case slices.ContainsFunc(owner.Others, isGiven):
		return nil
	case slices.ContainsFunc(owner.Foreign, isGiven):
		e = problem.Errorf(problem.CodeNotOwned, "%s is not one of your appliances.", given).
			Hint(hint.OwnerClaim.On(given).Intro("if it is yours,"))
	default: // an ID, or a mistake
		_, err := control.Call(s.ctx, s.client, control.RouteAppliance, control.ApplianceRequest{Appliance: given})
		return err
	}
	if s.line.Command.Name == "status" {
		e = e.Hint(hint.Status.For(given).Intro("to see what every member may"))
	}
	return e
}

// runOnEach repeats a command for this appliance and the owner's other ones, or for all members if they may read its result.
// One that fails does not stop the rest. The exit code is the highest one.
func (l leaf) runOnEach(s *session) error {
	owner, err := s.owner()
	if err != nil {
		return err
	}
	names := slices.Concat([]string{owner.Appliance}, owner.Others)
	switch {
	case l.isPublic != nil && l.isPublic(s):
		names = append(names, owner.Foreign...)
	case !owner.Owned:
		return problem.Fail(problem.CodeNotOwned, "here", owner.Appliance)
	case len(owner.Others) > 0:
		if err := s.unlock(); err != nil { // before anything has changed
			return err
		}
	}
	var failed []string
	var exit, idle int
	for _, name := range names {
		if err := s.heading(name); err != nil {
			return err
		}
		s.member = ""
		s.warned = nil
		err := l.runOn(s, name)
		if err == nil {
			continue
		}
		if s.ctx.Err() != nil {
			return err
		}
		if hasNothingToDo(err) && idle < len(names)-1 {
			idle++
			if err := s.note(say.Capital(err.Error())); err != nil {
				return err
			}
			continue
		}
		exit = max(exit, report(err, lineOf(s.line), s.err.w))
		if _, isVerdict := errors.AsType[exitError](err); !isVerdict {
			failed = append(failed, name)
		}
	}
	if len(failed) > 0 && !s.json {
		if err := s.note("", "Not done on "+enumerate(failed, "and")+". Repeat the command to complete it."); err != nil {
			return err
		}
	}
	if exit == problem.ExitOK {
		return nil
	}
	return exitError(exit)
}

// hasNothingToDo reports whether an appliance lacks the subject of a command, as one that only receives copies does.
// Under --on all, that is an error only if it is so everywhere.
func hasNothingToDo(err error) bool {
	e, isExplained := errors.AsType[*problem.Error](err)
	idleCodes := []string{problem.CodeShareNotFound, problem.CodeTaskNotFound, problem.CodeReplicaNotFound, problem.CodeTaskDisabled}
	return isExplained && slices.Contains(idleCodes, e.Code)
}

// heading separates the output of the appliances. Each JSON object names its own.
func (s *session) heading(appliance string) error {
	if s.json {
		return nil
	}
	return s.block("== " + appliance)
}

// owner returns the ownership of the local appliance.
func (s *session) owner() (control.Owner, error) {
	if s.ownership == nil {
		a, err := control.Call(s.ctx, s.client, control.RouteOwner, control.None{})
		if err != nil {
			return control.Owner{}, err
		}
		s.ownership = &a.Value
	}
	return *s.ownership, nil
}

// forwarded returns a line of output with commands that are safe to paste on this appliance.
func (s *session) forwarded(line string) string {
	if s.forwardedTo == "" || slices.Contains(s.sheet, line) {
		return line
	}
	return s.forwardedFrom(s.forwardedTo, line)[0]
}

// show prints a report that may contain hints.
func (s *session) show(report string) error {
	return s.print(strings.Join(each(strings.Split(report, "\n"), s.forwarded), "\n"))
}

// vaultSheet returns the lines of a recovery sheet. They never get --on, because they are for the day when its appliance is gone.
func (s *session) vaultSheet(sheet control.VaultSheet, keyFile string) []string {
	s.sheet = say.VaultSheet(sheet, keyFile)
	return s.sheet
}

// forwardedFrom is like forwarded, for the lines of any appliance.
func (s *session) forwardedFrom(appliance string, lines ...string) []string {
	forwarding := hint.Forwarding{From: appliance, Commands: each(s.line.App.Commands, func(c *cli.Command) string { return c.Name })}
	if o := s.ownership; o != nil {
		forwarding.Members = slices.Concat([]string{o.Appliance}, o.Others, o.Foreign)
	}
	return each(lines, forwarding.Apply)
}

// withForwardedHints applies forwarded to an error. A hint that repeats the command gets --on from the command line.
func (s *session) withForwardedHints(err error) error {
	e, isExplained := errors.AsType[*problem.Error](err)
	if !isExplained || s.forwardedTo == "" || isAboutTheWay(e) {
		return err
	}
	e.Msg = phrase.Of(s.forwarded(e.Msg.String()))
	for i, h := range e.Hints {
		isRetry := slices.ContainsFunc(e.Retries, func(r problem.Retry) bool { return r.Hint().Equal(h) })
		if !isRetry {
			e.Hints[i] = hint.Text(s.forwarded(h.String()))
		}
	}
	return e
}

// isAboutTheWay reports whether an error comes from the local daemon, so that its hints are for this appliance.
func isAboutTheWay(e *problem.Error) bool {
	return e.NotForwarded || e.Code == problem.CodeDaemonUnreachable
}

// refuseRelative fails for a path that depends on the working directory, which another appliance does not share.
func (s *session) refuseRelative(path string) error {
	if s.forwardedTo == "" {
		return nil
	}
	return problem.Usage("%s is relative to this appliance. With --on, give the absolute path on %s.", path, s.forwardedTo)
}

// always is the leaf.isPublic of a command whose flags do not matter.
func always(*session) bool { return true }
