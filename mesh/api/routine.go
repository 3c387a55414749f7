package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/incident"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// routineKeeper is a local share, or a replica of another appliance's share. The answer about a routine is stored with it.
type routineKeeper struct {
	snapshots.Subject
	source  certs.ID
	share   string
	address string // selects it in replica guard
	routine model.Routine
	chore   int64 // see model.LatestChore
}

// routineKeepers lists the keepers of some shares.
func (a *API) routineKeepers(ctx context.Context, isWanted func(source certs.ID, share string) bool) ([]routineKeeper, error) {
	var keepers []routineKeeper
	for _, reported := range a.svc.Inventory.ReportOf(a.Me).Tasks {
		if !reported.Kind.OfShare() || reported.Phase == task.Archived || !isWanted(a.Me, reported.ShareName) {
			continue
		}
		t, err := a.resolveTask(reported.Name)
		if err != nil {
			return nil, err
		}
		keepers = append(keepers, routineKeeper{
			Name: t.Share, Tasks: []state.Task{t}, source: a.Me, share: reported.ShareName,
			address: reported.PoolName + ":" + reported.ShareName, routine: reported.Routine, chore: reported.LatestChore,
		})
	}
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range replicas {
		if share := a.svc.Holders.Describe(r).ShareName(); r.ID.Source != a.Me && isWanted(r.ID.Source, share) {
			keepers = append(keepers, routineKeeper{
				Subject: snapshots.OfReplica(r), source: r.ID.Source, share: share, address: r.Address,
				routine: r.Routine, chore: model.LatestChore(r.History()),
			})
		}
	}
	return keepers, nil
}

// declareRoutines stores that the latest mass changes of the requested shares are normal. It stores nothing unless each has one.
func (a *API) declareRoutines(ctx context.Context, inv *inventory.Inventory, req control.Acknowledge) ([]control.Routine, error) {
	var declared []control.Routine
	var changed []routineKeeper
	for _, name := range req.Shares {
		isWanted, err := a.alarmFilter(control.Acknowledge{Shares: []string{name}, From: req.From})
		if err != nil {
			return nil, err
		}
		keepers, err := a.routineKeepers(ctx, isWanted)
		if err != nil {
			return nil, err
		}
		if len(keepers) == 0 {
			return nil, problem.Errorf(problem.CodeShareNotFound, "%s neither protects nor holds a share %q%s.",
				a.Name(), name, say.Prefixed(" of ", req.From)).
				Hint(hint.Status)
		}
		before := len(declared)
		for _, family := range bySource(keepers) {
			routine, err := routineFor(family, incident.Of(inv, family[0].source))
			if err != nil {
				return nil, err
			}
			if routine == 0 {
				continue
			}
			declared = append(declared, a.describeRoutine(inv, family[0], routine))
			for _, k := range family {
				k.routine = routine
				changed = append(changed, k)
			}
		}
		if len(declared) == before {
			return nil, problem.Usage("%s has had no recent mass change whose size could count as normal.", name).
				Fact("%s when the next one raises the alarm",
					phrase.Option("answer with --routine", "choose “This is normal for this share”"))
		}
	}
	if req.DryRun {
		return declared, nil
	}
	return declared, a.storeRoutines(ctx, changed)
}

// bySource groups keepers, each group with its outermost share first.
func bySource(keepers []routineKeeper) (families [][]routineKeeper) {
	slices.SortStableFunc(keepers, func(x, y routineKeeper) int { return len(x.share) - len(y.share) })
	for _, k := range keepers {
		i := slices.IndexFunc(families, func(family []routineKeeper) bool { return family[0].source == k.source })
		if i < 0 {
			families = append(families, []routineKeeper{k})
		} else {
			families[i] = append(families[i], k)
		}
	}
	return families
}

// routineFor returns the largest of the open changes, the latest changes and the present routines of a share and its parts.
func routineFor(family []routineKeeper, changes incident.Changes) (model.Routine, error) {
	var routine model.Routine
	for _, k := range family {
		routine = max(routine, k.routine, model.Routine(k.chore))
		if changes.In(k.share).Open().HasEvidence() {
			return 0, problem.Usage("files of %s were replaced by unreadable ones. Such a change cannot be routine.", k.share).
				Hint(hint.Status.AsRoot()).
				Hint(hint.Acknowledge.For(k.share).Intro("if you encrypted them yourself"))
		}
		for _, alarm := range k.alarmsAmong(changes) {
			if alarm.Kind == model.MassChange && !alarm.HasEvidence() {
				routine = max(routine, model.Routine(alarm.Lost))
			}
		}
	}
	return routine, nil
}

// alarmsAmong returns the alarms that determine the size of a routine. A target trusts only its own counts.
func (k routineKeeper) alarmsAmong(changes incident.Changes) (alarms []model.Alarm) {
	if k.Replica != nil {
		return k.Replica.Alarms
	}
	for _, change := range changes.In(k.share) {
		if !change.HasEvidence() {
			alarms = append(alarms, change.Alarms...)
		}
	}
	return alarms
}

func (a *API) storeRoutines(ctx context.Context, keepers []routineKeeper) error {
	for _, k := range keepers {
		if err := a.svc.Snapshots.SetRoutine(ctx, k.Subject, k.routine); err != nil {
			return fmt.Errorf("store the routine of %s: %w", k.share, err)
		}
	}
	return nil
}

// describeRoutine renders the answer for the outermost share of a family.
func (a *API) describeRoutine(inv *inventory.Inventory, root routineKeeper, routine model.Routine) control.Routine {
	shown := control.Routine{Share: root.share, Files: routine.Limit(), Undo: undoRoutine(root.address)}
	for _, c := range inv.Copies() {
		writer, _ := inv.Writer(c.Route())
		isOnTarget := root.source == a.Me && c.ID.Source == a.Me && c.ID.Holder != a.Me && writer.ShareName == root.share
		fix := a.svc.View.On(c.ID.Holder, hint.Acknowledge.For(root.share).With("--from", a.Name()).Switch("--routine"))
		if isOnTarget && c.SeeksEvidence && c.Routine < routine && !c.Guard.Off && !shown.Next.Has(fix) {
			shown.Next = append(shown.Next, fix)
		}
	}
	return shown
}

func undoRoutine(address string) hint.Hint {
	return hint.ReplicaGuard.For(address, control.GuardDefault)
}

// endRoutine withdraws the answer for the share of a subject and for its parts. It reports whether there was one.
func (a *API) endRoutine(ctx context.Context, s snapshots.Subject, dry bool) (bool, error) {
	source, share := a.Me, ""
	if s.Replica != nil {
		source = s.Replica.ID.Source
		share = a.svc.Holders.Describe(*s.Replica).ShareName()
	} else {
		share = s.Tasks[0].Share
	}
	named := sharetree.OfNames([]string{share})
	keepers, err := a.routineKeepers(ctx, func(from certs.ID, name string) bool { return from == source && named.At(name).IsCovered() })
	if err != nil {
		return false, err
	}
	keepers = seq.Filter(keepers, func(k routineKeeper) bool { return k.routine > 0 })
	if dry {
		return len(keepers) > 0, nil
	}
	for i := range keepers {
		keepers[i].routine = 0
	}
	return len(keepers) > 0, a.storeRoutines(ctx, keepers)
}

// routineOf returns the routine that is in force for a subject.
func (a *API) routineOf(s snapshots.Subject) model.Routine {
	if s.Replica != nil {
		return a.svc.Inventory.RoutineOf(s.Replica.ID)
	}
	return a.svc.Inventory.RoutineOfShare(s.Tasks[0].ShareUUID)
}

// shownRoutine returns the outermost answer that this appliance has for a share of a source or for one of its parts, or nil.
func (a *API) shownRoutine(source, pool, share string) (shown *control.Routine) {
	named := sharetree.OfNames([]string{share})
	consider := func(name, address string, routine model.Routine) {
		if routine > 0 && named.At(name).IsCovered() && (shown == nil || len(name) < len(shown.Share)) {
			shown = &control.Routine{Share: name, Files: routine.Limit(), Undo: undoRoutine(address)}
		}
	}
	inv := a.svc.Inventory.Current()
	for _, t := range inv.TasksOf(a.Me) {
		if source == a.Name() && t.PoolName == pool {
			consider(t.ShareName, pool+":"+t.ShareName, t.Routine)
		}
	}
	for _, c := range a.svc.Inventory.ReportOf(a.Me).Copies {
		if writer, _ := inv.Writer(c.Route()); a.Peers.NameOf(c.ID.Source) == source {
			consider(cmp.Or(writer.ShareName, string(c.ID.Key)), c.Address, c.Routine)
		}
	}
	return shown
}
