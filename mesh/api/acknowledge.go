package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/state"
)

// acknowledgeLocal ends the local alarms of several shares: those about mass changes, or those about newer work.
func (a *API) acknowledgeLocal(ctx context.Context, req control.Acknowledge) (control.Acknowledged, error) {
	isWanted, err := a.alarmFilter(req)
	if err != nil {
		return control.Acknowledged{}, err
	}
	a.awaitGuard(ctx)
	if req.Snapshot != "" {
		return a.acknowledgeSnapshot(ctx, req, isWanted)
	}
	a.svc.Inventory.Expire()
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return control.Acknowledged{}, err
	}
	kind, what := model.MassChange, "mass changes"
	if req.NewerWork {
		kind, what = model.AbandonedBranch, "newer work"
	}
	subjects, err := a.alarmedSubjects(ctx, kind, isWanted, req.Shares)
	if err != nil {
		return control.Acknowledged{}, err
	}
	done := control.Acknowledged{Changes: []control.SnapshotChange{}}
	if req.Routine {
		if done.Routines, err = a.declareRoutines(ctx, inv, req); err != nil {
			return control.Acknowledged{}, err
		}
	}
	var names []string
	for _, subject := range subjects {
		if fix := a.ownDecisionHint(subject); !fix.IsZero() && kind == model.MassChange && len(req.Shares) == 0 {
			if !done.Undecided.Has(fix) {
				done.Undecided = append(done.Undecided, fix)
			}
			continue
		}
		change, err := a.svc.Snapshots.AcknowledgeAll(ctx, subject, kind, req.DryRun)
		if err != nil {
			return control.Acknowledged{}, fmt.Errorf("acknowledge %s: %w", subject.Name, err)
		}
		if !change.Unchanged && !slices.Contains(names, subject.Name) {
			done.Changes = append(done.Changes, a.svc.View.SnapshotChange(subject.Name, change))
			names = append(names, subject.Name)
			done.Shares = append(done.Shares, a.shareOfSubject(subject))
		}
	}
	if kind == model.MassChange {
		done.Accepted, done.Elsewhere, err = a.acceptAlarms(inv, isWanted, req.Dry)
		if err != nil {
			return control.Acknowledged{}, err
		}
	}
	if isInVain := len(subjects) == 0 && len(done.Accepted) == 0; isInVain && !req.Routine {
		if err := a.checkNoneAway(inv, kind, isWanted); err != nil {
			return control.Acknowledged{}, err
		}
	}
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // a disk that returns must not raise the same alarms
		return control.Acknowledged{}, err
	}
	done.Shares = slices.Compact(slices.Sorted(slices.Values(slices.Concat(done.Shares, done.Accepted))))
	done.Parts = sharetree.Arrange(done.Shares, sharecount.CutSource).Nested()
	if len(done.Shares) > 0 {
		done.Plan = req.Would("acknowledge the %s of %s", what, strings.Join(done.Shares, ", "))
	}
	if req.Routine && req.DryRun {
		done.Plan = cmp.Or(done.Plan, req.Would("treat the mass changes of %s as routine", strings.Join(req.Shares, ", ")))
		for _, routine := range done.Routines {
			done.Plan.Facts = append(done.Plan.Facts, control.Fact{Name: "routine", Text: phrase.Of(say.Routine(routine))})
		}
	}
	return done, nil
}

// acknowledgeSnapshot ends the alarms of one snapshot. The name of a share covers its copies on this appliance.
func (a *API) acknowledgeSnapshot(
	ctx context.Context, req control.Acknowledge, isWanted func(source certs.ID, share string) bool,
) (control.Acknowledged, error) {
	subjects, err := a.subjectsWithSnapshot(ctx, req.Shares[0], req.Snapshot, isWanted)
	if err != nil {
		return control.Acknowledged{}, err
	}
	done := control.Acknowledged{Changes: []control.SnapshotChange{}}
	for _, subject := range subjects {
		change, err := a.svc.Snapshots.Acknowledge(ctx, subject, req.Snapshot, req.DryRun)
		if err != nil {
			return control.Acknowledged{}, err
		}
		if !change.Unchanged {
			done.Changes = append(done.Changes, a.svc.View.SnapshotChange(subject.Name, change))
			done.Shares = []string{a.shareOfSubject(subject)}
			done.Plan = req.Would("acknowledge snapshot %s of %s", phrase.Snapshot(change.Snapshots[0]), req.Shares[0])
		}
	}
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // a disk that returns must not raise the same alarms
		return control.Acknowledged{}, err
	}
	return done, nil
}

// subjectsWithSnapshot returns the local replicas of a share that have a snapshot, and the share itself if that has an alarm on it.
// If there is none, or given is the name of a task or the address of a replica, it returns the subject with that name.
func (a *API) subjectsWithSnapshot(
	ctx context.Context, given, snapshot string, isWanted func(source certs.ID, share string) bool,
) ([]snapshots.Subject, error) {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	isOnSnapshot := func(alarm model.Alarm) bool { return alarm.Snapshot == snapshot }
	var subjects []snapshots.Subject
	for _, r := range replicas {
		share := a.svc.Holders.Describe(r)
		isNamed := (share.IsOfShareCalled(given) || r.ShareName() == given) && isWanted(r.ID.Source, given)
		if isNamed && slices.ContainsFunc(r.History(), func(s model.Snapshot) bool { return s.Name == snapshot }) {
			subjects = append(subjects, snapshots.OfReplica(r))
		}
	}
	hasOwnAlarm := slices.ContainsFunc(a.svc.Inventory.ReportOf(a.Me).Tasks, func(t inventory.Task) bool {
		isNamed := given == t.ShareName || given == t.PoolName+":"+t.ShareName
		return isNamed && isWanted(a.Me, t.ShareName) && slices.ContainsFunc(t.Alarms, isOnSnapshot)
	})
	if len(subjects) > 0 && !hasOwnAlarm {
		return subjects, nil
	}
	named, err := a.findSubject(ctx, given)
	return append(subjects, named), err
}

// checkNoneAway fails if a local disk that is unplugged has a requested alarm.
func (a *API) checkNoneAway(inv *inventory.Inventory, kind model.AlarmKind, isWanted func(source certs.ID, share string) bool) error {
	what := "the alarm"
	if kind == model.AbandonedBranch {
		what = "the newer work"
	}
	for _, c := range inv.Copies() {
		if c.ID.Holder == a.Me && c.Offline && hasAlarm(c.Alarms, kind) && isWanted(c.ID.Source, string(c.ID.Key)) {
			return problem.Errorf(problem.CodePoolAbsent, "%s is on %s. Plug that in, and repeat the command.", what, a.svc.View.PlaceName(c)).
				Hint(advice.GiveUp(c.PoolName))
		}
	}
	return nil
}

// shareOfSubject returns one name for a share and all of its replicas.
func (a *API) shareOfSubject(s snapshots.Subject) string {
	switch {
	case s.Replica == nil:
		return s.Name
	case s.Replica.ID.Source == a.Me:
		return a.svc.Holders.Describe(*s.Replica).ShareName()
	default:
		return s.Replica.Name
	}
}

// acceptAlarms ends this appliance's warnings about the alarms that others have raised for its shares. It
// returns those shares, and the appliances whose alarms remain.
func (a *API) acceptAlarms(
	inv *inventory.Inventory, isWanted func(source certs.ID, share string) bool, dry control.Dry,
) (shares, holders []string, err error) {
	var accepted []inventory.Copy
	for _, c := range inv.Copies() {
		writer, _ := inv.Writer(c.Route())
		isOwnShare := c.ID.Source == a.Me && c.ID.Holder != a.Me && isWanted(a.Me, writer.ShareName)
		if isOwnShare && (hasAlarm(c.Alarms, model.MassChange) || len(c.Accepted) > 0) {
			holders = append(holders, a.Peers.NameOf(c.ID.Holder))
		}
		if isOwnShare && c.CanAccept(a.Me) {
			accepted = append(accepted, c)
			shares = append(shares, shareOfCopy(writer, c))
		}
	}
	if len(accepted) > 0 && !dry.DryRun {
		if err := a.svc.Inventory.Accept(inv, accepted); err != nil {
			return nil, nil, err
		}
	}
	slices.Sort(shares)
	slices.Sort(holders)
	return slices.Compact(shares), slices.Compact(holders), nil
}

func hasAlarm(alarms []model.Alarm, kind model.AlarmKind) bool {
	return slices.ContainsFunc(alarms, func(a model.Alarm) bool { return a.Kind == kind })
}

// alarmFilter returns a function that reports whether a request includes a share of a source.
func (a *API) alarmFilter(req control.Acknowledge) (func(source certs.ID, share string) bool, error) {
	if len(req.Shares) > maxNamedShares {
		return nil, problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	if req.Snapshot != "" && (len(req.Shares) != 1 || req.Routine || req.NewerWork) {
		return nil, problem.BadFlags("--snapshot needs exactly one share, and excludes --routine and --newer-work.")
	}
	if req.Routine && req.NewerWork {
		return nil, problem.BadFlags("--routine cannot be used with --newer-work.")
	}
	if req.Routine && len(req.Shares) == 0 {
		return nil, problem.BadFlags("--routine needs the name of a share.").Hint(hint.Status)
	}
	var from certs.ID
	if req.From != "" {
		peer, err := a.resolvePeer(req.From)
		if err != nil {
			return nil, err
		}
		from = peer.ID
	}
	within := sharetree.InPool(req.Within, func(name string) string { return name })
	return func(source certs.ID, share string) bool {
		if len(req.Within) > 0 && !within.At(share).IsCovered() {
			return false
		}
		named := sharetree.InPool(req.Shares, func(name string) string { return a.bareShareName(name, source) })
		isNamed := named.At(share).IsCovered()
		return (from.IsZero() || from == source) && (len(req.Shares) == 0 || isNamed)
	}, nil
}

// bareShareName returns the name in SHARE@SOURCE or, for this appliance's own shares, in POOL:SHARE.
func (a *API) bareShareName(given string, source certs.ID) string {
	name := strings.TrimSuffix(strings.TrimSuffix(given, "/"), "@"+a.Peers.NameOf(source))
	if pool, share, hasPool := strings.Cut(name, ":"); hasPool && source == a.Me {
		if _, isPool := a.Engine.Pools.Named(pool); isPool {
			return share
		}
	}
	return name
}

// alarmedSubjects returns the local replicas and shares whose snapshots have an alarm of a kind. It also accepts the
// replicas that have one of the addresses.
func (a *API) alarmedSubjects(
	ctx context.Context, kind model.AlarmKind, isWanted func(source certs.ID, share string) bool, addresses []string,
) ([]snapshots.Subject, error) {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	var subjects []snapshots.Subject
	for _, r := range replicas {
		isAddressed := slices.ContainsFunc(addresses, func(address string) bool { return hasAddress(r, address) })
		if hasAlarm(model.Alarms(r.History()), kind) && (isAddressed || isWanted(r.ID.Source, a.svc.Holders.Describe(r).ShareName())) {
			subjects = append(subjects, snapshots.OfReplica(r))
		}
	}
	for _, reported := range a.svc.Inventory.ReportOf(a.Me).Tasks {
		if !hasAlarm(reported.Alarms, kind) || !isWanted(a.Me, reported.ShareName) {
			continue
		}
		t, err := a.resolveTask(reported.Name)
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, snapshots.Subject{Name: t.Share, Tasks: []state.Task{t}})
	}
	return subjects, nil
}

// awaitGuard lets the guard finish with the snapshots that have just arrived. Their source may already show the alarm
// that the owner is about to acknowledge.
func (a *API) awaitGuard(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peers.SurveyTime)
	defer cancel()
	if err := a.svc.Guard.CatchUp(ctx); err != nil { // the status reports a failure, and a later alarm
		a.Log.Warn("the guard has not caught up", "err", err)
	}
}
