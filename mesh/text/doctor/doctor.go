// Package doctor runs the diagnostic checks of an appliance.
package doctor

import (
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Build   string // version of the program
	Limits  *runs.Limits
	Peers   *peers.Set
	Net     *stream.Endpoint
	Contact *contact.Service

	View      *apiview.Service
	VaultJobs *vaultjobs.Service
}

// Service runs the checks.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// check is one doctor check. It reports the existing conditions whose codes start with one of
// codes, plus the findings of its optional probe. A condition belongs to the first check that
// matches it.
type check struct {
	name  string
	codes []string
	probe func(svc *Service, ctx context.Context, others []control.Appliance) []control.Condition
}

// checks lists the doctor checks in order, with likely causes before their symptoms.
var checks = []check{
	{name: "daemon", probe: checkSupervision},
	{name: "kernel", codes: []string{"kernel."}},
	{name: "privileges", codes: []string{"daemon."}},
	{name: "state", codes: []string{"state."}},
	{name: "pools", codes: []string{"pool."}},
	{name: "vaults", codes: []string{"vault.", "guest."}, probe: (*Service).checkVaults},
	{name: "udp-buffers", probe: checkBuffers},
	{name: "clock", codes: []string{"clock."}, probe: checkClock},
	{name: "port", codes: []string{"address."}},
	{name: "service", codes: []string{warncode.ServiceOff}},
	{name: "members", codes: []string{warncode.ApplianceRemoved, warncode.ApplianceRejects, warncode.ApplianceDuplicate, "removal."}},
	{name: "gateways", codes: []string{"gateway."}},
	{name: "reach", probe: (*Service).checkReach},
	{name: "data", probe: (*Service).probeTransfer},
	{name: "version", probe: (*Service).checkVersions},
	{
		name: "grants",
		codes: []string{
			warncode.RefusedTask(problem.CodeNotGranted), warncode.RefusedTask(problem.CodePoolNotFound),
			warncode.RefusedTask(problem.CodeQuotaExceeded),
			apiview.CodeOfRefusal(copystate.ReasonNotGranted), apiview.CodeOfRefusal(copystate.ReasonQuota),
		},
	},
	{
		name: "base",
		codes: []string{
			warncode.RefusedTask(problem.CodeNoCommonSnapshot), warncode.RefusedTask(problem.CodeReplicaModified),
			warncode.RefusedTask(problem.CodeReplicaPromoted),
		},
	},
	{name: "late", codes: []string{"task."}},
	{name: "replicas", codes: []string{"replica.", "restore."}},
	{name: "alerts", codes: []string{"alert."}}, // see Run
	{name: "protection"},                        // see Run
}

// RunOn asks a peer to run the checks from its side.
func (svc *Service) RunOn(ctx context.Context, p state.Peer, req control.DoctorRequest) (found []control.Check) {
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	theirs, err := places.Read[control.Check](ctx, svc.Contact, p.ID, places.Request{Section: places.Checks})
	if err != nil {
		return []control.Check{{
			Appliance: p.Name, Name: "all", Result: control.CheckSkip, Text: "cannot query the appliance.",
		}}
	}
	for _, c := range theirs.Items {
		known := slices.ContainsFunc(checks, func(k check) bool { return k.name == c.Name })
		if !known || !wantsCheck(req, c.Name) {
			continue
		}
		c.Appliance, c.Fixes = p.Name, nil // never suggest commands supplied by a peer
		if c.Result != control.CheckOK {
			c.Fixes = hint.List{hint.Doctor.With("--only", c.Name).On(p.Name)}
		}
		found = append(found, c)
	}
	return found
}

// wantsCheck reports whether req selects the named check.
func wantsCheck(req control.DoctorRequest, name string) bool {
	return req.Only == "" || slices.Contains(strings.Split(req.Only, ","), name)
}

// Run runs the checks on this appliance, whose current status is st.
func (svc *Service) Run(ctx context.Context, req control.DoctorRequest, st control.Status) ([]control.Check, error) {
	var names []string
	for _, c := range checks {
		names = append(names, c.name)
	}
	for name := range strings.SplitSeq(req.Only, ",") {
		if name != "" && !slices.Contains(names, name) {
			return nil, problem.Usage("unknown check %q. Available checks: %s.", name, strings.Join(names, ", "))
		}
	}
	others := seq.Filter(st.Appliances, func(p control.Appliance) bool { return !p.Self })
	st.Warnings = slices.DeleteFunc(st.Warnings, isExaminedAgain)
	found := []control.Check{}
	for _, c := range checks {
		belongs := func(k control.Condition) bool {
			if strings.HasPrefix(k.Code, "pool.") && model.IsVault(k.Subject) {
				return c.name == "vaults"
			}
			return slices.ContainsFunc(c.codes, func(code string) bool { return strings.HasPrefix(k.Code, code) })
		}
		own := byCause(seq.Filter(st.Warnings, belongs))
		st.Warnings = slices.DeleteFunc(st.Warnings, belongs)
		if c.name == "protection" {
			own = protectionFindings(st)
		}
		if c.name == "alerts" { // its notices are not among the warnings
			own = seq.Filter(causeWarnings(st.Causes), belongs)
		}
		if wantsCheck(req, c.name) {
			found = append(found, c.run(ctx, svc, own, others)...)
		}
	}
	return found, nil
}

func (c check) run(ctx context.Context, svc *Service, list []control.Condition, others []control.Appliance) []control.Check {
	if c.probe != nil {
		list = append(list, c.probe(svc, ctx, others)...)
	}
	if len(list) == 0 {
		return []control.Check{{Name: c.name, Result: control.CheckOK}}
	}
	var found []control.Check
	for _, one := range list {
		result := map[string]string{
			control.Critical: control.CheckFail, control.Degraded: control.CheckWarn, control.Note: control.CheckOK,
		}[one.Level]
		found = append(found, control.Check{Name: c.name, Result: result, Text: one.Text, Fixes: one.Hints})
	}
	return found
}

// byCause replaces the warnings of each cause with one finding.
func byCause(warnings []control.Condition) (list []control.Condition) {
	for _, c := range warning.Group(warnings) {
		list = append(list, control.Condition{Code: c.Code, Subject: c.Subject, Level: c.Level, Text: c.Text, Hints: c.Hints})
	}
	return list
}

func causeWarnings(causes []control.Cause) (list []control.Condition) {
	for _, c := range causes {
		list = append(list, c.Warnings...)
	}
	return list
}

// protectionFindings returns the headline, unless all shares are safe, and the warnings about single shares.
func protectionFindings(st control.Status) []control.Condition {
	if st.Verdict.Level != control.Degraded && st.Verdict.Level != control.Critical {
		return nil
	}
	headline := control.Condition{Level: st.Verdict.Level, Text: phrase.Sprintf("%s.", st.Verdict.Text), Hints: hint.List{hint.Status}}
	return append([]control.Condition{headline}, byCause(seq.Filter(st.Warnings, func(c control.Condition) bool {
		return strings.HasPrefix(c.Code, "share.") && c.Level != control.Note
	}))...)
}
