package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// remedyTimeout bounds the measurement after a refused run, which each retry repeats.
const remedyTimeout = time.Minute

// remedy is what a full place has said about a refused run. The zero value means that nothing is known.
type remedy struct {
	thinning.Forecast
	thinner Thinner // zero unless turning thinning on is worth considering

	isAlarmOpen bool // so that thinning is not considered
}

// lacksRoom reports whether a run failed because its place is full.
func lacksRoom(failure *problem.Error) bool {
	isSourceFull := failure.Args["full"] != ""
	return fail.IsLackOfRoom(failure.Code) && !isSourceFull
}

// findRemedy asks the place about a run that has ended with err. The pool of the share must be open.
func (s *sending) findRemedy(ctx context.Context, err error) (remedy, error) {
	if err == nil || s.isRestore() || !lacksRoom(s.svc.Contact.Explainer(s.task.Target, s.task).Explain(err)) {
		return remedy{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, remedyTimeout)
	defer cancel()
	var found remedy
	question := thinning.Question{Pool: s.task.TargetPool, KeepAtLeast: s.task.MinimumHistory()}
	if s.have.Thins {
		offer, err := state.Read(s.svc.Store, s.thinningOffer)
		if err != nil {
			return remedy{}, fmt.Errorf("read tasks: %w", err)
		}
		obstacle, err := s.findAlarm(ctx, offer.running)
		if err != nil {
			return remedy{}, err
		}
		found.isAlarmOpen = obstacle == model.ThinAlarm && !s.task.Thins()
		if obstacle == "" {
			question = QuestionFor(offer.task, offer.running)
			question.AllBases = basesIn(s.task, offer.running)
		}
		if obstacle == "" && !s.task.Thins() {
			found.thinner = offer.thinner
		}
	}
	found.Forecast, err = s.svc.Forecast(ctx, s.task.Target, question)
	return found, err
}

// thinningOffer is an edit that makes the task of a run thin its place.
type thinningOffer struct {
	thinner Thinner
	task    state.Task   // after the edit
	running []state.Task // likewise
}

// thinningOffer prefers an edit of the policy, after which the other shares give way too.
func (s *sending) thinningOffer(tx *state.Tx) (thinningOffer, error) {
	all, err := tx.Tasks()
	if err != nil {
		return thinningOffer{}, err
	}
	policy, hasPolicy, err := tx.Policy(s.task.Policy)
	if err != nil {
		return thinningOffer{}, err
	}
	if s.task.Thins() {
		return thinningOffer{task: s.task, running: seq.Filter(all, runsNow)}, nil
	}
	turnOn := task.Patch{WhenFull: new(task.Thin)}
	follow := func(t state.Task) (state.Task, error) {
		if !hasPolicy || t.Policy != policy.Name {
			return t, nil
		}
		before, err := effective.Read(tx, t)
		if err != nil {
			return state.Task{}, err
		}
		after, err := before.After(effective.Edit{Policy: turnOn.Apply(policy.Settings), Place: before.Place})
		after.AssignTo(&t)
		return t, err
	}
	offer := thinningOffer{running: seq.Filter(all, runsNow)}
	if offer.task, err = follow(s.task); err != nil {
		return thinningOffer{}, err
	}
	if !offer.task.Thins() {
		offer.thinner.Task = s.task.Name
		offer.task.Settings = turnOn.Apply(s.task.Settings)
		return offer, nil
	}
	offer.thinner.Policy = policy.Name
	for i, t := range offer.running {
		if offer.running[i], err = follow(t); err != nil {
			return thinningOffer{}, err
		}
	}
	return offer, nil
}

// basesIn returns the bases of the running tasks that have the place of t.
func basesIn(t state.Task, running []state.Task) (bases []btrfs.UUID) {
	for _, other := range running {
		if hasSamePlace(other, t) && !other.Base.IsZero() && len(bases) < wire.MaxThinned {
			bases = append(bases, other.Base)
		}
	}
	return bases
}

func runsNow(t state.Task) bool { return lifecycle.PhaseOf(t).Runs() }

// QuestionFor returns the question about the thinning that the runs of t permit. It takes t and all tasks with the settings
// that are in question.
func QuestionFor(t state.Task, all []state.Task) thinning.Question {
	bases := basesOfOthers(t, seq.Filter(all, runsNow))
	if !t.Base.IsZero() {
		bases = slices.Insert(bases, 0, t.Base)
	}
	return thinning.Question{Pool: t.TargetPool, KeepAtLeast: t.MinimumHistory(), Bases: bases[:min(len(bases), wire.MaxThinned)]}
}

// withRemedy completes the failure of a run whose place is full. It offers thinning if that makes room, or else the smallest
// deletion that does. Otherwise it says how much room the copies need.
func (s *sending) withRemedy(failure *problem.Error, err error) *problem.Error {
	if !lacksRoom(failure) || s.isRestore() {
		return failure
	}
	isFirstCopy := s.task.LastCommitted == "" && len(s.have.Snapshots) == 0
	if isFirstCopy {
		failure = FirstCopyTooLarge(failure, s.task.Share)
	}
	r := s.remedy
	switch mayOffer := r.thinner != (Thinner{}); {
	case mayOffer && r.MakesRoom():
		return OfferThinning(failure, r.thinner, Thinned{
			Snapshots: r.Snapshots, Shares: r.shares(), Until: r.Newest.In(s.svc.Zone()), DeletedUntil: r.DeletedUntil,
		})
	case mayOffer && !r.IsFull() && !isFirstCopy:
		return OfferMeasurement(failure, r.thinner)
	case len(r.Cuts) > 0:
		failure = OfferCuts(failure, r.Cuts, "@"+s.svc.Name()+":"+s.task.TargetPool, s.svc.Peers.NameOf(s.task.Target))
	case r.DiskBytes > 0:
		failure = NeedsLargerDisk(failure, r.Largest, r.DiskBytes)
	case r.MissingBytes > 0:
		failure = NeedsMoreRoom(failure, r.Largest, r.MissingBytes)
	}
	if r.isAlarmOpen {
		failure = NoThinningDuringAlarm(failure)
	}
	var answered model.Unthinned
	if no, ok := errors.AsType[*wire.Refusal](err); ok {
		answered = model.Unthinned(no.Args[model.ArgUnthinned])
	}
	return NotThinned(failure, cmp.Or(s.unthinned, answered))
}

// shares lists the shares that thinning shortens.
func (r remedy) shares() string {
	list := strings.Join(r.Shares, ", ")
	if more := r.Replicas - len(r.Shares); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}
