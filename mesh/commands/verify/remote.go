package verify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// A source has a holder start the comparison of one replica, and then asks for its progress until it ends. The holder repairs
// nothing for it. The source writes its own hints, because the owner may paste them.

const (
	maxAnswerDelay = 2 * time.Second // for which a holder waits for the end before it answers
	cancelTimeout  = 5 * time.Second
	maxFacts       = 20
	maxFactBytes   = 300
)

// Report is a holder's account of one comparison.
type Report struct {
	Started   time.Time `json:"started"` // identifies the comparison
	Ended     bool      `json:"ended,omitempty"`
	ReadBytes int64     `json:"read_bytes,omitempty"`

	// If it has passed.
	Compared   string `json:"compared,omitempty"`
	Unmodified int64  `json:"unmodified,omitempty"`

	// If it has failed.
	Failure       string   `json:"failure,omitempty"`
	Facts         []string `json:"facts,omitempty"`
	Damaged       bool     `json:"damaged,omitempty"`
	SourceDamaged bool     `json:"source_damaged,omitempty"` // only the source could not read some files
}

// Answer takes one step of a verification for a member, who must be allowed to read the replica.
func (svc *Service) Answer(ctx context.Context, peer certs.ID, which places.Selector, step places.VerifyStep) (Report, error) {
	r, err := svc.Holders.FindFor(ctx, peer, which)
	if err != nil {
		return Report{}, err
	}
	o := operation.Last[*Result](svc.Operations, r.Address)
	switch {
	case step.Started.IsZero():
		if o, err = svc.startComparison(ctx, r, Scope{NoNested: true}); err != nil {
			return failureReport(r, err), nil
		}
	case o == nil || !o.Status().StartedAt.Equal(step.Started):
		return failureReport(r, errors.New("the verification was interrupted")), nil
	case step.Cancel:
		o.Cancel()
	}
	patience, cancel := context.WithTimeout(ctx, maxAnswerDelay)
	defer cancel()
	_ = o.Wait(patience) // the status has the outcome
	status := o.Status()
	if status.EndedAt.IsZero() {
		return Report{Started: status.StartedAt, ReadBytes: status.DoneBytes}, nil
	}
	result, failure := o.Result(ctx)
	if failure == nil {
		return Report{Ended: true, ReadBytes: result.ReadBytes, Compared: result.Compared, Unmodified: result.Unmodified}, nil
	}
	if r, err = svc.current(ctx, r); err != nil { // for the record of the damage
		return Report{}, err
	}
	return failureReport(r, failure), nil
}

func failureReport(r inventory.Replica, err error) Report {
	e := problem.AsError(err)
	report := Report{
		Ended: true, Failure: wire.Clip(e.Msg.String(), maxFactBytes), Facts: clipFacts(e.Facts), Damaged: e.Code == problem.CodeReplicaDamaged,
	}
	report.SourceDamaged = report.Damaged && r.IsSourceDamaged() && !r.Record.Damaged
	return report
}

func clipFacts(facts []phrase.Text) (clipped []string) {
	for _, fact := range facts[:min(len(facts), maxFacts)] {
		clipped = append(clipped, shell.Plain(wire.Clip(fact.String(), maxFactBytes)))
	}
	return clipped
}

// askHolder has the target of t compare its replica, and waits for the result. Ending ctx cancels that.
func (svc *Service) askHolder(ctx context.Context, t inventory.Task, which places.Selector, count func(int64)) (*Result, error) {
	if _, err := svc.Contact.Ping(ctx, state.Peer{ID: t.Target, Name: svc.Peers.NameOf(t.Target)}); err != nil {
		return nil, err
	}
	req := places.Request{Section: places.Verification, Replica: which}
	for ctx.Err() == nil {
		next := time.After(maxAnswerDelay / 2) // against a holder that answers at once
		// The first answer is needed to cancel.
		report, err := svc.readReport(context.WithoutCancel(ctx), t.Target, req)
		if err != nil {
			return nil, svc.explainRefusal(t, err)
		}
		count(report.ReadBytes)
		if report.Ended {
			return svc.resultOf(t, report)
		}
		req.Verify.Started = report.Started
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
	if !req.Verify.Started.IsZero() {
		brief, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
		defer cancel()
		req.Verify.Cancel = true
		if _, err := svc.readReport(brief, t.Target, req); err != nil {
			svc.Log.Warn("verification not cancelled", "peer", svc.Peers.NameOf(t.Target), "err", err)
		}
	}
	return nil, svc.explainAt(t.Target, context.Cause(ctx))
}

func (svc *Service) readReport(ctx context.Context, holder certs.ID, req places.Request) (Report, error) {
	answer, err := places.Read[Report](ctx, svc.Contact, holder, req)
	if err != nil {
		return Report{}, err
	}
	if len(answer.Items) != 1 || (!answer.Items[0].Ended && answer.Items[0].Started.IsZero()) {
		return Report{}, fmt.Errorf("malformed report of a verification: %w", wire.ErrBadStream)
	}
	return answer.Items[0], nil
}

// explainRefusal says why the target of t did not verify its replica.
func (svc *Service) explainRefusal(t inventory.Task, err error) error {
	holder := svc.Peers.NameOf(t.Target)
	refusal, isRefusal := errors.AsType[*wire.Refusal](err)
	switch {
	case isRefusal && refusal.Code == wire.UnknownQuery:
		return problem.Errorf(problem.CodeRunFailed, "%s cannot be asked to verify its copy of %s.", holder, t.ShareName).
			Fact("upgrade btrmesh on %s, or verify the copy there", holder)
	case isRefusal && refusal.Code == wire.SnapshotUnknown:
		return problem.Errorf(problem.CodeReplicaNotFound, "%s has no copy of %s there, or its disk is not available.", holder, t.ShareName).
			Hint(hint.Status)
	case isRefusal && refusal.Code == wire.PoolAbsent:
		return problem.Errorf(problem.CodePoolAbsent, "%s cannot read its copy of %s: %s.", holder, t.ShareName, shell.Plain(refusal.Text)).
			Hint(hint.Status)
	}
	return svc.explainAt(t.Target, err)
}

// resultOf converts the last report about the replica of t.
func (svc *Service) resultOf(t inventory.Task, report Report) (*Result, error) {
	holder := svc.Peers.NameOf(t.Target)
	if report.Failure == "" && report.Compared != "" {
		return &Result{Unmodified: report.Unmodified, Compared: shell.Plain(report.Compared), ReadBytes: report.ReadBytes}, nil
	}
	code := problem.CodeRunFailed
	if report.Damaged {
		code = problem.CodeReplicaDamaged
	}
	e := problem.Errorf(code, "%s reports: %s", holder, shell.Plain(wire.Clip(report.Failure, maxFactBytes)))
	e.Facts = phrase.Each(clipFacts(phrase.Each(report.Facts)))
	replica, isReported := svc.Inventory.Current().Copy(t.Route())
	switch {
	case !report.Damaged || !isReported:
		return nil, e.Hint(hint.Status)
	case report.SourceDamaged: // it names the files to restore
		return nil, e.Hint(hint.Verify.For(replica.Address).On(holder))
	}
	return nil, e.Hint(hint.ReplicaRepair.For(replica.Address).On(holder))
}
