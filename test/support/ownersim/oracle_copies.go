package ownersim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// This file checks that a step changes only what it names. It reads the table of all copies through the API.

// cell identifies a copy. Its place also says who can read it: the administrator of that appliance, or nobody in a vault.
type cell struct {
	share btrfs.UUID
	place string // APPLIANCE:POOL
}

// copyTable has the task of each copy that an appliance makes of its shares.
type copyTable map[cell]control.Task

func (s *sim) readTable(n *node) copyTable {
	table := copyTable{}
	for _, t := range s.listTasks(n) {
		if sendsShare(t) && !t.LocalOnly && t.Enabled {
			table[cell{t.ShareUUID, t.Target + ":" + t.TargetPool}] = t
		}
	}
	return table
}

// cells returns the cells in an order that does not vary between replays.
func (t copyTable) cells() []cell {
	return slices.SortedFunc(maps.Keys(t), func(a, b cell) int { return cmp.Compare(t[a].Name, t[b].Name) })
}

func (t copyTable) has(isWanted func(cell) bool) bool {
	return slices.ContainsFunc(t.cells(), isWanted)
}

func (t copyTable) String() string {
	var b strings.Builder
	for _, c := range t.cells() {
		fmt.Fprintf(&b, "  %s (%.4s) in %s, policy %q: %+v\n", t[c].Share, c.share, c.place, t[c].Policy, t[c].TaskSettings)
	}
	return b.String()
}

// scope is the cells that a step names. A nil function names none.
type scope struct {
	mayAdd    func(cell) bool
	mustAdd   []cell          // unless they exist
	awaited   func(cell) bool // like mayAdd, but with the settings of their policies; see withAwaited
	mayRemove func(cell) bool
	mustGo    func(cell) bool
	// mayPass means that another policy, which selects it too, may take over a cell of mustGo.
	mayPass bool

	value   *value // the setting of the step, or nil
	maySet  func(cell) bool
	mustSet func(cell) bool
	// shortens means that the cells of mustSet also give up a longer history.
	shortens bool
}

func isIn(set func(cell) bool, c cell) bool { return set != nil && set(c) }

// passes reports whether another policy has taken over a cell that is in both tables.
func (sc scope) passes(c cell, before, after copyTable) bool {
	return sc.mayPass && isIn(sc.mustGo, c) && after[c].Policy != before[c].Policy
}

// violation returns the first difference between two tables that the scope does not allow, or "".
func (sc scope) violation(before, after copyTable) string {
	for _, c := range before.cells() {
		now, stays := after[c]
		switch {
		case !stays && !isIn(sc.mayRemove, c):
			return fmt.Sprintf("a copy ended that the step did not name (%s)", before[c].Name)
		case stays && sc.passes(c, before, after):
			if !covers(now.KeepTarget, before[c].KeepTarget) {
				return fmt.Sprintf("a copy lost history when another policy took it over (%s)", now.Name)
			}
		case stays && isIn(sc.mustGo, c):
			return fmt.Sprintf("a copy continues that the step ended (%s)", now.Name)
		case stays:
			if wrong := sc.settingViolation(c, before[c].TaskSettings, now.TaskSettings); wrong != "" {
				return fmt.Sprintf("%s (%s)", wrong, now.Name)
			}
		}
	}
	for _, c := range after.cells() {
		_, existed := before[c]
		switch {
		case existed, isIn(sc.awaited, c) && !isIn(sc.mayAdd, c):
		case !isIn(sc.mayAdd, c):
			return fmt.Sprintf("a copy began that the step did not name (%s)", after[c].Name)
		case sc.value != nil && !sc.value.isIn(after[c].TaskSettings) && !sc.value.isShorterThan(after[c].TaskSettings):
			return fmt.Sprintf("a new copy lacks the setting of the step (%s)", after[c].Name)
		}
	}
	for _, c := range sc.mustAdd {
		if _, exists := after[c]; !exists {
			return fmt.Sprintf("a copy that the step asked for is missing (%.4s in %s)", c.share, c.place)
		}
	}
	return ""
}

func (sc scope) settingViolation(c cell, before, after control.TaskSettings) string {
	switch {
	case !isIn(sc.maySet, c) && after != before:
		return "a setting changed in a copy that the step did not name"
	case after != before && after != sc.value.applyTo(before):
		return "a setting changed that the step did not name"
	case !isIn(sc.mustSet, c), sc.value.isIn(after), !sc.shortens && sc.value.isShorterThan(before):
		return ""
	}
	return "a named copy did not get the setting"
}

// changesBetween describes the differences of two tables in the terms of a preview, sorted. names has the present names of shares.
func (sc scope) changesBetween(before, after copyTable, names map[btrfs.UUID]string) (changes []string) {
	for c, t := range before {
		switch now, stays := after[c]; {
		case !stays:
			changes = append(changes, ending(t.Name))
		case sc.passes(c, before, after):
			changes = append(changes, ending(t.Name), beginning(names[c.share], c.place))
		case now.TaskSettings != t.TaskSettings:
			changes = append(changes, revising(t.Name, now.TaskSettings))
		}
	}
	for c := range after {
		if _, existed := before[c]; !existed {
			changes = append(changes, beginning(names[c.share], c.place))
		}
	}
	slices.Sort(changes)
	return changes
}

func beginning(share, place string) string { return fmt.Sprintf("add %s in %s", share, place) }

func ending(task string) string { return "end " + task }

func revising(task string, to control.TaskSettings) string {
	return fmt.Sprintf("set %s to %+v", task, to)
}

// announcedBy lists the changes that a preview or a result shows, like changesBetween.
func announcedBy(change control.PolicyChange) (changes []string) {
	for _, p := range change.Placed {
		changes = append(changes, beginning(p.Share, p.Target))
	}
	for _, name := range change.Archived {
		changes = append(changes, ending(name))
	}
	for _, share := range cmp.Or(change.History, &control.HistoryChange{}).Shares {
		for _, p := range share.Places {
			if edit := p.Settings; edit != nil && edit.Before != edit.After && !slices.Contains(change.Archived, edit.Task) {
				changes = append(changes, revising(edit.Task, edit.After))
			}
		}
	}
	slices.Sort(changes)
	return slices.Compact(changes)
}

// tableVerbs are the commands of the other histories that have no reason to change a setting that they do not give.
var tableVerbs = []string{
	"protect", "sync", "policy add", "policy edit", "policy enable", "policy disable", "task add", "task edit", "task rename", "task run",
	"task disable", "task archive", "pool allow", "pool deny", "appliance trust", "appliance site", "vault add",
}

// checkOtherSettings checks that a command has left alone the settings that it does not give, and the copies of other shares
// if it names a task. In those histories, accidents add and end copies at any time.
func (s *sim) checkOtherSettings(c command, before copyTable) {
	given := patchOf(c)
	var named string // the share of an edited task
	for _, t := range before {
		if c.verb == "task edit" && t.Name == c.object {
			named = t.Share
		}
	}
	for at, now := range s.readTable(c.on) {
		old, existed := before[at]
		if !existed || old.Name != now.Name || old.Policy != now.Policy {
			continue
		}
		isOther := named != "" && old.Share != named && !isInside(old.Share, named)
		hasOtherChange := given.Apply(old.TaskSettings) != given.Apply(now.TaskSettings)
		isDerived := c.schedule != "" || c.settings.Ignore != "" // the daemon derives further fields from these
		if (isOther && old.TaskSettings != now.TaskSettings) || (hasOtherChange && !isDerived) {
			s.fail("%s changed a setting that it did not name (%s)\nbefore: %+v\nafter: %+v", c.verb, now.Name, old.TaskSettings, now.TaskSettings)
		}
	}
	s.Tally.add("checked: table of copies")
}
