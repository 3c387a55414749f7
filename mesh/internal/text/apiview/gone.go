package apiview

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/internal/facts/health"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/state/task"
)

// goneHints returns the next steps for a share that is gone. Those that give it up come last.
func (svc *Service) goneHints(p health.Protection) []string {
	t := mainTask(p)
	source := p.Share.Appliance
	if t.AbsorbedBy != "" {
		hints := fail.PartAbsorbed(p.PoolName, p.Name, t.AbsorbedBy, t.Name).Hints
		for i, hint := range hints {
			hints[i] = svc.On(source, hint)
		}
		return hints
	}
	if hints := svc.failbackHints(p.Tasks...); len(hints) > 0 {
		return hints
	}
	hints := svc.undoHints(p.Tasks...)
	if svc.IsLostWithDisk(p) {
		return slices.Concat(hints, []string{svc.On(source, "sudo btrmesh recover"), svc.restoreHint(p)}, svc.GiveUpHints(p))
	}
	keepNew := svc.On(source, shell.Command("sudo btrmesh task run %s --full  # to replicate the new share instead", t.Name))
	isRestorable := len(p.Copies) > 0 || slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Remnant != "" })
	switch swap := t.Absence.Swap; {
	case swap.Restored != "":
		move := shell.Command("sudo mv -T %s %s && sudo mv -T %s %[1]s  # puts the restored share in place",
			swap.Place, swap.Aside, swap.Restored)
		return append(hints, svc.On(source, move), keepNew)
	case t.Drift == inventory.Replaced && isRestorable:
		return append(hints, svc.restoreHint(p), keepNew)
	case t.Drift == inventory.Replaced:
		return append(hints, keepNew, svc.restoreHint(p))
	case isRestorable:
		return append(hints, svc.restoreHint(p), svc.On(source, svc.archiveHint(p)))
	default:
		return append(hints, svc.restoreHint(p))
	}
}

// GiveUpHints returns the command that stops copying a share that IsLostWithDisk, if the owner may have deleted it
// on purpose. Rockstor deletes a share only after its snapshots.
func (svc *Service) GiveUpHints(p health.Protection) []string {
	if !mainTask(p).Absence.SameDisk {
		return nil
	}
	return []string{svc.On(p.Share.Appliance, svc.archiveHint(p))}
}

// archiveHint returns the command that archives the tasks of a deleted share, and of the parts that went with it.
func (svc *Service) archiveHint(p health.Protection) string {
	var commands []string
	for _, t := range p.Tasks {
		commands = append(commands, shell.Command("sudo btrmesh task archive %s", t.Name))
	}
	for _, t := range svc.Inventory.ReportOf(p.Share.Appliance).Tasks {
		isPart := t.PoolName == p.PoolName && t.ShareName != p.Name && nesting.Contains(p.Name, t.ShareName)
		if isPart && t.Phase.Runs() && t.IsGone() {
			commands = append(commands, shell.Command("sudo btrmesh task archive %s", t.Name))
		}
	}
	return strings.Join(commands, " && ") + "  # if you deleted or moved it on purpose; the copies stay"
}

// IsLostWithDisk reports whether a share is gone together with its snapshots, and waits for a recovery from its copies.
func (svc *Service) IsLostWithDisk(p health.Protection) bool {
	t := mainTask(p)
	isExpected := slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Phase == task.Active })
	isLost := p.Status == health.Deleted && t.Absence.Cause == inventory.Lost && t.AbsorbedBy == ""
	isRestored := t.Absence.Swap.Restored != ""
	return isLost && isExpected && !isRestored && len(p.Copies) > 0 && len(svc.failbackHints(p.Tasks...)) == 0
}

// restoreName returns the name under which to restore the share of t: its own if that is free.
func restoreName(t inventory.Task, share string) string {
	if t.Drift == inventory.Deleted {
		return share
	}
	return cmp.Or(t.Absence.RestoreAs, share+"-restored")
}

// MoveBackHints returns the commands that move parts from the directory old to successor. It returns nothing if either is
// empty, as for a share that is not mounted. mv -T replaces only an empty directory.
func MoveBackHints(old, successor string, parts ...string) (hints []string) {
	if old == "" || successor == "" {
		return nil
	}
	for _, part := range parts {
		to := path.Join(successor, part)
		command := shell.Command("sudo mv -T %s %s", path.Join(old, part), to)
		if path.Dir(part) != "." {
			command = shell.Command("sudo mkdir -p %s && ", path.Dir(to)) + command
		}
		hints = append(hints, "to move it back: "+command)
	}
	return hints
}
