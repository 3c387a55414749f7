package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// history is what all places have of one subvolume. It is the input of package loss.
type history struct {
	name, pool    string
	id, subvolume btrfs.UUID
	tasks         []state.Task // of this appliance, with the settings that are in question
	shelves       []*shelf
}

// shelf is one holding of a history. It is read only once an account depends on it.
type shelf struct {
	loss.Holding
	of     *history
	route  inventory.Route // zero beside the share
	task   *state.Task     // nil unless this appliance writes the replica
	isRead bool
	keptBy [][]string // for each point
}

// local returns the shelf beside the share, or nil if the share is not on this appliance.
func (h *history) local() *shelf { return h.at(inventory.Route{}) }

func (h *history) at(route inventory.Route) *shelf {
	if i := slices.IndexFunc(h.shelves, func(s *shelf) bool { return s.route == route }); i >= 0 {
		return h.shelves[i]
	}
	return nil
}

func (h *history) isOf(id, subvolume btrfs.UUID) bool {
	return (!id.IsZero() && id == h.id) || (!subvolume.IsZero() && subvolume == h.subvolume)
}

func (h *history) losesSnapshots() bool {
	return slices.ContainsFunc(h.shelves, func(s *shelf) bool {
		return slices.ContainsFunc(s.Points, func(p loss.Point) bool { return p.Goes })
	})
}

// survey reads the histories of one account. It asks a place that has not answered no further.
type survey struct {
	*Service
	table     shares.Table
	tasks     map[btrfs.UUID][]state.Task // by subvolume
	histories []*history
	silent    map[loss.Place]bool
	disks     map[btrfs.UUID]*pools.Pool // by the UUID of a pool: the disk to read in its place
}

// newSurvey takes the tasks with the settings of edits.
func (svc *Service) newSurvey(edits []Edit) (*survey, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, fmt.Errorf("read shares: %w", err)
	}
	edited := map[string]Edit{}
	for _, e := range edits {
		edited[e.Task.Name] = e
	}
	s := &survey{Service: svc, table: table, tasks: map[btrfs.UUID][]state.Task{}, silent: map[loss.Place]bool{}}
	for i, t := range table.Tasks {
		if e, isEdited := edited[t.Name]; isEdited {
			table.Tasks[i].Settings = e.After
		}
		if lifecycle.KindOf(t) != lifecycle.Restore {
			s.tasks[t.ShareUUID] = append(s.tasks[t.ShareUUID], table.Tasks[i])
		}
	}
	return s, nil
}

// historyOfTask returns the history of the share of t.
func (s *survey) historyOfTask(t state.Task) *history {
	if i := slices.IndexFunc(s.histories, func(h *history) bool { return h.subvolume == t.ShareUUID && h.pool == t.PoolName }); i >= 0 {
		return s.histories[i]
	}
	h := &history{name: t.Share, pool: t.PoolName, id: s.table.Of(t).ID, subvolume: t.ShareUUID}
	h.tasks = seq.Filter(s.tasks[t.ShareUUID], func(other state.Task) bool { return other.Pool == t.Pool })
	h.shelves = []*shelf{{Holder: s.Me, Pool: t.PoolName, IsLocal: true, of: h}}
	for i, own := range h.tasks {
		route := s.Inventory.Task(own).Route()
		wasRemoved := own.Target != s.Me && !s.Members.Has(own.Target)
		switch known := h.at(route); {
		case own.LocalOnly || wasRemoved:
		case known == nil:
			h.add(route, own.IgnoresFiles()).task = &h.tasks[i]
		case own.Enabled:
			known.task = &h.tasks[i]
		}
	}
	s.histories = append(s.histories, h)
	return h
}

// historyOfCopy returns the history that includes a copy of a share with the given name.
func (s *survey) historyOfCopy(c inventory.Copy, name string) *history {
	h := s.findHistory(c, name)
	if h.at(c.Route()) == nil {
		h.add(c.Route(), !c.Ignored.IsZero())
	}
	return h
}

func (s *survey) findHistory(c inventory.Copy, name string) *history {
	if i := slices.IndexFunc(s.histories, func(h *history) bool { return h.isOf(c.ShareID, c.Share) }); i >= 0 {
		return s.histories[i]
	}
	for _, t := range s.table.Tasks {
		hasSameID := !c.ShareID.IsZero() && s.table.Of(t).ID == c.ShareID
		if lifecycle.KindOf(t).OfShare() && (hasSameID || t.ShareUUID == c.Share) {
			return s.historyOfTask(t)
		}
	}
	h := &history{name: name, id: c.ShareID, subvolume: c.Share}
	s.histories = append(s.histories, h)
	return h
}

func (h *history) add(route inventory.Route, isFiltered bool) *shelf {
	held := loss.Holding{Holder: route.Target, Pool: route.Pool, IsFiltered: isFiltered}
	h.shelves = append(h.shelves, &shelf{Holding: held, of: h, route: route})
	return h.shelves[len(h.shelves)-1]
}

// addOthers adds the places that the members report, and that no task of this appliance writes.
func (s *survey) addOthers(h *history, inv *inventory.Inventory) {
	for _, c := range inv.Copies() {
		if h.isOf(c.ShareID, c.Share) && h.at(c.Route()) == nil {
			h.add(c.Route(), !c.Ignored.IsZero())
		}
	}
	for _, t := range inv.Tasks() {
		beside := inventory.Route{Source: t.Share.Appliance, Target: t.Share.Appliance, Pool: t.PoolName}
		if t.Share.Appliance != s.Me && t.Kind.OfShare() && h.isOf(t.ID, t.Share.Subvolume) && h.at(beside) == nil {
			h.add(beside, false).IsLocal = true
		}
	}
}

// account reads the remaining places of the histories that lose snapshots, and returns the result.
func (s *survey) account(ctx context.Context) loss.Account {
	losing := seq.Filter(s.histories, (*history).losesSnapshots)
	s.readLocal(ctx, losing)
	if len(losing) > 0 {
		inv := s.Inventory.Current()
		for _, h := range losing {
			s.addOthers(h, inv)
			for _, at := range h.shelves {
				s.readCopy(ctx, at)
			}
		}
	}
	var histories []loss.History
	for _, h := range s.histories {
		described := loss.History{Name: h.name, Pool: h.pool}
		for _, at := range h.shelves {
			described.Holdings = append(described.Holdings, at.Holding)
		}
		histories = append(histories, described)
	}
	return loss.Of(histories...)
}

// readCopy lists a shelf in another place, with the reasons that its task's retention gives.
func (s *survey) readCopy(ctx context.Context, at *shelf) {
	if at.isRead {
		return
	}
	at.isRead = true
	var listing model.Listing[Snapshot]
	var err error
	switch {
	case s.silent[at.Place]:
		at.IsUnread = true
		return
	case at.task != nil:
		listing = s.onTarget(ctx, *at.task, at.task.KeepTarget)
	case at.Holder == s.Me:
		listing.Items, err = s.HeldFor(ctx, at.route.Source, places.Selector{Pool: at.Pool, Key: string(at.route.Key)})
	default:
		s.askPoints(ctx, at)
		return
	}
	if err != nil || len(listing.Gaps) > 0 {
		s.silent[at.Place] = true
		at.IsUnread = true
		return
	}
	for _, listed := range slices.Backward(listing.Items) {
		at.put(listed)
	}
}

// readLocal lists the snapshots beside some shares. It reads each pool once.
func (s *survey) readLocal(ctx context.Context, histories []*history) {
	byPool := map[btrfs.UUID][]*history{}
	for _, h := range histories {
		if at := h.local(); at != nil && !at.isRead {
			at.isRead = true
			byPool[h.tasks[0].Pool] = append(byPool[h.tasks[0].Pool], h)
		}
	}
	for _, inPool := range byPool {
		if err := s.readPool(ctx, inPool); err != nil {
			s.Log.Debug("local snapshots not listed", "pool", inPool[0].pool, "err", err)
			for _, h := range inPool {
				h.local().IsUnread = true
			}
		}
	}
}

func (s *survey) readPool(ctx context.Context, histories []*history) error {
	first := histories[0].tasks[0]
	pool, isFormer := s.disks[first.Pool]
	if isFormer && pool == nil {
		return fmt.Errorf("the former disk of pool %s is not mounted", first.PoolName)
	}
	if !isFormer {
		opened, leave, err := s.Pools.Look(ctx, s.Pools.Of(first.Pool, first.PoolName))
		if err != nil {
			return err
		}
		defer leave()
		pool = opened
	}
	var tasks []state.Task
	for _, h := range histories {
		tasks = append(tasks, h.tasks...)
	}
	plans, err := s.planRetentions(ctx, pool, tasks)
	if err != nil {
		return err
	}
	for _, h := range histories {
		for _, item := range combine(plans[:len(h.tasks)]) {
			h.local().put(s.describe(pool, Subject{}, item))
		}
		plans = plans[len(h.tasks):]
	}
	return nil
}

// put appends a snapshot that has exactly one copy.
func (at *shelf) put(s Snapshot) {
	held := s.Copies[0]
	at.Points = append(at.Points, loss.Point{
		Origin: s.Origin, Name: s.Name, Taken: s.Taken, IsPinned: slices.ContainsFunc(held.Pins, model.Pin.IsOwners),
		IsIntact: held.Problem == "" && cmp.Or(held.Condition, model.Intact) == model.Intact, State: s.state, Repeats: s.repeats,
	})
	at.keptBy = append(at.keptBy, held.KeptBy)
}

// isKeptOnlyAsPart reports whether a point goes once the snapshot around it does.
func (at *shelf) isKeptOnlyAsPart(index int) bool {
	return slices.Equal(at.keptBy[index], []string{string(catalog.IsPart)})
}
