package snapshots

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Edit is a task with the settings that it is about to get.
type Edit struct {
	Task  state.Task
	After task.Settings

	// See loss.Change.
	Kept   []setting.Setting
	Wanted task.Settings
}

// MergeEdits returns one edit for each task, from its settings before the first edit to those after the last.
func MergeEdits(edits []Edit) (merged []Edit) {
	index := map[string]int{}
	for _, e := range edits {
		i, isEdited := index[e.Task.Name]
		if !isEdited {
			index[e.Task.Name] = len(merged)
			merged = append(merged, e)
			continue
		}
		e.Task = merged[i].Task
		merged[i] = e
	}
	return merged
}

func (e Edit) changesRetention() bool {
	return e.After.KeepTarget != e.Task.KeepTarget || e.After.SourceRetention() != e.Task.SourceRetention()
}

// mayShortenLocal reports whether the edit concerns the snapshots beside the share. A backlog there follows the rules of the copy.
func (e Edit) mayShortenLocal() bool {
	return e.After.SourceRetention() != e.Task.SourceRetention() || !lifecycle.KeepsAll(e.After.KeepTarget, e.Task.KeepTarget)
}

// mayShortenCopy reports whether the new rules may delete snapshots of a replica that cannot be listed. That replica may
// still have the rules from before an earlier edit, or those of an earlier task.
func (e Edit) mayShortenCopy() bool {
	t := e.Task
	if t.KeepTarget == e.After.KeepTarget {
		return false
	}
	hasKnownRules := t.SettledKeep != "" && !t.Base.IsZero()
	return !hasKnownRules || !lifecycle.KeepsAll(e.After.KeepTarget, lifecycle.KeepBoth(t.KeepTarget, t.SettledKeep))
}

func (e Edit) changesThinning() bool {
	return e.After.Thins() && (!e.Task.Thins() || e.After.KeepAtLeast != e.Task.KeepAtLeast)
}

// Editing returns the account of new settings. Call it before they are stored.
func (svc *Service) Editing(ctx context.Context, edits []Edit) (loss.Account, error) {
	edits = seq.Filter(edits, func(e Edit) bool { return len(setting.Changed(e.Task.Settings, e.After))+len(e.Kept) > 0 })
	if len(edits) == 0 {
		return loss.Account{}, nil
	}
	s, err := svc.newSurvey(edits)
	if err != nil {
		return loss.Account{}, err
	}
	for _, e := range edits {
		if at := s.shelfOf(e.Task); at != nil {
			at.Change = &loss.Change{Task: e.Task.Name, Before: e.Task.Settings, After: e.After, Kept: e.Kept, Wanted: e.Wanted}
		}
	}
	unedited, err := svc.newSurvey(nil)
	if err != nil {
		return loss.Account{}, err
	}
	s.applyRetention(ctx, seq.Filter(edits, Edit.changesRetention), unedited)
	if err := s.applyThinning(ctx, seq.Filter(edits, Edit.changesThinning)); err != nil {
		return loss.Account{}, err
	}
	return s.account(ctx), nil
}

// shelfOf returns the shelf that t writes, or nil if its target has left the mesh or it belongs to a restore.
func (s *survey) shelfOf(t state.Task) *shelf {
	if lifecycle.KindOf(t) == lifecycle.Restore {
		return nil
	}
	h := s.historyOfTask(t)
	if t.LocalOnly {
		return h.local()
	}
	return h.at(s.Inventory.Task(t).Route())
}

// applyRetention marks the snapshots that the edited rules do not keep. unedited has the present rules.
func (s *survey) applyRetention(ctx context.Context, edits []Edit, unedited *survey) {
	edits = seq.Filter(edits, func(e Edit) bool { return s.shelfOf(e.Task) != nil })
	var edited []*history
	for _, e := range edits {
		edited = append(edited, s.historyOfTask(e.Task))
	}
	s.readLocal(ctx, edited)
	for i, e := range edits {
		local := edited[i].local()
		if e.mayShortenLocal() {
			local.dropUnkept()
		}
		local.MayLoseMore = local.MayLoseMore || (local.IsUnread && !lifecycle.KeepsAll(e.After.SourceRetention(), e.Task.SourceRetention()))
		if at := s.shelfOf(e.Task); at != local && e.After.KeepTarget != e.Task.KeepTarget {
			s.readCopy(ctx, at)
			at.dropUnkept()
			at.MayLoseMore = at.IsUnread && e.mayShortenCopy()
		}
	}
	unedited.unmarkExpired(ctx, seq.Filter(edited, func(h *history) bool { return h.local().isAffected() }))
	s.releaseParts(ctx)
}

// unmarkExpired unmarks the local snapshots that the rules of s do not keep either, because an edit does not cause their
// deletion. A part has one after most runs, as its task releases a snapshot one run later than the share around it.
func (s *survey) unmarkExpired(ctx context.Context, edited []*history) {
	var own []*history
	for _, h := range edited {
		own = append(own, s.historyOfTask(h.tasks[0]))
	}
	s.readLocal(ctx, own)
	for i, h := range edited {
		isExpired := map[string]bool{}
		for j, p := range own[i].local().Points {
			isExpired[p.Name] = len(own[i].local().keptBy[j]) == 0
		}
		for j, p := range h.local().Points {
			h.local().Points[j].Goes = p.Goes && !isExpired[p.Name]
		}
	}
}

func (at *shelf) dropUnkept() {
	for i := range at.Points {
		at.Points[i].Goes = len(at.keptBy[i]) == 0
	}
}

// releaseParts marks the snapshots of parts that only a marked snapshot around them has kept. They have its name.
func (s *survey) releaseParts(ctx context.Context) {
	tasks := seq.Filter(s.table.Tasks, func(t state.Task) bool { return t.Enabled && lifecycle.KindOf(t).OfShare() })
	slices.SortStableFunc(tasks, func(a, b state.Task) int { return cmp.Compare(a.Share, b.Share) })
	outline := sharetree.Arrange(tasks, func(t state.Task) (string, string) { return t.PoolName, t.Share })
	for i, t := range tasks {
		parent := outline.Of(i).Parent()
		if parent == nil || !s.historyOfTask(parent.Items[0]).isAffected() {
			continue
		}
		part := s.historyOfTask(t)
		s.readLocal(ctx, []*history{part})
		for _, outer := range s.historyOfTask(parent.Items[0]).shelves {
			isBeside := func(at *shelf) bool { return at.Place == outer.Place && at.IsLocal == outer.IsLocal }
			if j := slices.IndexFunc(part.shelves, isBeside); j >= 0 && outer.isAffected() {
				s.readCopy(ctx, part.shelves[j])
				part.shelves[j].releaseWith(outer)
			}
		}
	}
}

func (h *history) isAffected() bool { return slices.ContainsFunc(h.shelves, (*shelf).isAffected) }

func (at *shelf) isAffected() bool {
	return at.MayLoseMore || slices.ContainsFunc(at.Points, func(p loss.Point) bool { return p.Goes })
}

func (at *shelf) releaseWith(outer *shelf) {
	at.MayLoseMore = at.MayLoseMore || outer.MayLoseMore
	for i, p := range at.Points {
		goesAround := slices.ContainsFunc(outer.Points, func(around loss.Point) bool { return around.Goes && around.Name == p.Name })
		at.Points[i].Goes = p.Goes || (goesAround && at.isKeptOnlyAsPart(i))
	}
}

// applyThinning asks each place that is full what the edited thinning deletes.
func (s *survey) applyThinning(ctx context.Context, edits []Edit) error {
	isAsked := map[loss.Place]bool{}
	for _, e := range edits {
		at := s.shelfOf(e.Task)
		if at == nil || isAsked[at.Place] {
			continue
		}
		isRefused, err := s.wasRefusedForRoom(e.Task)
		if err != nil {
			return err
		}
		if isRefused {
			isAsked[at.Place] = true
			e.Task.Settings = e.After
			s.thin(ctx, e.Task, at)
		}
	}
	return nil
}

// wasRefusedForRoom reports whether the failure that stands is a lack of room. A retry may be running.
func (s *survey) wasRefusedForRoom(t state.Task) (bool, error) {
	if t.FailedRun == 0 || t.LocalOnly {
		return false, nil
	}
	return state.Read(s.Store, func(tx *state.Tx) (bool, error) {
		failed, _, err := tx.Run(state.Send, t.Target, t.Name, t.FailedRun)
		return fail.IsLackOfRoom(failed.Code), err
	})
}

// thin marks the snapshots that make room for the refused runs in the place of t. own is the shelf of t.
func (s *survey) thin(ctx context.Context, t state.Task, own *shelf) {
	question := source.QuestionFor(t, s.table.Tasks)
	forecast, err := s.Forecast(ctx, t.Target, question)
	if err != nil {
		s.Log.Info("full place not measured", "task", t.Name, "err", err)
	}
	isMeasured := err == nil && forecast.IsFull() && len(forecast.Origins) == forecast.Snapshots
	switch {
	case isMeasured && forecast.MakesRoom():
		own.Thinning = loss.MakesRoom
	case isMeasured && forecast.Obstacle != "":
		own.Thinning = loss.MakesNoRoom
		return
	}
	for _, other := range s.table.Tasks {
		givesWay := other.Target == t.Target && other.TargetPool == t.TargetPool && slices.Contains(question.Bases, other.Base)
		if !givesWay && other.Name != t.Name {
			continue
		}
		at := s.shelfOf(other)
		at.MayLoseMore = at.MayLoseMore || !isMeasured
		if isMeasured && forecast.MakesRoom() {
			s.readCopy(ctx, at)
			at.drop(forecast.Origins)
		}
	}
}
