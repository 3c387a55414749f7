package warning

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// codeFirstCopy identifies the cause of the warnings that progressing first copies explain.
const codeFirstCopy = "share.first_copy"

// codeLost identifies the cause of the warnings about shares that a recovery brings back.
const codeLost = "share.lost"

// codeUncontinued identifies the cause of the warnings about the copies that a recovery has not reached.
const codeUncontinued = "share.uncontinued"

// Codes of the conditions that keep every run to an appliance, or every run from or into a pool, from working.
var (
	applianceFaults = []string{warncode.ApplianceOffline, warncode.ApplianceUnreachable, warncode.ApplianceRejects, warncode.ApplianceIncompatible}
	poolFaults      = []string{warncode.PoolGone, warncode.PoolUnreadable, warncode.PoolAborted, warncode.PoolRescue, warncode.PoolReadOnly}
)

// placeErrors are the errors of a run that concern its place rather than its share. The empty code stands
// for a task that is only late.
var placeErrors = []string{
	"", problem.CodeNoSpace, problem.CodeQuotaExceeded, problem.CodeNotGranted, problem.CodePoolNotFound, problem.CodePoolAbsent,
	problem.CodePeerRemoved, problem.CodePeerUnreachable, problem.CodeConnectionLost, problem.CodeServiceOff,
	problem.CodeProtocolMismatch,
}

// obstacle returns the index of the condition that keeps t from working, or -1. isFull reports whether a lack
// of space can be the reason.
func (svc *Service) obstacle(list []control.Condition, t inventory.Task, isFull bool) int {
	isLocal := t.Share.Appliance == svc.Me
	target := svc.Peers.NameOf(t.Target)
	return slices.IndexFunc(list, func(c control.Condition) bool {
		switch {
		case c.Code == warncode.PoolReadOnly && c.Level == control.Note: // it holds up no copy
			return false
		case c.Code == warncode.VaultOnSource:
			return c.Subject == t.TargetPool && svc.copiesToOwnDisk(t)
		case slices.Contains(applianceFaults, c.Code):
			return c.Subject == target
		case slices.Contains(poolFaults, c.Code), c.Code == warncode.PoolLowSpace && isFull:
			return isLocal && c.Subject == t.PoolName || t.Target == svc.Me && c.Subject == t.TargetPool
		default:
			return isLocal && (c.Code == warncode.StateFull || c.Code == warncode.ServiceOff)
		}
	})
}

// scopeTasks relates the conditions of the local tasks to their causes.
func (svc *Service) scopeTasks(list []control.Condition, inv *inventory.Inventory, tasks []control.Task) {
	entries := map[string]inventory.Task{}
	for _, t := range svc.View.Inventory.ReportOf(svc.Me).Tasks {
		entries[t.Name] = t
	}
	index := map[control.CauseID]int{}
	for i, c := range list {
		index[c.ID()] = i
	}
	for _, t := range seq.Filter(tasks, func(t control.Task) bool { return t.Enabled }) {
		entry := entries[t.Name]
		root := -1
		if t.State != control.StateRefused || t.Code == problem.CodeNoSpace {
			isFullHere := t.Code == problem.CodeNoSpace && (entry.Target == svc.Me || svc.lacksSpaceOnSource(t))
			root = svc.obstacle(list, entry, isFullHere)
		}
		if root >= 0 {
			list[root].Scope.Shares = append(list[root].Scope.Shares, t.Share)
		}
		own, hasCondition := taskCondition(t)
		i, isListed := index[own.ID()]
		if hasCondition && isListed {
			list[i].Scope = svc.taskScope(t, entry)
			list[i].Hints = list[i].Hints.Append(svc.View.Adviser.ForAbsentTarget(inv, entry)...)
		}
		if hasCondition && isListed && root >= 0 {
			list[i].Scope = effectOf(list[root], list[i].Scope)
			list[i].Scope.Effect = list[root].Code != warncode.PoolLowSpace // the hints of the task say how to free space
		}
		if backlog, isListed := index[control.CauseID{Code: warncode.BacklogIncomplete, Subject: t.Name}]; isListed {
			list[backlog].Scope = control.Scope{
				Cause: control.CauseID{Code: warncode.BacklogIncomplete, Subject: t.Pool}, Shares: []string{t.Share}, Appliances: []string{t.Target},
				Summary: phrase.Sprintf("unsent snapshots in pool %s are not all kept", t.Pool), CommonHints: hint.List{hint.Status.Switch("--check")},
			}
		}
	}
}

// effectOf returns scope as a mere effect of the cause of c.
func effectOf(c control.Condition, scope control.Scope) control.Scope {
	return control.Scope{Cause: c.CauseID(), Shares: scope.Shares, Appliances: c.Scope.Appliances, Effect: true, Expected: c.Scope.Expected}
}

// taskScope groups the tasks that fail with the same error at the same place. A task keeps its cause when it
// goes from failed to late.
func (svc *Service) taskScope(t control.Task, entry inventory.Task) control.Scope {
	if t.Code == "" && entry.FirstCopy == inventory.Advancing {
		return svc.firstCopyScope(svc.Me, t.Share)
	}
	place := t.Target + ":" + t.TargetPool
	if t.LocalOnly {
		place = svc.Name() + ":" + t.Pool
	}
	scope := control.Scope{
		Cause: control.CauseID{Code: warncode.RefusedTask(t.Code), Subject: place}, Shares: []string{t.Share}, Appliances: []string{t.Target},
		Summary: phrase.Sprintf("runs to %s fail: %s", phrase.PlaceAt(place), t.Reason.Clause()),
	}
	if len(t.Hints) == 0 {
		scope.CommonHints = hint.List{hint.History.Switch("--failed"), hint.Sync}
	}
	switch {
	case t.Code == "":
		scope.Cause.Code = warncode.TaskLate
		scope.Summary = phrase.Sprintf("the copies on %s are late", phrase.PlaceAt(place))
		scope.CommonHints = hint.List{hint.TaskList.Switch("--late"), hint.Sync}
		scope.Symptom = true
	case t.LocalOnly, svc.lacksSpaceOnSource(t):
		scope.Cause.Subject = svc.Name() + ":" + t.Pool
		scope.Appliances = nil
		scope.Summary = phrase.Sprintf("snapshots in pool %s fail: %s", t.Pool, t.Reason.Clause())
	case !slices.Contains(placeErrors, t.Code):
		scope.Cause.Subject = svc.Name()
		scope.Summary = phrase.Sprintf("several tasks fail, such as %s: %s", t.Name, cmp.Or(t.Reason, phrase.Of(t.Code)))
		scope.Incident = true
	}
	return scope
}

// lacksSpaceOnSource reports whether the failed run of t found no room for its snapshot.
func (svc *Service) lacksSpaceOnSource(t control.Task) bool {
	if t.Code != problem.CodeNoSpace && t.Code != problem.CodeQuotaExceeded {
		return false
	}
	var number uint64
	if t.Failure != nil {
		number = t.Failure.Run
	} else {
		number = t.Last.Number
	}
	last, err := state.Read(svc.Store, func(tx *state.Tx) (state.Run, error) {
		run, _, err := tx.Run(state.Send, certs.ID{}, t.Name, number)
		return run, err
	})
	if err != nil {
		svc.Log.Error("last run not read", "task", t.Name, "err", err)
	}
	return last.Args["full"] != ""
}

func (svc *Service) firstCopyScope(source certs.ID, share string) control.Scope {
	name := svc.Peers.NameOf(source)
	return control.Scope{
		Cause: control.CauseID{Code: codeFirstCopy, Subject: name}, Shares: []string{share}, Appliances: []string{name},
		Summary:     phrase.Sprintf("first copies from %s are in progress", name),
		CommonHints: hint.List{svc.View.On(source, hint.TaskList)},
		Symptom:     true, Expected: true,
	}
}

// shareSummaries describes each status for several shares. It continues "shares of nas-a".
var shareSummaries = map[health.Status]string{
	health.Pending:       "still wait for their first copy",
	health.NoCopy:        "have no intact copy",
	health.Late:          "have no current copy",
	health.Offline:       "have their copies on a disk that is offline",
	health.Incomplete:    "are only partly replicated",
	health.Uncovered:     "have copies that lack files which clients see",
	health.TooFewCopies:  "have fewer current copies than their policy asks for",
	health.Displaced:     "were displaced by subvolumes that have no copy",
	health.Diverged:      "have changes that were never replicated to the appliance that took over",
	health.Split:         "were promoted in several places, so that two live versions exist",
	health.SourceOffline: "cannot be read in their pool",
	health.SourceDamaged: "have files that verification could not read",
	health.Undecided:     "were replaced by subvolumes that may belong to other shares",
	health.Deleted:       "were deleted, or replaced by new shares of the same name",
	health.Orphaned:      "were lost with their appliance",
}

// codeAllIgnored is the cause of the shares whose copies are empty.
const codeAllIgnored = "share.all_ignored"

// symptoms are the statuses that another condition can explain.
var symptoms = []health.Status{health.Pending, health.NoCopy, health.Late, health.Offline, health.SourceOffline, health.TooFewCopies}

// shareScope returns the scope of the condition of a share that is not safe. list has the possible causes.
func (svc *Service) shareScope(list []control.Condition, inv *inventory.Inventory, p health.Protection) control.Scope {
	source := p.Share.Appliance
	if code, isAlarm := alarmCodes[p.Status]; isAlarm {
		return svc.alarmScope(inv, code, source, p.Name)
	}
	name := svc.Peers.NameOf(source)
	scope := control.Scope{
		Cause: control.CauseID{Code: "share." + string(p.Status), Subject: name}, Shares: []string{p.Name}, Appliances: []string{name},
		Summary: phrase.Sprintf("shares of %s %s", svc.View.SourceName(p), cmp.Or(shareSummaries[p.Status], "are not safe")),
	}
	if advice.AwaitsRecovery(p) {
		scope.Summary = "shares have not been recovered from their vault"
	}
	if svc.View.Adviser.HasUnknownOwner(p) {
		scope.Summary = phrase.Sprintf("shares of %s have copies here, but that appliance is not paired with this one",
			svc.View.SourceName(p))
	}
	if p.Recovered {
		scope.Cause.Code = codeUncontinued
		scope.Summary = phrase.Sprintf("shares of %s have been recovered, but nothing continues some of their copies yet", name)
	}
	if svc.View.Adviser.IsLostWithDisk(p) {
		scope.Cause.Code = codeLost
		scope.Summary = phrase.Sprintf("shares of %s are missing together with their local snapshots, and have not been recovered", name)
		scope.CommonHints = svc.View.Adviser.ForLostDisk(p)
	}
	if member := svc.View.Adviser.MovedTo(p); member != "" {
		scope.Cause.Subject = name + " to " + member
		scope.Summary = phrase.Sprintf("shares of %s have moved to %s with their disk, but their old tasks still wait for them",
			name, member)
	}
	if _, ignoresAll := p.IgnoringTask(); ignoresAll {
		scope.Cause.Code = codeAllIgnored
		scope.Summary = phrase.Sprintf("shares of %s have empty copies, because the patterns leave out every file", name)
		return scope
	}
	lacksParts := p.Status == health.Incomplete && len(p.Omits) == 0
	if !lacksParts && !slices.Contains(symptoms, p.Status) {
		scope.Incident = true
		return scope
	}
	isExcused := func(t inventory.Task) bool { return inv.IsAway(t) && t.Fault.IsZero() }
	behind := slices.DeleteFunc(tasksBehind(p), isExcused) // the disk that is there should have had the copy
	for _, t := range behind {
		if root := svc.obstacle(list, t, t.Failing); root >= 0 {
			return effectOf(list[root], scope)
		}
		scope.Appliances = append(scope.Appliances, svc.Peers.NameOf(t.Target))
	}
	member, _ := inv.Member(source)
	isStuck := func(t inventory.Task) bool { return t.FirstCopy != inventory.Advancing }
	hasEnoughTasks := !p.Goal.IsShort()
	areAdvancing := len(behind) > 0 && member.Online && !slices.ContainsFunc(behind, isStuck)
	if areAdvancing && hasEnoughTasks && p.Status != health.Offline { // an offline copy is complete
		return svc.firstCopyScope(source, p.Name)
	}
	scope.Symptom = hasEnoughTasks
	if len(behind) == 0 || !hasEnoughTasks || p.Status == health.SourceOffline {
		return scope
	}
	// A share keeps its cause while its status worsens, as from offline to late.
	place := svc.Peers.NameOf(behind[0].Target) + ":" + behind[0].TargetPool
	scope.Cause = control.CauseID{Code: "share." + string(health.Late), Subject: phrase.Sprintf("%s to %s", name, phrase.PlaceAt(place)).String()}
	scope.Summary = phrase.Sprintf("shares of %s have no current copy on %s", name, phrase.PlaceAt(place))
	if failure := cmp.Or(behind[0].Fault.Text, phrase.Of(behind[0].Failure)); failure != "" {
		scope.Summary += phrase.Sprintf(": %s", failure.Clause())
	}
	switch steps := svc.View.Adviser.ForCause(p); {
	case p.Status == health.Offline:
		scope.Summary = phrase.Sprintf("the copies from %s on %s are offline", name, phrase.PlaceAt(place))
	case len(steps) > 0:
		scope.CommonHints = steps
	default:
		scope.CommonHints = hint.List{svc.View.On(source, hint.TaskList), svc.View.On(source, hint.Sync)}
	}
	return scope
}

// tasksBehind returns the tasks of a share that lack a current copy.
func tasksBehind(p health.Protection) []inventory.Task {
	return seq.Filter(p.Tasks, func(t inventory.Task) bool {
		return !slices.ContainsFunc(p.Copies, func(c health.Copy) bool { return c.Route() == t.Route() && c.IsCurrent() })
	})
}

// unsafeShare is a share that is not safe, with the index of the condition that reports it.
type unsafeShare struct {
	health.Protection
	condition int
}

// scopeConsequences attributes the conditions that follow from the state of a share to that share's cause.
func (svc *Service) scopeConsequences(list []control.Condition, unsafe []unsafeShare) {
	// The innermost shares come first, because their causes pass outwards.
	slices.SortStableFunc(unsafe, func(a, b unsafeShare) int { return cmp.Compare(len(b.Name), len(a.Name)) })
	deleted := map[*sharetree.Share]*control.Condition{}
	inside := map[*sharetree.Share][]unsafeShare{}
	for _, share := range unsafe {
		if share.Status == health.Deleted {
			deleted[share.Node] = &list[share.condition]
		}
		for _, outer := range share.Node.Around() {
			inside[outer] = append(inside[outer], share)
		}
	}
	for _, share := range unsafe {
		own := &list[share.condition]
		for _, node := range share.Node.Around() {
			if outer := deleted[node]; outer != nil && share.Status == health.Deleted { // restoring it brings back its parts
				own.Scope = effectOf(*outer, own.Scope)
				own.Hints = outer.Hints
			}
		}
		if share.Status == health.Deleted && share.Share.Appliance == svc.Me {
			attributeTasks(list, share.Tasks, *own)
		}
		if share.Status != health.Incomplete || len(share.Omits) > 0 {
			continue
		}
		if inner, found := innerCause(list, inside[share.Node]); found {
			own.Scope = effectOf(inner, control.Scope{})
		}
	}
}

// attributeTasks makes the failures of tasks effects of the cause of c.
func attributeTasks(list []control.Condition, tasks []inventory.Task, c control.Condition) {
	for i, other := range list {
		isOwn := slices.ContainsFunc(tasks, func(t inventory.Task) bool { return t.Name == other.Subject })
		if isOwn && (strings.HasPrefix(other.Code, "task.") || other.Code == warncode.BacklogIncomplete) {
			list[i].Scope = effectOf(c, other.Scope)
			if other.Code != warncode.BacklogIncomplete { // the hints of the last run know nothing of a restore since
				list[i].Hints = c.Hints
			}
		}
	}
}

// innerCause returns the condition of one of the parts, preferably one that needs attention.
func innerCause(list []control.Condition, parts []unsafeShare) (c control.Condition, found bool) {
	for _, inner := range parts {
		if !found || c.Scope.Expected {
			c = list[inner.condition]
			found = true
		}
	}
	return c, found
}

// replicaScope groups the replicas in one place that have the same fault. fault continues "replicas on nas-b:tank".
func (svc *Service) replicaScope(code string, r inventory.Route, share, fault string) control.Scope {
	holder := svc.Peers.NameOf(r.Target)
	place := holder + ":" + r.Pool
	return control.Scope{
		Cause: control.CauseID{Code: code, Subject: place}, Shares: []string{share}, Appliances: []string{holder},
		Summary: phrase.Sprintf("replicas on %s %s", phrase.PlaceAt(place), fault),
	}
}

// shareOf returns the present name of the share that c is a copy of.
func shareOf(inv *inventory.Inventory, c inventory.Copy) string {
	writer, _ := inv.Writer(c.Route())
	return cmp.Or(writer.ShareName, string(c.ID.Key))
}

// noteScope groups the notices with one code. The empty subject dismisses all of them.
func noteScope(code, share, summary string) control.Scope {
	return control.Scope{Cause: control.CauseID{Code: code}, Shares: []string{share}, Summary: phrase.Of(summary)}
}

// scopeAppliances notes which appliance each condition about a member is about.
func scopeAppliances(list []control.Condition) {
	for i, c := range list {
		if kind, _, _ := strings.Cut(c.Code, "."); (kind == "appliance" || kind == "clock") && c.Subject != "" {
			list[i].Scope.Appliances = []string{c.Subject}
		}
	}
}

// scopeParts tells the alerts which shares the parts belong to.
func scopeParts(list []control.Condition, tree *sharetree.Tree) {
	around := tree.NamesAround()
	for i := range list {
		list[i].Scope.Around = around
	}
}
