package advice

import (
	"cmp"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
)

// Next returns the steps for a share that is at risk.
func (a Adviser) Next(p health.Protection) hint.List {
	source := p.Share.Appliance
	switch {
	case p.Status == health.Orphaned:
		return a.forOrphan(p)
	case p.Status == health.MassChange, p.Status == health.NewerWork:
		if i := slices.IndexFunc(p.Copies, func(c health.Copy) bool { return len(c.Alarms) > 0 }); i >= 0 {
			return a.allOn(p.Copies[i].ID.Holder, hint.Status)
		}
		return a.allOn(source, hint.Status)
	case p.Status == health.Split:
		return a.allOn(a.Me, hint.ShareList.Switch("--all"))
	case len(p.Tasks) == 0:
		return a.ForUnsent(p.Node)
	}
	if t, ignoresAll := p.IgnoringTask(); ignoresAll {
		return a.forEmptyCopy(t)
	}
	t := p.MainTask()
	switch p.Status {
	case health.Incomplete:
		return a.allOn(source, a.complete(p))
	case health.Uncovered:
		return a.allOn(source, hint.Status)
	case health.Restoring:
		return hint.List{a.on(source, step.ResumeRollback(p.Node.Address()))}
	case health.Displaced:
		return a.allOn(source, a.addTaskLike(t, p.DisplacedBy()))
	case health.Diverged:
		return a.forDiverged(p)
	case health.Undecided:
		return a.allOn(source, fail.ShareUndecided(p.Name, t.Name).Hints...)
	case health.Deleted:
		return a.forGone(p)
	case health.SourceDamaged: // the verification names the files, and ends the warning once they are restored
		verified := p.Copies[slices.IndexFunc(p.Copies, func(c health.Copy) bool { return c.SourceDamaged })]
		return hint.List{a.restore(p), a.on(verified.ID.Holder, hint.Verify.For(verified.Address))}
	case health.Offline, health.SourceOffline:
		if p.Status == health.SourceOffline && source != a.Me { // only the source knows what is mounted instead
			return a.allOn(source, hint.Status)
		}
		return a.allOn(a.Me, hint.PoolList.Switch("--all"))
	default:
		if steps := a.ForTakenOver(p); len(steps) > 0 {
			return steps
		}
		if steps := a.ForCause(p); len(steps) > 0 {
			return steps
		}
		return a.allOn(source, hint.TaskShow.For(t.Name))
	}
}

// forEmptyCopy returns the steps for a task whose patterns have left out every file.
func (a Adviser) forEmptyCopy(t inventory.Task) hint.List {
	run := a.on(t.Share.Appliance, hint.TaskRun.For(t.Name))
	if !t.Settings.IgnoresFiles() {
		return hint.List{run}
	}
	edit := RemovePatterns(t.Name, t.Policy)
	if t.Settings.IgnoreCaches {
		edit = edit.Switch("--ignore-caches=false")
	}
	return hint.List{a.on(t.Share.Appliance, edit), run.Remark("if you have corrected the patterns instead")}
}

// RemovePatterns returns the command that removes the patterns of a task, or of its policy if it has one.
func RemovePatterns(taskName, policy string) hint.Hint {
	if policy != "" {
		return hint.PolicyEdit.For(policy).With("--ignore", "off")
	}
	return hint.TaskEdit.For(taskName).With("--ignore", "off")
}

// ForUnsent returns the step that gives a share its first task, or nil if the step for the share around it does so.
func (a Adviser) ForUnsent(s *sharetree.Share) hint.List {
	replica := cmp.Or(s.PromotedFrom, &inventory.Copy{})
	if _, isMember := s.Tree().Member(replica.ID.Source); !isMember || replica.ID.Source == s.Appliance {
		return a.allOn(s.Appliance, hint.Protect.For(s.Address()))
	}
	if outer := s.Parent; outer != nil && outer.WasPromotedFrom(replica.ID.Source) && len(outer.Tasks) == 0 {
		return nil
	}
	writer, _ := s.Tree().Writer(replica.Route())
	if original, isReported := s.Tree().LinkOf(writer); isReported && !s.Home.IsZero() {
		return hint.List{a.takeOver(original, operands(original.From)).Remark("completes the promotion")}
	}
	return a.allOn(s.Appliance, step.FailOver("", replica.Address).Remark("completes the promotion"))
}

// addTaskLike returns the command that sends another share of the pool of t to its place.
func (a Adviser) addTaskLike(t inventory.Task, share string) hint.Hint {
	return AddTask(t.PoolName+":"+share, a.NameOf(t.Target), t.TargetPool, t.Settings)
}

// AddTask returns the command that sends a share to the place of another task, with the settings that describe that place.
func AddTask(share, target, pool string, like task.Settings) hint.Hint {
	add := hint.TaskAdd.For(share).With("--to", target).With("--pool", pool).With("--every", input.SecondsText(like.EverySeconds))
	ofPlace := task.Settings{
		LimitBytesPerSecond: like.LimitBytesPerSecond, Window: like.Window, OutsideBytesPerSecond: like.OutsideBytesPerSecond,
		AwaySeconds: like.AwaySeconds, AwayMode: like.AwayMode,
		WhenFull: like.WhenFull, KeepAtLeast: like.KeepAtLeast, Ignore: like.Ignore, IgnoreCaches: like.IgnoreCaches,
	}
	for _, s := range setting.Changed(task.Settings{}, ofPlace) {
		add = add.WithFlags(s.Inputs[0].Flags(ofPlace)...)
	}
	return add
}

// complete returns the command that gives the first missing part of an incomplete share a copy.
func (a Adviser) complete(p health.Protection) hint.Hint {
	missing := slices.Concat(p.Omits, p.BestCopy().Missing)
	outer := p.MainTask()
	if len(missing) == 0 {
		return hint.TaskShow.For(outer.Name)
	}
	isPresent := func(part inventory.Part) bool { return nesting.Contains(part.Path, missing[0]) }
	if len(p.Omits) == 0 && !slices.ContainsFunc(outer.Parts, isPresent) { // it was deleted after the snapshot
		return hint.TaskRun.For(outer.Name)
	}
	name := p.Name + "/" + missing[0]
	add := a.addTaskLike(outer, name)
	source, _ := p.Node.Tree().Member(p.Share.Appliance)
	for _, t := range source.Tasks {
		isOwners := t.Phase == task.Archived && t.ShareExists && t.Policy == ""
		if isOwners && t.Pool == outer.Pool && t.ShareName == name && t.Target == outer.Target && t.TargetPool == outer.TargetPool {
			add = hint.TaskEnable.For(t.Name)
		}
	}
	for _, part := range sharetree.Select(p.Node.WithParts(), name) {
		for _, t := range part.TasksTo(outer.Target) {
			switch {
			case t.TargetPool != outer.TargetPool || t.Phase == task.Archived:
			case t.Phase == task.Disabled:
				return hint.TaskEnable.For(t.Name)
			case t.Drift == "":
				return hint.TaskShow.For(t.Name)
			}
		}
	}
	return add
}

// BeforeAlarm returns the step that rolls back some shares on the appliance of s, given their addresses. If s was handed over,
// it is read-only, so its takeover comes first.
func (a Adviser) BeforeAlarm(s *sharetree.Share, addresses ...string) hint.Hint {
	for _, l := range s.Root().Links() {
		if replica, _ := l.Replica(); l.IsInHandover() && replica.State != inventory.Promoted {
			return a.takeOver(l, operands(l.From)).Remark("a rollback can follow")
		}
	}
	return a.on(s.Appliance, step.RollBackAlarm(addresses...))
}
