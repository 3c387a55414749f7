package lab

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Runs and reports change the status in the background, so samples from two plays would differ by chance. A script therefore
// states the exit codes of status --check, and the releases and the current code must all reach them after every step.

// statusRule states the exit codes of status --check on one appliance.
type statusRule struct {
	host  string
	exits []string // several only while background work can change the result

	releases []string // set for an exception
	isKept   bool     // the exception outlasts an upgrade
}

const statusList = `((?: nas-[a-z]+=[0-9,]+)+)`

var (
	statusLine          = regexp.MustCompile(`^  status` + statusList + `$`)
	statusExceptionLine = regexp.MustCompile(`^  (corrected|released|kept) since (\S+) \(status` + statusList + `\): .+`)
)

// parseStatusRules returns nil if a line of a script is not about the status.
func parseStatusRules(line string) (rules []statusRule) {
	var rule statusRule
	var list string
	if match := statusLine.FindStringSubmatch(line); match != nil {
		list = match[1]
	}
	if match := statusExceptionLine.FindStringSubmatch(line); match != nil {
		rule = statusRule{releases: strings.Split(match[2], ","), isKept: match[1] == "kept"}
		list = match[3]
	}
	for entry := range strings.FieldsSeq(list) {
		host, exits, _ := strings.Cut(entry, "=")
		rule.host = host
		rule.exits = strings.Split(exits, ",")
		rules = append(rules, rule)
	}
	return rules
}

// StatesStatus reports whether s has a line about the status.
func (s Script) StatesStatus() bool {
	return slices.ContainsFunc(s.Steps, func(step ScriptStep) bool { return step.status != nil })
}

// PlayWithStatus is like Play, and checks the status of every running appliance after each step. first is the release that
// the appliances start with, or zero for the current code.
func (p *Player) PlayWithStatus(first Release) {
	p.T.Helper()
	firstBinary := p.Nodes[0].Binary
	var rules []statusRule
	p.play(func(step ScriptStep) {
		rules = append(rules, step.status...)
		for _, a := range p.Nodes {
			if a.Process != nil {
				a.awaitStatus(step, wantedExits(rules, a.Name, first, a.Binary != firstBinary))
			}
		}
	})
}

// wantedExits returns the codes of the last rule that applies to an appliance.
func wantedExits(rules []statusRule, host string, first Release, isUpgraded bool) []string {
	for _, rule := range slices.Backward(rules) {
		isExcepted := slices.Contains(rule.releases, first.Commit) && (rule.isKept || !isUpgraded)
		if rule.host == host && (rule.releases == nil || isExcepted) {
			return rule.exits
		}
	}
	return []string{"0"}
}

func (a *Appliance) awaitStatus(step ScriptStep, exits []string) {
	a.T.Helper()
	for start := time.Now(); ; time.Sleep(pollInterval(start)) {
		out, diag, exit := a.Run("status", "--check")
		if slices.Contains(exits, strconv.Itoa(exit)) {
			return
		}
		if time.Since(start) > 2*Patience {
			a.T.Fatalf("line %d: status --check on %s exits with %d, want %s:\n%s%s", step.Line, a.Name, exit, exits, out, diag)
		}
	}
}
