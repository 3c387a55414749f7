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
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/state"
)

// SetGuard sets the mass-change guard of one replica, or of a share on its source.
func (a *API) SetGuard(ctx context.Context, req control.SetGuard) (control.GuardChange, error) {
	setting, err := parseGuard(req.Guard)
	if err != nil {
		return control.GuardChange{}, err
	}
	subject, err := a.findGuarded(ctx, req.Replica)
	if err != nil {
		return control.GuardChange{}, err
	}
	change, err := a.svc.Snapshots.SetGuard(ctx, subject, setting, req.DryRun)
	if err != nil {
		return control.GuardChange{}, err
	}
	endedRoutine := false
	if setting == (model.GuardSetting{}) {
		if endedRoutine, err = a.endRoutine(ctx, subject, req.DryRun); err != nil {
			return control.GuardChange{}, err
		}
	}
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // the guard of a source reads its setting from there
		return control.GuardChange{}, err
	}
	shown := control.GuardChange{
		Replica: subject.Name, OnSource: subject.Replica == nil, Guard: apiview.Guard(setting),
		Acknowledged: change.Snapshots, Unchanged: change.Unchanged && !endedRoutine, EndedRoutine: endedRoutine,
	}
	shown.Plan = req.Would("set the guard of %s to %s and acknowledge %s", subject.Name, shown.Guard,
		quantity.Count(int64(len(change.Snapshots)), "mass change"))
	switch {
	case endedRoutine && req.DryRun:
		shown.Plan = req.Would("set the guard of %s to %s, so that its routine changes raise the alarm again", subject.Name, shown.Guard)
	case !setting.Off:
		shown.RoutineFiles = a.routineOf(subject).Limit()
	}
	return shown, nil
}

// findGuarded resolves a local replica, or else a local share that has a task.
func (a *API) findGuarded(ctx context.Context, given string) (snapshots.Subject, error) {
	r, replicaErr := a.findReplica(ctx, given)
	if replicaErr == nil || problem.AsError(replicaErr).Code != problem.CodeReplicaNotFound {
		return snapshots.OfReplica(r), replicaErr
	}
	share, err := a.findSubject(ctx, given)
	if err == nil && slices.ContainsFunc(share.Tasks, func(t state.Task) bool { return lifecycle.KindOf(t).OfShare() }) {
		return share, nil
	}
	return snapshots.Subject{}, replicaErr
}

func parseGuard(text string) (model.GuardSetting, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case control.GuardDefault:
		return model.GuardSetting{}, nil
	case control.GuardRotating:
		return model.GuardSetting{Rotating: true}, nil
	}
	percent, err := input.PercentOrOff("the guard", text)
	if err != nil {
		return model.GuardSetting{}, input.Invalid("the guard", text, "give a percentage from 1 to 100, rotating, off or default")
	}
	return model.GuardSetting{Threshold: model.Threshold(percent), Off: percent == 0}, nil
}

// Acknowledge ends the local alarms of several shares: those about mass changes, or those about newer work.
func (a *API) Acknowledge(ctx context.Context, req control.Acknowledge) (control.Acknowledged, error) {
	isWanted, err := a.alarmFilter(req)
	if err != nil {
		return control.Acknowledged{}, err
	}
	a.awaitGuard(ctx)
	a.svc.Inventory.Expire()
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return control.Acknowledged{}, err
	}
	kind, what := model.MassChange, "mass changes"
	if req.NewerWork {
		kind, what = model.AbandonedBranch, "newer work"
	}
	subjects, err := a.alarmedSubjects(ctx, kind, isWanted)
	if err != nil {
		return control.Acknowledged{}, err
	}
	if req.NewerWork && len(subjects) == 0 {
		if err := a.checkNoneAway(inv, isWanted); err != nil {
			return control.Acknowledged{}, err
		}
	}
	done := control.Acknowledged{Changes: []control.SnapshotChange{}}
	if req.Routine {
		if done.Routines, err = a.declareRoutines(ctx, inv, req); err != nil {
			return control.Acknowledged{}, err
		}
	}
	var names []string
	for _, subject := range subjects {
		if fix := a.ownDecisionHint(subject); fix != "" && kind == model.MassChange && len(req.Shares) == 0 {
			if !slices.Contains(done.Undecided, fix) {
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
			done.Plan.Facts = append(done.Plan.Facts, control.Fact{Name: "routine", Text: say.Routine(routine)})
		}
	}
	return done, nil
}

// checkNoneAway fails if a local disk that is unplugged has a requested alarm about newer work.
func (a *API) checkNoneAway(inv *inventory.Inventory, isWanted func(source certs.ID, share string) bool) error {
	for _, c := range inv.Copies() {
		if c.ID.Holder == a.Me && c.Offline && hasAlarm(c.Alarms, model.AbandonedBranch) && isWanted(c.ID.Source, string(c.ID.Key)) {
			place := a.svc.View.Place(c)
			return problem.Errorf(problem.CodePoolAbsent, "the newer work is on %s. Plug that in, and repeat the command.", place).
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
			shares = append(shares, cmp.Or(writer.ShareName, string(c.ID.Key)))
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
	if req.Routine && req.NewerWork {
		return nil, problem.Usage("--routine cannot be used with --newer-work.")
	}
	if req.Routine && len(req.Shares) == 0 {
		return nil, problem.Usage("--routine needs the name of a share.").Hint(hint.Status)
	}
	var from certs.ID
	if req.From != "" {
		peer, err := a.resolvePeer(req.From)
		if err != nil {
			return nil, err
		}
		from = peer.ID
	}
	return func(source certs.ID, share string) bool {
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

// alarmedSubjects returns the local replicas and shares whose snapshots have an alarm of a kind.
func (a *API) alarmedSubjects(
	ctx context.Context, kind model.AlarmKind, isWanted func(source certs.ID, share string) bool,
) ([]snapshots.Subject, error) {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	var subjects []snapshots.Subject
	for _, r := range replicas {
		if hasAlarm(model.Alarms(r.History()), kind) && isWanted(r.ID.Source, a.svc.Holders.Describe(r).ShareName()) {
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
