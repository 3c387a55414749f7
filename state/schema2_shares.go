package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// taskV2 is a task with the history and role of its share. Releases before 1.1.0 have only these fields. Later ones kept
// them in step with a Share, so a difference means that an earlier release ran last.
type taskV2 struct {
	Task
	HandedOver       time.Time     `cbor:"34,keyasint,omitzero"`
	PreviousName     string        `cbor:"46,keyasint,omitzero"`
	NewestAtRename   uint64        `cbor:"70,keyasint,omitzero"`
	ChangeAtRename   uint64        `cbor:"71,keyasint,omitzero"`
	Former           [8]btrfs.UUID `cbor:"72,keyasint,omitzero"`
	Handover         btrfs.UUID    `cbor:"73,keyasint,omitzero"`
	StandIn          bool          `cbor:"74,keyasint,omitzero"`
	TookOverShare    btrfs.UUID    `cbor:"75,keyasint,omitzero"`
	TookOverSnapshot btrfs.UUID    `cbor:"76,keyasint,omitzero"`
}

// The roles of schema 2.
const (
	liveV2        Role = "live"
	handingOverV2 Role = "handing_over"
	handedOverV2  Role = "handed_over"
	takingBackV2  Role = "taking_back"
	supersededV2  Role = "superseded"
	copyV2        Role = "copy"
	deletedV2     Role = "deleted"
)

const (
	maxFormerV2         = 32
	tasksPerTransaction = 32 // of up to maxValue each; Badger limits a transaction to 1.2 MB
)

// storeShareRecords stores the record that the tasks of each subvolume describe, unless the stored one agrees with them.
// Each share has its own transaction.
func storeShareRecords(s *Store) error {
	tasks, err := readable(s, func(tx *Tx) ([]taskV2, error) { return list[taskV2](tx, []byte{kindTask}) })
	if err != nil {
		return err
	}
	stored, err := readable(s, (*Tx).Shares)
	if err != nil {
		return err
	}
	promotedFrom, err := readPromotions(s)
	if err != nil {
		return err
	}
	records := map[btrfs.UUID]Share{}
	for _, record := range stored {
		records[record.Subvolume] = record
	}
	groups := groupByShare(tasks)
	// A share goes before the subvolumes that it replaced, so that a second attempt does not take their new records for its own.
	bySuccession := slices.SortedFunc(maps.Values(groups), func(a, b []taskV2) int {
		return cmp.Or(cmp.Compare(len(shareOfTasks(b).Former), len(shareOfTasks(a).Former)), cmp.Compare(a[0].Name, b[0].Name))
	})
	for _, group := range bySuccession {
		subvolume := group[0].ShareUUID
		if record, isStored := records[subvolume]; isStored && agrees(record, group) {
			continue
		}
		record := convertShare(group, records, promotedFrom[subvolume])
		if err := s.rewrite(func(tx *Tx) error { return putShareV2(tx, record, group) }); err != nil {
			return fmt.Errorf("share %s: %w", record.Name, err)
		}
	}
	return s.rewrite(func(tx *Tx) error { return forgetReplaced(tx, groups) })
}

// groupByShare returns the tasks of each local subvolume, oldest first, because a failover starts with its home.
func groupByShare(tasks []taskV2) map[btrfs.UUID][]taskV2 {
	slices.SortStableFunc(tasks, func(a, b taskV2) int { return a.Created.Compare(b.Created) })
	groups := map[btrfs.UUID][]taskV2{}
	for _, t := range tasks {
		sendsReplica := !t.Returns.IsZero() || !t.ReceivedFrom.IsZero()
		if !sendsReplica && !t.ShareUUID.IsZero() {
			groups[t.ShareUUID] = append(groups[t.ShareUUID], t)
		}
	}
	return groups
}

// readPromotions returns the source of each subvolume that was made from a local replica, as of the appliance's own last
// report. Only some failovers have marked their tasks.
func readPromotions(s *Store) (map[btrfs.UUID]certs.ID, error) {
	me, err := Read(s, (*Tx).Appliance)
	if err != nil {
		return nil, err
	}
	reports, err := readable(s, (*Tx).Reports)
	if err != nil {
		return nil, err
	}
	sources := map[btrfs.UUID]certs.ID{}
	i := slices.IndexFunc(reports, func(r Report) bool { return r.Appliance == me.ID })
	if i < 0 {
		return sources, nil
	}
	var report struct {
		Copies []struct {
			ID struct {
				Source certs.ID `json:"source"`
			} `json:"id"`
			State     string `json:"state"`
			Promotion struct {
				Subvolume btrfs.UUID `json:"subvolume"`
			} `json:"promotion"`
		} `json:"copies"`
	}
	text, err := s2.Decode(nil, reports[i].Data)
	if err == nil {
		err = json.Unmarshal(text, &report)
	}
	if err != nil {
		s.log.Warn("stored report not read", "err", err)
	}
	for _, c := range report.Copies {
		if c.State == "promoted" {
			sources[c.Promotion.Subvolume] = c.ID.Source
		}
	}
	return sources, nil
}

// agrees reports whether no earlier release has changed the tasks of a record in a way that concerns it.
func agrees(s Share, tasks []taskV2) bool {
	if slices.ContainsFunc(tasks, func(t taskV2) bool { return t.inStepWith(s) != t }) {
		return false
	}
	implied := shareOfTasks(tasks).Role
	switch s.Role { // tasks cannot express the owner's decisions
	case copyV2:
		return !isInHandoverV2(implied) && slices.ContainsFunc(tasks, func(t taskV2) bool { return !t.Enabled })
	case deletedV2:
		return !slices.ContainsFunc(tasks, func(t taskV2) bool { return t.Enabled })
	default:
		return implied == s.Role
	}
}

// inStepWith returns t as a release with records stored it. The replica keeps its name.
func (t taskV2) inStepWith(s Share) taskV2 {
	if t.Share != s.Name {
		t.ReplicaName = t.Replica()
		t.Share = s.Name
	}
	t.Elsewhere = s.Elsewhere
	t.PreviousName = s.Renamed.From
	t.NewestAtRename = s.Renamed.NewestID
	t.ChangeAtRename = s.Renamed.LastChange
	clear(t.Former[:])
	copy(t.Former[:], s.Former)
	t.StandIn = !s.Home.IsZero() && t.Target == s.Home
	if t.Target == s.TookOver.From {
		t.TookOverShare = s.TookOver.Subvolume
		t.TookOverSnapshot = s.TookOver.Snapshot
	}
	t.HandedOver = time.Time{}
	t.Handover = btrfs.UUID{}
	if t.Phase.InHandover() {
		t.HandedOver = s.Handover.Began
	}
	if t.Phase.InHandover() || s.Role == takingBackV2 {
		t.Handover = s.Handover.Root
	}
	return t
}

// phase returns the phase of a task that a release without phases may have changed.
func (t taskV2) phase() task.Phase {
	switch {
	case !t.HandedOver.IsZero() && t.Enabled:
		return task.HandingOver
	case !t.HandedOver.IsZero():
		return task.HandedOver
	case !t.Phase.InHandover():
		return t.Phase
	case t.Enabled:
		return task.Active
	}
	return task.Disabled
}

func (t taskV2) role() Role {
	switch {
	case t.Phase == task.HandingOver:
		return handingOverV2
	case t.Phase == task.HandedOver:
		return handedOverV2
	case t.Phase == task.Retired:
		return supersededV2
	case !t.Handover.IsZero():
		return takingBackV2
	}
	return liveV2
}

func isInHandoverV2(role Role) bool {
	return role == handingOverV2 || role == handedOverV2 || role == takingBackV2
}

// shareOfTasks returns the record that the tasks of one subvolume describe. The first task that knows a fact supplies it.
func shareOfTasks(tasks []taskV2) Share {
	s := Share{Subvolume: tasks[0].ShareUUID, Role: liveV2}
	for _, t := range tasks {
		s.ID = cmp.Or(s.ID, t.Lineage)
		for _, former := range t.Former {
			if former != s.Subvolume && !former.IsZero() && !slices.Contains(s.Former, former) {
				s.Former = append(s.Former, former)
			}
		}
		if s.Name == "" || s.Name == t.PreviousName { // an earlier task has not seen the rename
			s.Name = t.Share
			s.Elsewhere = t.Elsewhere
			s.Renamed = Rename{From: t.PreviousName, NewestID: t.NewestAtRename, LastChange: t.ChangeAtRename}
		}
		if t.StandIn {
			s.Home = cmp.Or(s.Home, t.Target)
		}
		if !t.TookOverShare.IsZero() {
			s.TookOver = cmp.Or(s.TookOver, Takeover{From: t.Target, Subvolume: t.TookOverShare, Snapshot: t.TookOverSnapshot})
		}
		role := t.role()
		if isInHandoverV2(role) {
			s.Handover = Handover{Root: cmp.Or(t.Handover, t.ShareUUID), Began: t.HandedOver}
		}
		if isInHandoverV2(role) || s.Role == liveV2 {
			s.Role = role
		}
	}
	s.ID = cmp.Or(s.ID, s.Subvolume)
	s.Former = s.Former[:min(len(s.Former), maxFormerV2)]
	return s
}

// convertShare sets the phases of the tasks of one subvolume, and returns its record. That keeps the ID and the guard which
// the share had before a downgrade.
func convertShare(tasks []taskV2, records map[btrfs.UUID]Share, promotedFrom certs.ID) Share {
	for i := range tasks {
		tasks[i].Phase = tasks[i].phase()
	}
	s := shareOfTasks(tasks)
	s.Guard = guardOfTasks(tasks)
	for _, subvolume := range slices.Backward(append([]btrfs.UUID{s.Subvolume}, s.Former...)) {
		if stored, isStored := records[subvolume]; isStored {
			s.ID = cmp.Or(stored.ID, s.ID)
			s.Guard = stored.Guard
			s.Routine = stored.Routine
		}
	}
	_, isKnown := records[s.Subvolume]
	if wasHereBefore := isKnown || len(s.Former) > 0 || s.TookOver != (Takeover{}); !wasHereBefore {
		s.Home = cmp.Or(promotedFrom, s.Home)
	}
	return s
}

// guardOfTasks returns the guard of a share from a release without share records. Only places raised alarms there, so a
// share without one had no guard.
func guardOfTasks(tasks []taskV2) ShareGuard {
	hasPlace := slices.ContainsFunc(tasks, func(t taskV2) bool { return !t.LocalOnly && t.Phase != task.Archived })
	hasLocalTask := slices.ContainsFunc(tasks, func(t taskV2) bool { return t.LocalOnly })
	if hasPlace || !hasLocalTask {
		return ShareGuard{}
	}
	return ShareGuard{Off: true, WhileLocal: true}
}

// putShareV2 stores a record, and its tasks in a form that agrees with it.
func putShareV2(tx *Tx, s Share, tasks []taskV2) error {
	for _, t := range tasks {
		if err := tx.put(t.inStepWith(s), kindTask, []byte(t.Name)); err != nil {
			return err
		}
	}
	return tx.PutShare(s)
}

// forgetReplaced deletes the records of the subvolumes whose tasks a release without records has moved to another one.
func forgetReplaced(tx *Tx, groups map[btrfs.UUID][]taskV2) error {
	for _, group := range groups {
		for _, former := range shareOfTasks(group).Former {
			if len(groups[former]) > 0 {
				continue
			}
			if err := tx.ForgetShare(former); err != nil {
				return err
			}
		}
	}
	return nil
}

// stripTasks stores each task without the fields of taskV2.
func stripTasks(s *Store) error {
	tasks, err := readable(s, (*Tx).Tasks)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(tasks, tasksPerTransaction) {
		err := s.rewrite(func(tx *Tx) error {
			for _, t := range chunk {
				if err := tx.PutTask(t); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
