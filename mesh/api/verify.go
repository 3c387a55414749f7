package api

import (
	"cmp"
	"context"
	"path"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/verify"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// Verify proves the copies of local shares, and checks local replicas. It continues if the client disconnects.
func (a *API) Verify(ctx context.Context, req control.Verify, send func(control.Verified) error) error {
	if req.Cancel {
		return a.cancelVerification(ctx, req.Share, send)
	}
	first := control.Operation{Kind: "verify", Subject: req.Share, StartedAt: a.Now()}
	if err := send(control.Verified{Operation: first}); err != nil { // the client waits only briefly for a first answer
		return err
	}
	copies, err := a.copiesToVerify(ctx, req)
	if err != nil {
		return err
	}
	deep := req.Deep == nil || *req.Deep
	o, err := a.svc.Verify.StartCopies(ctx, verify.Request{Name: req.Share, Deep: deep, NoNested: req.NoNested}, copies)
	if err != nil {
		return err
	}
	return o.Follow(ctx, func(status operation.Status, findings []verify.Finding) error {
		shown := control.Verified{Operation: describeOperation(status)}
		for _, f := range findings {
			shown.Copies = append(shown.Copies, a.describeFinding(f))
		}
		return send(shown)
	})
}

// copiesToVerify resolves the name of a local share, or else of local replicas. No name selects all of both.
func (a *API) copiesToVerify(ctx context.Context, req control.Verify) ([]verify.Copy, error) {
	given := req.Share
	if path.IsAbs(given) {
		pool, share, err := a.FindShare(ctx, given)
		if err != nil {
			return nil, err
		}
		given = pool.Name + ":" + share.Name
	}
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	named := a.replicasCalled(replicas, given)
	var copies []verify.Copy
	if isAddress := len(named) > 0 && hasAddress(named[0], given); !isAddress {
		isWanted := func(s *sharetree.Share) bool { return given == "" || s.IsCalled(given) }
		if copies, err = a.svc.Verify.CopiesOfShares(ctx, isWanted, req.NoNested); err != nil {
			return nil, err
		}
	}
	switch {
	case given == "":
		copies = append(copies, a.svc.Verify.OtherCopies(replicas, copies)...)
	case len(copies) == 0:
		for _, r := range named {
			copies = append(copies, a.svc.Verify.CopyOf(r))
		}
	}
	if len(copies) == 0 {
		return nil, a.explainNoCopy(ctx, given)
	}
	return copies, nil
}

func (a *API) explainNoCopy(ctx context.Context, given string) error {
	if given == "" {
		return problem.Errorf(problem.CodeReplicaNotFound, "%s has no copies to verify.", a.Name()).Hint(hint.Status)
	}
	_, share, err := a.FindShare(ctx, given)
	switch {
	case err == nil:
		return problem.Errorf(problem.CodeReplicaNotFound, "%s has no copy to verify.", share.Name).
			Hint(hint.Protect.For(given))
	case strings.Contains(given, "@"):
		return a.explainMissingReplica(given, fail.ReplicaNotFound(given, ""))
	}
	return err
}

func (a *API) describeFinding(f verify.Finding) control.VerifiedCopy {
	shown := control.VerifiedCopy{Share: f.Share, Appliance: a.Peers.NameOf(f.Holder), Pool: f.Pool}
	switch {
	case f.IsAway:
		shown.Proof = control.ProofAway
	case f.Err == nil:
		shown.Proof = control.ProofPassed
		shown.Verified = apiview.Verification(*f.Result)
	default:
		shown.Proof = control.ProofUnknown
		shown.Error = copyOfError(f.Err)
		if shown.Error.Code == problem.CodeReplicaDamaged {
			shown.Proof = control.ProofDamaged
		}
	}
	return shown
}

// cancelVerification stops the verification with a name, and the verifications, repairs and restore tests of the replicas with that
// name. No name selects all. It sends one item when they have ended.
func (a *API) cancelVerification(ctx context.Context, given string, send func(control.Verified) error) error {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return err
	}
	if given != "" {
		replicas = a.replicasCalled(replicas, given)
	}
	running := a.svc.Verify.RunningFor(given, replicas)
	subject := cmp.Or(given, "all copies")
	if len(running) == 0 {
		return fail.NotRunning("the verification of " + subject)
	}
	status := operation.Status{Kind: "verify", Subject: subject, StartedAt: a.Now()}
	if err := send(control.Verified{Operation: describeOperation(status)}); err != nil {
		return err
	}
	for _, o := range running {
		o.Cancel()
	}
	for _, o := range running {
		_ = o.Wait(ctx) // its followers get the error
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	status.EndedAt = a.Now()
	return send(control.Verified{Operation: describeOperation(status)})
}

// RepairReplica replaces the damaged data of a replica and its nested replicas with the source's.
func (a *API) RepairReplica(ctx context.Context, req control.RepairReplica, send func(control.Operation) error) error {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return err
	}
	o, err := a.svc.Verify.StartRepair(ctx, r, verify.Scope{NoNested: req.NoNested})
	if err != nil {
		return err
	}
	return follow(ctx, o, describeVerification, send)
}
