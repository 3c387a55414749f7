package api

import (
	"context"
	"slices"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/monitor"
	"btrmesh/mesh/internal/remote"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/peers"
)

// check is one check of the doctor. It finds conditions that are known already, by the
// beginnings of their codes, and what it sees when it looks anew. A condition belongs to the
// first check that names it.
type check struct {
	name  string
	codes []string
	look  func(a *API, ctx context.Context, others []control.Appliance) []control.Condition
}

// checks are made in this order: what is first may be the cause of what comes later.
var checks = []check{
	{name: "daemon", look: lookAtSupervision},
	{name: "kernel", codes: []string{"kernel."}},
	{name: "privileges", codes: []string{"daemon."}},
	{name: "state", codes: []string{"state."}},
	{name: "pools", codes: []string{"pool."}},
	{name: "udp-buffers", look: lookAtBuffers},
	{name: "clock", codes: []string{"clock."}, look: lookAtClock},
	{name: "port", codes: []string{"address."}},
	{name: "service", codes: []string{monitor.CodeServiceOff}},
	{name: "members", codes: []string{"appliance.removed", "appliance.rejects", "appliance.duplicate", "removal."}},
	{name: "reach", look: (*API).checkReach},
	{name: "data", look: (*API).lookForData},
	{name: "version", look: (*API).checkVersions},
	{name: "grants", codes: []string{monitor.CodeOf(control.CodeNotGranted), monitor.CodeOf(control.CodePoolNotFound), monitor.CodeOf(control.CodeQuotaExceeded)}},
	{name: "base", codes: []string{monitor.CodeOf(control.CodeNoCommonSnapshot), monitor.CodeOf(control.CodeReplicaModified), monitor.CodeOf(control.CodeReplicaPromoted)}},
	{name: "late", codes: []string{"task."}},
	{name: "replicas", codes: []string{"replica.", "restore."}},
	{name: "protection"}, // see examine
}

// Doctor looks whether all is well, and says of each thing what it found. An appliance that is
// asked about looks at the same things from its side.
func (a *API) Doctor(ctx context.Context, req control.DoctorRequest) ([]control.Check, error) {
	found, err := a.examine(ctx, req)
	if err != nil || req.Appliance == "" {
		return found, err
	}
	p, err := a.peerMeant(req.Appliance)
	if err != nil || p.ID == a.Me {
		return found, err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	theirs, err := remote.Fetch[control.Check](ctx, a.svc.Env, p.ID, remote.Request{Section: remote.Checks})
	if err != nil {
		return append(found, control.Check{Appliance: p.Name, Name: "all", Result: control.CheckSkip, Text: "it could not be asked."}), nil
	}
	for _, c := range theirs {
		if known := slices.ContainsFunc(checks, func(k check) bool { return k.name == c.Name }); !known || !asked(req, c.Name) {
			continue
		}
		c.Appliance, c.Fixes = p.Name, nil // nobody else says what is to be typed here
		if c.Result != control.CheckOK {
			c.Fixes = []string{"on " + p.Name + ": sudo btrmesh doctor --only " + c.Name}
		}
		found = append(found, c)
	}
	return found, nil
}

// asked tells whether a check is among those that were asked for.
func asked(req control.DoctorRequest, name string) bool {
	return req.Only == "" || slices.Contains(strings.Split(req.Only, ","), name)
}

// examine makes the checks from here.
func (a *API) examine(ctx context.Context, req control.DoctorRequest) ([]control.Check, error) {
	var names []string
	for _, c := range checks {
		names = append(names, c.name)
	}
	for name := range strings.SplitSeq(req.Only, ",") {
		if name != "" && !slices.Contains(names, name) {
			return nil, control.Usage("there is no check %q, but %s.", name, strings.Join(names, ", "))
		}
	}
	st, err := a.Status(ctx, control.StatusRequest{Appliance: req.Appliance})
	if err != nil {
		return nil, err
	}
	others := seq.Filter(st.Appliances, func(p control.Appliance) bool { return !p.Self })
	found := []control.Check{}
	for _, c := range checks {
		belongs := func(k control.Condition) bool {
			return slices.ContainsFunc(c.codes, func(code string) bool { return strings.HasPrefix(k.Code, code) })
		}
		own := seq.Filter(st.Warnings, belongs)
		st.Warnings = slices.DeleteFunc(st.Warnings, belongs)
		if c.name == "protection" {
			own = protectionFindings(st)
		}
		if asked(req, c.name) {
			found = append(found, c.make(ctx, a, own, others)...)
		}
	}
	return found, nil
}

func (c check) make(ctx context.Context, a *API, list []control.Condition, others []control.Appliance) []control.Check {
	if c.look != nil {
		list = append(list, c.look(a, ctx, others)...)
	}
	if len(list) == 0 {
		return []control.Check{{Name: c.name, Result: control.CheckOK}}
	}
	var found []control.Check
	for _, one := range list {
		result := map[string]string{control.Critical: control.CheckFail, control.Degraded: control.CheckWarn, control.Note: control.CheckOK}[one.Level]
		found = append(found, control.Check{Name: c.name, Result: result, Text: one.Text, Fixes: one.Hints})
	}
	return found
}

// protectionFindings returns the headline, unless all shares are safe, and the warnings about single shares.
func protectionFindings(st control.Status) []control.Condition {
	if st.Verdict.Level != control.Degraded && st.Verdict.Level != control.Critical {
		return nil
	}
	headline := control.Condition{Level: st.Verdict.Level, Text: st.Verdict.Text + ".", Hints: []string{"btrmesh status"}}
	return append([]control.Condition{headline}, seq.Filter(st.Warnings, func(c control.Condition) bool {
		return strings.HasPrefix(c.Code, "share.") && c.Level != control.Note
	})...)
}
