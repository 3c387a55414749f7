package inventory

import (
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Fault is a failure of a task that does not end by waiting. The zero value means none.
type Fault struct {
	Reason copystate.Reason `json:"reason"`
	Text   phrase.Text      `json:"text,omitempty"`
	Quota  string           `json:"-"` // that would take the run; known only to the two appliances themselves
}

// IsZero reports whether there is no fault.
func (f Fault) IsZero() bool { return f.Reason == "" }

// IsRefusal reports whether every retry fails until the owner acts.
func (f Fault) IsRefusal() bool { return !f.IsZero() && f.Reason != copystate.ReasonRunFailed }

// FaultOf classifies the failure of a run.
func FaultOf(failed state.Run) Fault {
	return Fault{Reason: reasonOf(failed), Text: runs.ReasonOf(failed), Quota: failed.Args["enough"]}
}

func reasonOf(failed state.Run) copystate.Reason {
	switch failed.Code {
	case problem.CodeNoSpace, problem.CodeQuotaExceeded:
		if failed.Args["full"] != "" {
			return copystate.ReasonSourceFull
		}
		if failed.Code == problem.CodeQuotaExceeded && failed.Args["enough"] != "" {
			return copystate.ReasonQuota
		}
		return copystate.ReasonNoSpace
	case problem.CodeNotGranted:
		return copystate.ReasonNotGranted
	case problem.CodePoolNotFound:
		return copystate.ReasonNoPool
	case problem.CodeNoCommonSnapshot:
		return copystate.ReasonNoBase
	case problem.CodeReplicaModified:
		return copystate.ReasonModified
	case problem.CodeReplicaPromoted:
		return copystate.ReasonPromoted
	case problem.CodePeerRemoved:
		return copystate.ReasonHolderRemoved
	}
	return copystate.ReasonRunFailed
}

// StandingFailure returns the failed run of t that no successful one has followed.
func (svc *Service) StandingFailure(t state.Task) (failed state.Run, stands bool, err error) {
	if t.FailedRun == 0 || !t.Enabled {
		return state.Run{}, false, nil
	}
	failed, err = state.Read(svc.Store, func(tx *state.Tx) (state.Run, error) {
		run, _, err := tx.Run(state.Send, certs.ID{}, t.Name, t.FailedRun)
		return run, err
	})
	if err != nil {
		return state.Run{}, true, fmt.Errorf("read run %d: %w", t.FailedRun, err)
	}
	leftUnnoticed := failed.Code == problem.CodePoolAbsent && t.MayBeAway() // its disk was unplugged before a probe had noticed
	return failed, !leftUnnoticed, nil
}

// faultOf returns the refusal of the last run of a local task, or else its standing failure.
func (svc *Service) faultOf(t state.Task) Fault {
	if t.Enabled && t.Failures > 0 && !svc.IsAway(t) {
		last, err := state.Read(svc.Store, func(tx *state.Tx) (state.Run, error) {
			last, _, err := tx.LastEndedRun(t.Name)
			return last, err
		})
		if err != nil {
			return Fault{Reason: copystate.ReasonRunFailed, Text: phrase.Of(err.Error())}
		}
		if fault := FaultOf(last); fault.IsRefusal() {
			return fault
		}
	}
	failed, stands, err := svc.StandingFailure(t)
	switch {
	case err != nil:
		return Fault{Reason: copystate.ReasonRunFailed, Text: phrase.Of(err.Error())}
	case stands:
		return FaultOf(failed)
	}
	return Fault{}
}

// Live returns the entry of a local task as it is now. The state of its share is that of the last scan in inv.
func (svc *Service) Live(inv *Inventory, t state.Task) Task {
	live := svc.Task(t)
	live.Fault = svc.faultOf(t)
	scanned, _ := inv.Writer(live.Route())
	if scanned.Name != t.Name {
		return live
	}
	live.Disk = scanned.Disk
	live.FirstCopy = scanned.FirstCopy
	live.Due = scanned.Due
	live.Parts = scanned.Parts
	hasSucceededSince := live.AsOf.After(scanned.AsOf)
	if !hasSucceededSince {
		live.Drift = scanned.Drift
		live.Behind = scanned.Behind
		live.Failure = scanned.Failure
	}
	return live
}

// refusal is a run of another member that this appliance has refused.
type refusal struct {
	Fault
	at time.Time
}

// NoteRefusal records that this appliance has refused a run of a member's task. It need not wait for the source to report that.
func (svc *Service) NoteRefusal(route Route, refused state.Run) {
	fault := FaultOf(refused)
	if !fault.Reason.IsOfHolder() || route.Source == svc.Me {
		return
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.reports[route.Source].writes(route) { // so that a peer cannot fill the map
		svc.refusals[route] = refusal{fault, svc.Now()}
	}
}

// NoteAdmission records that this appliance has accepted a run, or confirmed that its replica is unchanged.
func (svc *Service) NoteAdmission(route Route) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	delete(svc.refusals, route)
}

// withRefusals gives the tasks in the report of a member the faults that this appliance has caused.
func (svc *Service) withRefusals(r Report) Report {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if len(svc.refusals) == 0 {
		return r
	}
	r.Tasks = slices.Clone(r.Tasks)
	for i, t := range r.Tasks {
		refused, wasRefused := svc.refusals[t.Route()]
		hasEnded := !t.Failing && t.Fault.IsZero() && r.At.Sub(refused.at) > maxScanAge // the source has had time to record it
		if wasRefused && t.Phase.Runs() && !hasEnded {
			r.Tasks[i].Fault = refused.Fault
		}
	}
	return r
}
