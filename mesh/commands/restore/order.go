package restore

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Request describes the share that a restore creates.
type Request struct {
	Snapshot Selector
	As       string
	Accept   Tolerance
}

// Purpose says what becomes of a new share.
type Purpose uint8

// The kinds of Purpose.
const (
	ForCopy      Purpose = iota // it stands beside its original, or its tasks follow it
	ForRecovery                 // it takes the place of a lost appliance's share
	ForPromotion                // it takes over from a replica, so it must descend from that even if it is salvaged
	ForTest                     // it is read and discarded
	ForRollback                 // none is created, because the live share gets its state
)

// Order asks for one share with its parts.
type Order struct {
	Fetcher
	Request
	Purpose Purpose
	Subject string // names the original in errors
	Folder  string // of a rollback: see model.Reversion

	isDiscarded bool // the tree never leaves the staging area

	// Exactly one of these has the history to choose from.
	Task    *state.Task        // all places of its share
	Replica *inventory.Replica // a local replica, which is the first shelf of the finder
	Shelves []*Shelf           // the replicas of a share that has no task here

	HandedOver []model.Part          // parts that the chosen snapshot may not list
	Keepers    map[btrfs.UUID]string // with shelves: by origin, the task that holds a fetched snapshot as its parent

	Recovered []model.Check // in a recovery: Planned.Checks of all its shares

	MakesFolders     bool // the missing folders above the share are created
	IsInPlannedShare bool // in a dry run, the share around it would exist by then
	RestoresFolders  bool // a part that was never copied returns as the folder that it was before
}

// OrderOfTask orders the share of a task.
func (x Fetcher) OrderOfTask(t state.Task, req Request) *Order {
	return &Order{Fetcher: x, Request: req, Subject: t.Share, Task: &t}
}

// OrderOfReplica orders the share of a local replica.
func (svc *Service) OrderOfReplica(ctx context.Context, pool *pools.Pool, r inventory.Replica, req Request) (*Order, error) {
	f, _, err := svc.FindBeside(ctx, r)
	if err != nil {
		return nil, err
	}
	return &Order{Fetcher: svc.NewFetcher(f, pool, Progress{}), Request: req, Subject: r.Address, Replica: &r}, nil
}

// history returns the snapshots that o chooses from, oldest first.
func (o *Order) history() []model.Snapshot {
	f := o.Finder
	switch {
	case o.Task != nil:
		return f.HistoryOf(o.Task.ShareUUID, f.SiblingsOf(*o.Task))
	case o.Replica != nil:
		return f.historyOfReplica(*o.Replica)
	default:
		return f.HistoryIn(o.Shelves)
	}
}

// Choose selects the snapshots of o. If the local copies of a replica fall short, it also asks the places that
// they were relayed to.
func (o *Order) Choose(ctx context.Context) (Choice, error) {
	c, err := o.chooseAmongKnown()
	if (err != nil || !o.Finder.isAnsweredHere(c)) && o.Finder.AwaitLate() {
		c, err = o.chooseAmongKnown()
	}
	isFlawed := err == nil && (c.passed != "" || o.Finder.Check(c, o.Subject, Tolerance{}) != nil)
	if isFlawed && o.Replica != nil && !o.Finder.hasAskedRelays {
		o.askRelayTargets(ctx, o.Finder, *o.Replica)
		c, err = o.chooseAmongKnown()
	}
	if ctx.Err() != nil {
		return Choice{}, context.Cause(ctx)
	}
	return o.withFolders(ctx, c), err
}

func (o *Order) chooseAmongKnown() (Choice, error) {
	history := o.history()
	c, found := o.Snapshot.choose(history, o.Accept)
	var err error
	switch {
	case o.Task != nil:
		err = o.checkSearch(history, c.Root, found)
		if !found {
			return o.chooseBeforePart(err)
		}
	case found:
	case o.Replica != nil:
		c, err = o.chooseModified(history)
	default:
		err = fail.NoSnapshotsFound(o.Subject)
	}
	if err != nil {
		return Choice{}, err
	}
	return o.limitToFolder(o.passOverAttack(o.passOverEmpty(o.complete(c), history)))
}

// keepersOf returns the tasks that hold a fetched snapshot as a parent, because their targets may have it too. That
// also spares a repeated restore the transfer.
func (o *Order) keepersOf(s model.Snapshot) []string {
	if name, isKept := o.Keepers[s.Origin]; isKept {
		return []string{name}
	}
	if o.Task == nil || o.isDiscarded || (!o.Snapshot.IsNewest() && !o.Finder.needsBase(s)) {
		return nil
	}
	var names []string
	for _, t := range o.Finder.TasksOf(s) {
		isFirst := len(names) == 0 && (t.Phase != task.Archived || t.Name == o.Task.Name)
		if isFirst || t.Enabled || t.Base == s.Origin {
			names = append(names, t.Name)
		}
	}
	return names
}
