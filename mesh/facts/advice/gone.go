package advice

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

// forGone returns the steps for a share that is gone. Those that give it up come last.
func (a Adviser) forGone(p health.Protection) hint.List {
	t := p.MainTask()
	source := p.Share.Appliance
	if t.AbsorbedBy != "" {
		return a.allOn(source, fail.PartAbsorbed(p.PoolName, p.Name, t.AbsorbedBy, t.Name).Hints...)
	}
	if steps := a.insteadOfRestore(p.Node.Links()); len(steps) > 0 {
		return steps
	}
	steps := a.undoDeleted(p.Node)
	if a.MovedTo(p) != "" {
		return a.ForLostDisk(p)
	}
	if a.IsLostWithDisk(p) {
		return append(steps, slices.Insert(a.ForLostDisk(p), 1, a.restore(p))...)
	}
	keepNew := a.on(source, hint.TaskRun.For(t.Name).Switch("--full")).Remark("to replicate the new share instead")
	namesake := "the files of the new share, as a folder"
	if t.Drift == inventory.Deleted { // at most a folder has its name
		keepNew = a.archive(p)
		namesake = "the folder that had its name"
	}
	isRestorable := len(p.Copies) > 0 || hasRemnant(p)
	switch swap := t.Absence.Swap; {
	case swap.Restored != "":
		move := hint.Shell("sudo mv -T %s %s && sudo mv -T %s %s", swap.Place, swap.Aside, swap.Restored, swap.Place)
		merge := hint.Shell("sudo cp -a --reflink=auto --backup=numbered %s %s", swap.Aside, swap.Place)
		return append(steps,
			a.on(source, move).Remark("puts the restored share in place"),
			a.on(source, merge).Intro("then,").Remark("adds "+namesake),
			keepNew)
	case t.Drift == inventory.Replaced && isRestorable:
		return append(steps, a.restore(p), keepNew)
	case t.Drift == inventory.Replaced:
		return append(steps, keepNew, a.restore(p))
	case isRestorable:
		return append(steps, a.restore(p), a.archive(p))
	default:
		return append(steps, a.restore(p))
	}
}

// ForRunOfGone returns the steps after a run of t has missed its subvolume. whole is the outermost share that is gone with
// it. foundDirectory means that a plain directory has its name.
func (a Adviser) ForRunOfGone(whole health.Protection, t inventory.Task, foundDirectory bool) hint.List {
	if whole.Severity == health.OK {
		return nil
	}
	steps := a.Next(whole)
	isVacant := t.AbsorbedBy == "" && t.Absence.RestoreAs == ""
	if foundDirectory && isVacant { // an empty directory is no reason to give the share up
		return steps[:min(len(steps), 1)]
	}
	return steps
}

func hasRemnant(p health.Protection) bool {
	return slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Remnant != "" })
}

// IsLostWithDisk reports whether a share is gone together with its snapshots, and waits for a recovery from its copies.
func (a Adviser) IsLostWithDisk(p health.Protection) bool {
	t := p.MainTask()
	isExpected := slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Phase == task.Active })
	isLost := p.Status == health.Deleted && t.Absence.Cause == inventory.Lost && t.AbsorbedBy == ""
	isRestored := t.Absence.Swap.Restored != ""
	return isLost && isExpected && !isRestored && len(p.Copies) > 0 && len(a.insteadOfRestore(p.Node.Links())) == 0
}

// ForLostDisk returns the steps that a share that IsLostWithDisk has in common with the others. If the disk is the same,
// the owner may have deleted it on purpose: Rockstor deletes a share only after its snapshots.
func (a Adviser) ForLostDisk(p health.Protection) hint.List {
	t := p.MainTask()
	recovery := a.on(p.Share.Appliance, step.Recover())
	forget := a.on(p.Share.Appliance, step.ForgetPool(t.PoolName)).Remark("archives the tasks of its former disk; the copies stay")
	switch {
	case a.MovedTo(p) != "":
		return hint.List{forget}
	case t.Absence.SameDisk:
		return hint.List{recovery, a.archive(p)}
	case t.Absence.MayBeCopied:
		copied := a.on(p.Share.Appliance, step.AdoptCopies(t.PoolName)).Remark("if you have copied it to this disk")
		return hint.List{copied, recovery, forget}
	default:
		return hint.List{recovery, forget}
	}
}

// MovedTo returns the name of the member that now uses the very subvolume of a share that has left with its disk, or "".
func (a Adviser) MovedTo(p health.Protection) string {
	if !a.IsLostWithDisk(p) || p.MainTask().Absence.SameDisk {
		return ""
	}
	for id := range p.Node.Tree().MemberIDs() {
		there := p.Node.Tree().Find(inventory.ShareID{Appliance: id, Subvolume: p.Share.Subvolume})
		if there != nil && len(there.Tasks) > 0 && there.IsInUse() {
			return a.NameOf(id)
		}
	}
	return ""
}

// archive returns the step that archives the tasks of a deleted share, and of the parts that went with it.
func (a Adviser) archive(p health.Protection) hint.Hint {
	tasks := slices.Clone(p.Tasks)
	for _, part := range p.Node.WithParts()[1:] {
		tasks = append(tasks, seq.Filter(part.Tasks, func(t inventory.Task) bool { return t.Phase.Runs() && t.IsGone() })...)
	}
	var commands hint.List
	for _, t := range tasks {
		commands = append(commands, hint.TaskArchive.For(t.Name))
	}
	return a.on(p.Share.Appliance, hint.All(commands...)).Remark("if you deleted or moved it on purpose; the copies stay")
}

// restore returns the step that brings back the newest state of a share. If no place has one, it ends the task.
func (a Adviser) restore(p health.Protection) hint.Hint {
	t := p.MainTask()
	best := p.BestCopy()
	source := p.Share.Appliance
	// A restore on the source searches the local snapshots, the replicas of all tasks, and relayed copies.
	restore := hint.Restore.For(t.Name).With("--as", restoreName(t, p.Name))
	writer, _ := p.Node.Tree().Writer(best.Route())
	isSearched := best.ID.Source == source || writer.Kind == lifecycle.Relay
	switch {
	case hasRemnant(p), isSearched && best.State == inventory.Intact:
		return a.on(source, restore)
	case isSearched && best.State == inventory.Damaged:
		return a.on(source, restore.Switch("--skip-damaged"))
	case len(p.Copies) > 0:
		atTop := strings.ReplaceAll(p.Name, "/", "-") // the holder lacks the share around it
		return a.on(best.ID.Holder, hint.Restore.For(best.Address).With("--as", atTop+"-restored"))
	default:
		return a.on(source, hint.TaskDisable.For(t.Name)).Remark("no copy of the share was found")
	}
}

// restoreName returns the name under which to restore the share of t: its own if that is free.
func restoreName(t inventory.Task, share string) string {
	if t.Drift == inventory.Deleted {
		return cmp.Or(t.Absence.RestoreAs, share)
	}
	return cmp.Or(t.Absence.RestoreAs, share+"-restored")
}
