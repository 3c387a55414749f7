package api

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/verify"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/text/apiview"
)

// Operations lists the running verifications and restores.
func (a *API) Operations() []control.Operation {
	list := []control.Operation{}
	running := a.svc.Operations.Running()
	hasTree := map[string]bool{}
	for _, status := range running {
		if address, isTree := verify.ReplicaOf(status.Subject); isTree {
			hasTree[address] = true
		}
	}
	for _, status := range running {
		// The first step of a tree is part of that operation.
		if !hasTree[status.Subject] && !verify.IsOfCopies(status.Subject) {
			list = append(list, describeOperation(status))
		}
	}
	return list
}

// follow sends the status of an operation until it ends. With a nil send it returns at once.
func follow[R any](
	ctx context.Context, o *operation.Handle[R], describe func(operation.Status, R) control.Operation, send func(control.Operation) error,
) error {
	if send == nil {
		return nil
	}
	return o.Follow(ctx, func(status operation.Status, result R) error { return send(describe(status, result)) })
}

// reportWaiting returns a function that sends the progress of the automatic work for which a command waits. send may be nil.
func reportWaiting(send func(control.Operation) error) func(operation.Status) error {
	return func(status operation.Status) error {
		if send == nil {
			return nil
		}
		status.Step = "waiting for the automatic " + status.Kind
		return send(describeOperation(status))
	}
}

func describeVerification(status operation.Status, result *verify.Result) control.Operation {
	shown := describeOperation(status)
	if result == nil {
		return shown
	}
	if status.Err == nil || result.Unmodified > 0 {
		shown.Verified = apiview.Verification(*result)
	}
	addWarnings(&shown, finding.Explain(result.Restore.Notices))
	shown.Restore = describePlan(result.Restore.Plan)
	return shown
}

func describeOutcome(status operation.Status, result restore.Outcome) control.Operation {
	shown := describeOperation(status)
	shown.Snapshot = result.Snapshot
	shown.Restore = describePlan(result.Plan)
	shown.ReplicationWaits = result.ReplicationWaits()
	addWarnings(&shown, finding.Explain(result.Notices))
	if shown.Error != nil { // clients show only the error
		for _, warning := range finding.Explain(result.Notices) {
			shown.Error = shown.Error.Fact("warning: %s", warning.Sentence())
		}
	}
	return shown
}

func describeOperation(status operation.Status) control.Operation {
	subject, _ := verify.ReplicaOf(status.Subject)
	shown := control.Operation{
		Kind: status.Kind, Subject: subject, Step: status.Step, StartedAt: status.StartedAt, EndedAt: status.EndedAt,
		DoneBytes: status.DoneBytes,
	}
	if status.BytesPerSecond > 0 {
		shown.BytesPerSecond = &status.BytesPerSecond
	}
	if status.Err != nil {
		shown.Error = copyOfError(status.Err)
	}
	return shown
}

// copyOfError returns an error that can be extended, although several followers share the original.
func copyOfError(err error) *problem.Error {
	e := *problem.AsError(err)
	e.Facts = slices.Clone(e.Facts)
	e.Hints = slices.Clone(e.Hints)
	return &e
}
