package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
)

// Copy is one share, with its parts, in one place.
type Copy struct {
	Share  string // or the address of Replica
	Holder certs.ID
	Pool   string

	// Exactly one of these is set.
	Replica *inventory.Replica // a local replica, which finds its own parts
	Writers []inventory.Task   // the tasks that write a local share and its parts to the place, outermost first

	IsAway bool // its place is away on purpose
}

// Finding is the result for a Copy. Both other fields are nil if it is away.
type Finding struct {
	Copy
	Result *Result
	Err    error
}

// Request selects the work of StartCopies.
type Request struct {
	Name     string // as the owner gave it; empty means all
	Deep     bool   // read the files of a Copy.Replica too
	NoNested bool
}

// copiesSuffix ends the subject of an operation of StartCopies.
const copiesSuffix = "\x00copies"

func (req Request) subject() string { return cmp.Or(req.Name, "all copies") + copiesSuffix }

// StartCopies starts to verify copies. The places work at the same time, so one that hangs does not delay the others.
func (svc *Service) StartCopies(ctx context.Context, req Request, copies []Copy) (*operation.Handle[[]Finding], error) {
	cancelHint := hint.Verify.Switch("--cancel")
	if req.Name != "" {
		cancelHint = cancelHint.For(req.Name)
	}
	job := operation.Job{
		Kind: "verify", Subject: req.subject(), Options: req, CancelHint: cancelHint,
		Description: "the verification of " + cmp.Or(req.Name, "all copies"),
	}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) ([]Finding, error) {
		type place struct {
			holder certs.ID
			pool   string
		}
		findings := make([]Finding, len(copies))
		queues := map[place][]*Finding{}
		for i, c := range copies {
			findings[i].Copy = c
			if at := (place{c.Holder, c.Pool}); !c.IsAway {
				queues[at] = append(queues[at], &findings[i])
			}
		}
		var read atomic.Int64
		o.CountWith(read.Load)
		var all sync.WaitGroup
		for _, queue := range queues {
			all.Go(func() {
				for _, f := range queue {
					f.Result, f.Err = svc.verifyCopy(ctx, f.Copy, req, &read)
				}
			})
		}
		all.Wait()
		if slices.ContainsFunc(findings, isDamaged) { // the status must not call such a copy intact
			svc.Inventory.Expire()
			if _, err := svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil {
				svc.Log.Warn("inventory not refreshed", "err", err)
			}
		}
		return findings, summarize(findings)
	})
}

// RunningFor returns the operation of StartCopies for a name, or all of them for no name, and the operations on some replicas.
func (svc *Service) RunningFor(name string, replicas []inventory.Replica) (running []*operation.Operation) {
	for _, status := range svc.Operations.Running() {
		isNamed := name == "" || status.Subject == Request{Name: name}.subject()
		if isNamed && IsOfCopies(status.Subject) {
			running = append(running, svc.Operations.Latest(status.Subject))
		}
	}
	for _, r := range replicas {
		if o := svc.Running(r); o != nil {
			running = append(running, o.Operation)
		}
	}
	return running
}

func isDamaged(f Finding) bool { return isDamage(f.Err) }

func isDamage(err error) bool {
	return err != nil && problem.AsError(err).Code == problem.CodeReplicaDamaged
}

// summarize returns the error of a damaged copy, or else of the first that failed. It also fails if every place was away.
func summarize(findings []Finding) error {
	if i := slices.IndexFunc(findings, isDamaged); i >= 0 {
		return findings[i].Err
	}
	if i := slices.IndexFunc(findings, func(f Finding) bool { return f.Err != nil }); i >= 0 {
		return findings[i].Err
	}
	if !slices.ContainsFunc(findings, func(f Finding) bool { return !f.IsAway }) {
		return problem.Errorf(problem.CodePoolAbsent, "no copy was verified, because every place is away.")
	}
	return nil
}

// verifyCopy adds the bytes that it reads to read.
func (svc *Service) verifyCopy(ctx context.Context, c Copy, req Request, read *atomic.Int64) (*Result, error) {
	scope := Scope{NoNested: req.NoNested}
	switch {
	case c.Replica != nil && req.Deep:
		return svc.compareHere(ctx, *c.Replica, scope, counter(read))
	case c.Replica != nil:
		return svc.check(ctx, *c.Replica, scope)
	}
	var total Result
	var failures []*problem.Error
	for i, t := range c.Writers {
		result, err := svc.prove(ctx, t, counter(read))
		switch {
		case err != nil:
			failures = append(failures, problem.AsError(err))
		case i == 0:
			total = *result
		default:
			total.add(t.ShareName, *result)
		}
		if endsTree(err) {
			break
		}
	}
	if len(failures) > 0 {
		return nil, combine(failures)
	}
	return &total, nil
}

// counter returns a function that takes the running total of one step, and adds its growth to sum.
func counter(sum *atomic.Int64) func(int64) {
	var counted int64
	return func(total int64) {
		sum.Add(max(total-counted, 0))
		counted = total
	}
}

// prove compares the replica that a task writes with its source, without the parts.
func (svc *Service) prove(ctx context.Context, t inventory.Task, count func(int64)) (*Result, error) {
	if ctx.Err() != nil {
		return nil, svc.explainAt(t.Target, context.Cause(ctx))
	}
	if t.Base.IsZero() {
		return nil, problem.Errorf(problem.CodeReplicaNotFound, "%s has no copy in this place yet.", t.ShareName).Hint(hint.Sync)
	}
	which := places.Selector{Pool: t.TargetPool, Key: string(t.Key), Source: t.Share.Appliance}
	if t.Target != svc.Me {
		return svc.askHolder(ctx, t, which, count)
	}
	r, err := svc.Holders.FindFor(ctx, svc.Me, which)
	if err != nil {
		return nil, svc.explainRefusal(t, err)
	}
	return svc.compareHere(ctx, r, Scope{NoNested: true}, count)
}

// compareHere compares a local replica with its source. Ending ctx cancels that.
func (svc *Service) compareHere(ctx context.Context, r inventory.Replica, scope Scope, count func(int64)) (*Result, error) {
	if ctx.Err() != nil {
		return nil, svc.explain(r, context.Cause(ctx))
	}
	r, err := svc.current(ctx, r)
	if err != nil {
		return nil, err
	}
	step, err := svc.startComparison(ctx, r, scope)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, step.Cancel)()
	var result *Result
	err = step.Follow(context.WithoutCancel(ctx), func(status operation.Status, final *Result) error {
		count(status.DoneBytes)
		result = final
		return status.Err
	})
	return result, err
}

// current returns r with the snapshots that have arrived while it was waiting for its turn.
func (svc *Service) current(ctx context.Context, r inventory.Replica) (inventory.Replica, error) {
	now, found, err := svc.reread(ctx, part{replica: r.ID})
	if err == nil && !found {
		err = fmt.Errorf("%s is no longer available", r.Address)
	}
	return now, err
}
