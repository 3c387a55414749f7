package warning

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/incident"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state/task"
)

// alarmCodes maps the statuses that come from an alarm to the code of its condition.
var alarmCodes = map[health.Status]string{health.MassChange: warncode.GuardMassChange, health.NewerWork: warncode.SnapshotAbandoned}

// guardConditions reports the alarms of the snapshots that this appliance sends or holds, and the local
// shares and replicas that the guard cannot check. It resumes by itself on a disk that was unplugged.
func (svc *Service) guardConditions(tree *sharetree.Tree) (list []control.Condition) {
	var places []alarmPlace
	for _, c := range tree.Copies() {
		if err := svc.Guard.Failure(c.ID); err != nil && !svc.Pools.Of(c.ID.Pool, c.PoolName).IsUnplugged() {
			failed := apiview.Condition(warncode.GuardFailed, phrase.Of(c.Address),
				hint.List{hint.SnapshotList.For(c.Address)},
				"retention of %s is suspended, because the mass-change guard failed: %v.", phrase.Replica(c.Address), err)
			failed.Scope = svc.replicaScope(failed.Code, c.Route(), shareOf(tree.Inventory, c),
				"are not pruned, because the mass-change guard failed")
			list = append(list, failed)
		}
		if len(c.Alarms) > 0 && (c.ID.Source == svc.Me || c.ID.Holder == svc.Me) {
			places = append(places, svc.replicaAlarms(tree, c))
		}
		if len(c.Accepted) > 0 {
			list = append(list, svc.acceptedNote(tree, c))
		}
	}
	checked := map[inventory.ShareID]bool{}
	type sourceAlarm struct {
		share    inventory.ShareID
		kind     model.AlarmKind
		snapshot string
	}
	reported := map[sourceAlarm]bool{} // the tasks of a share hold the same snapshots
	for _, t := range tree.TasksOf(svc.Me) {
		if err := svc.Guard.SourceFailure(t.Share.Subvolume); err != nil && t.Phase == task.Active && !checked[t.Share] {
			checked[t.Share] = true
			share := t.PoolName + ":" + t.ShareName
			list = append(list, apiview.Condition(warncode.GuardFailed, phrase.Of(share),
				hint.List{hint.SnapshotList.For(share)},
				"the unsent snapshots of %s are not pruned, because the mass-change guard failed: %v.", t.ShareName, err))
		}
		t.Alarms = seq.Filter(t.Alarms, func(a model.Alarm) bool { return !reported[sourceAlarm{t.Share, a.Kind, a.Snapshot}] })
		for _, a := range t.Alarms {
			reported[sourceAlarm{t.Share, a.Kind, a.Snapshot}] = true
		}
		if len(t.Alarms) > 0 {
			places = append(places, svc.sourceAlarms(tree, t))
		}
	}
	preferred := slices.Clone(places)
	slices.Reverse(preferred) // local snapshots come first
	outline := sharetree.Arrange(preferred, alarmPlace.locate)
	own, _ := tree.Member(svc.Me)
	changes := map[certs.ID]incident.Changes{}
	for i := range places {
		source := places[i].source
		if changes[source] == nil {
			changes[source] = incident.Of(tree.Inventory, source)
		}
		places[i].changes = changes[source]
		places[i].node = outline.At(places[i].locate())
		places[i].others = places
		places[i].addIgnored = svc.addIgnoredHints(tree, places[i])
		places[i].restored = own.Restored
	}
	return append(list, svc.incidentConditions(tree.Inventory, slices.Clone(places))...)
}

// incidentConditions returns the conditions of the alarms in all places. A mass change that several places have seen gets
// one: that of the replica with the newest pin, or else that of the source. The other replicas add their acknowledgements.
func (svc *Service) incidentConditions(inv *inventory.Inventory, places []alarmPlace) (list []control.Condition) {
	rank := func(at alarmPlace) uint64 {
		if at.replica == "" {
			return 0
		}
		return at.alarms[0].PinnedAt.Sequence
	}
	slices.SortStableFunc(places, func(a, b alarmPlace) int { return cmp.Compare(rank(b), rank(a)) })
	var shown []model.Alarm // corresponds to list
	for _, at := range places {
		elsewhere := shown
		var own []model.Alarm
		for _, a := range at.alarms {
			i := slices.IndexFunc(elsewhere, a.Overlaps)
			switch {
			case a.Kind != model.MassChange && a.Kind != model.AbandonedBranch: // a member runs a later release
			case i < 0:
				own = append(own, a)
			case at.replica != "":
				list[i].Hints = list[i].Hints.Append(at.acknowledge(a.Snapshot))
				list[i].Scope.OtherAlarms = append(list[i].Scope.OtherAlarms, *svc.describeAlarm(at, a))
				if !at.acknowledgeAll.IsZero() && len(list[i].Scope.CommonHints) > 0 {
					list[i].Scope.CommonHints = append(list[i].Scope.CommonHints, svc.acknowledgeLatest(at))
				}
			}
		}
		shown = append(shown, own...)
		list = append(list, svc.alarmConditions(inv, at, own)...)
	}
	return list
}

// acceptedNote says that a holder still has the alarms that this appliance has accepted.
func (svc *Service) acceptedNote(tree *sharetree.Tree, c inventory.Copy) control.Condition {
	at := svc.replicaAlarms(tree, c)
	writer, _ := tree.Writer(c.Route())
	fix := hint.First(at.acknowledgeAll, at.acknowledge(c.Accepted[0].Snapshot))
	switch {
	case len(incident.Of(tree.Inventory, c.ID.Source)) > 0: // it must not end another incident
		fix = at.acknowledge(c.Accepted[0].Snapshot)
	case c.SeeksEvidence && writer.Routine > c.Routine:
		fix = svc.routineHint(c.ID.Holder, c.ID.Source, at.share)
	}
	note := apiview.Condition(warncode.GuardAccepted, phrase.Of(at.subject), hint.List{fix},
		"%s keeps its own warning about the mass change in %s until you end it there.", at.holder, at.share)
	note.Scope = noteScope(note.Code, at.share, "other appliances keep their own warnings about a mass change until you end them there")
	return note
}

// alarmPlace describes the replica or local share whose snapshots have alarms.
type alarmPlace struct {
	alarms          []model.Alarm
	subject         string // of its conditions
	name            phrase.Text
	place           string
	source          certs.ID
	share           string
	pool            string       // of the share
	holder, replica string       // replica is empty for a local share
	unplugged       phrase.Text  // the place, if its disk is away
	giveUp          hint.List    // that disk
	others          []alarmPlace // all that have alarms
	node            *sharetree.Node[alarmPlace]
	key             string           // begins the name of a restored snapshot
	changes         incident.Changes // of its source
	host            *sharetree.Share // the live share; nil if rollBack is empty
	holderID        certs.ID
	subvolumes      []btrfs.UUID                    // that its snapshots were taken of
	restored        map[inventory.RestoredCopy]bool // all on this appliance
	addIgnored      hint.List                       // see addIgnoredHints
	// These return the commands for a snapshot.
	diff, restore, acknowledge func(snapshot string) hint.Hint
	// These are empty if no task is known to write the replica. A relayed one has only acknowledgeAll.
	rollBack, acknowledgeAll, routine hint.Hint
	acknowledgeNewer                  hint.Hint // ends all alarms about newer work
}

func (at alarmPlace) locate() (pool, name string) {
	return at.source.String() + ":" + at.pool, at.share
}

// withDisk prepends the step that hints need while the disk of at is away.
func (at alarmPlace) withDisk(hints hint.List) hint.List {
	if at.unplugged == "" {
		return hints
	}
	return append(hint.List{hint.Say("first plug in %s", at.unplugged)}, hints...).Append(at.giveUp...)
}

// alarmConditions returns one condition for each alarm.
func (svc *Service) alarmConditions(inv *inventory.Inventory, at alarmPlace, alarms []model.Alarm) (list []control.Condition) {
	seen := map[model.AlarmKind]bool{}
	for _, a := range alarms {
		// Scripts know the only alarm of a replica by the replica's name.
		subject := at.subject
		if seen[a.Kind] {
			subject += " " + a.Snapshot
		}
		seen[a.Kind] = true
		if a.Kind == model.MassChange {
			list = append(list, svc.massChangeCondition(at, subject, a))
			continue
		}
		c := newerWorkCondition(inv, at, subject, a)
		c.Scope = svc.alarmScope(inv, c.Code, at.source, at.share)
		c.Scope.CommonHints = at.withDisk(at.newerWorkHints())
		list = append(list, c)
	}
	return list
}

// alarmScope groups the alarms with one code about the shares of a source, in whichever place they were
// raised.
func (svc *Service) alarmScope(inv *inventory.Inventory, code string, source certs.ID, share string) control.Scope {
	name := svc.Peers.NameOf(source)
	if code == warncode.GuardMassChange {
		return massChangeScope(incident.Of(inv, source), name, share)
	}
	return control.Scope{
		Cause: control.CauseID{Code: code, Subject: name}, Shares: []string{share}, Appliances: []string{name}, Incident: true,
		Summary: phrase.Sprintf("shares of %s lack %s. It is kept until you acknowledge this", name, lackedBy(inv, source)),
	}
}

func (svc *Service) replicaAlarms(tree *sharetree.Tree, c inventory.Copy) alarmPlace {
	writer, hasWriter := tree.Writer(c.Route())
	isAway := isOnUnpluggedDisk(tree, c)
	address := c.Address
	if isAway { // the short address now selects the replica on another disk
		address = strings.TrimSuffix(address, ":"+c.PoolName) + ":" + c.PoolName
	}
	at := alarmPlace{
		subject: svc.copySubject(c).String(), name: phrase.Replica(c.Address), place: svc.View.Place(c), source: c.ID.Source, share: shareOf(tree.Inventory, c),
		pool: writer.PoolName, holder: svc.Peers.NameOf(c.ID.Holder), replica: c.Address, alarms: c.Alarms,
		holderID: c.ID.Holder, key: string(c.ID.Key), subvolumes: append([]btrfs.UUID{c.Share}, c.EarlierShares...),
		restore: func(snapshot string) hint.Hint {
			as := restoredName(string(c.ID.Key), snapshot)
			if hasWriter && c.ID.Source == svc.Me && writer.Kind.OfShare() {
				return hint.Restore.For(writer.Name).With("--at", snapshot).With("--as", as)
			}
			return svc.View.On(c.ID.Holder, hint.Restore.For(address).With("--at", snapshot).With("--as", as))
		},
		acknowledge: func(snapshot string) hint.Hint {
			return svc.View.On(c.ID.Holder, hint.Acknowledge.For(address).With("--snapshot", snapshot))
		},
	}
	if isAway {
		at.unplugged = svc.View.PlaceName(c)
		at.giveUp = svc.View.Adviser.ForAbsentCopy(tree.Inventory, c)
	}
	if c.Offline {
		at.place += " (offline)"
	}
	at.acknowledgeNewer = svc.View.On(c.ID.Holder, acknowledgeNewerWork(svc.Peers.NameOf(c.ID.Source)))
	if writer.Kind.OfShare() || writer.Kind == lifecycle.Relay {
		at.acknowledgeAll = svc.View.On(c.ID.Holder, hint.Acknowledge.With("--from", svc.Peers.NameOf(c.ID.Source)))
	}
	if writer.Kind.OfShare() {
		at.host = tree.Host(c)
		at.rollBack = svc.rollBackHint(at.host)
	}
	if c.ID.Holder == svc.Me || writer.Kind.OfShare() { // the answer on a source leads to its targets
		at.routine = svc.routineHint(svc.Me, c.ID.Source, at.share)
	}
	at.diff = func(snapshot string) hint.Hint {
		if c.ID.Source == svc.Me && writer.Kind.OfShare() {
			return diffHint(writer.PoolName+":"+writer.ShareName, snapshot)
		}
		return svc.View.On(c.ID.Holder, diffHint(address, snapshot))
	}
	return at
}

// isOnUnpluggedDisk is narrower than c.Offline, which also covers a vault that lacks a recent check.
func isOnUnpluggedDisk(tree *sharetree.Tree, c inventory.Copy) bool {
	holder, _ := tree.Member(c.ID.Holder)
	pool, isListed := holder.Pool(c.PoolName)
	return c.Offline && (!isListed || !pool.Complete)
}

func (svc *Service) sourceAlarms(tree *sharetree.Tree, t inventory.Task) alarmPlace {
	at := alarmPlace{
		subject: t.PoolName + ":" + t.ShareName, name: phrase.Of(t.ShareName), place: svc.Name() + ":" + t.PoolName,
		source: svc.Me, share: t.ShareName, pool: t.PoolName, holder: svc.Name(), alarms: t.Alarms,
		holderID: svc.Me, key: t.ShareName, subvolumes: append([]btrfs.UUID{t.Share.Subvolume}, t.Former...),
		acknowledgeAll: hint.Acknowledge.With("--from", svc.Name()), acknowledgeNewer: acknowledgeNewerWork(svc.Name()),
		restore: func(snapshot string) hint.Hint {
			return hint.Restore.For(t.Name).With("--at", snapshot).With("--as", restoredName(t.ShareName, snapshot))
		},
		acknowledge: func(snapshot string) hint.Hint {
			return hint.Acknowledge.For(t.Name).With("--snapshot", snapshot)
		},
	}
	at.diff = func(snapshot string) hint.Hint { return diffHint(at.subject, snapshot) }
	at.host = tree.ShareOf(t)
	at.rollBack = svc.rollBackHint(at.host)
	at.routine = svc.routineHint(svc.Me, svc.Me, t.ShareName)
	return at
}

func diffHint(address, snapshot string) hint.Hint {
	return hint.SnapshotDiff.For(address, snapshot)
}

// restoredName returns a name for a restored snapshot that needs no enclosing share.
func restoredName(share, snapshot string) string {
	return strings.ReplaceAll(share, "/", "-") + "-" + snapshot
}
