package recovery

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Every command that gets a share back states an order, and the order does the rest:
//
//	choose    selects the snapshots of the share and its parts
//	plan      checks that choice, and describes it as a Plan for dry runs, prompts, pages and results
//	obtain    brings one snapshot into the pool, from the best copy that works
//	assemble  creates a new share, or planRevert changes the live one

// Request describes the share that a restore creates.
type Request struct {
	Snapshot Selector
	As       string
	Accept   Tolerance
}

// purpose says what becomes of a new share.
type purpose uint8

const (
	forCopy      purpose = iota // it stands beside its original, or its tasks follow it
	forRecovery                 // it takes the place of a lost appliance's share
	forPromotion                // it takes over from a replica, so it must descend from that even if it is salvaged
	forTest                     // it is read and discarded
	forRollback                 // none is created, because the live share gets its state
)

// order asks for one share with its parts.
type order struct {
	fetcher
	Request
	purpose purpose
	subject string // names the original in errors
	folder  string // of a rollback: see model.Reversion

	isDiscarded bool // the tree never leaves the staging area

	// Exactly one of these has the history to choose from.
	task    *state.Task        // all places of its share
	replica *inventory.Replica // a local replica, which is the first shelf of the finder
	shelves []*shelf           // the replicas of a share that has no task here

	handedOver []model.Part          // parts that the chosen snapshot may not list
	keepers    map[btrfs.UUID]string // with shelves: by origin, the task that holds a fetched snapshot as its parent
}

// orderOfTask orders the share of a task.
func (x fetcher) orderOfTask(t state.Task, req Request) *order {
	return &order{fetcher: x, Request: req, subject: t.Share, task: &t}
}

// orderOfReplica orders the share of a local replica.
func (svc *Service) orderOfReplica(ctx context.Context, pool *pools.Pool, r inventory.Replica, req Request) (*order, error) {
	f, _, err := svc.findBeside(ctx, r)
	if err != nil {
		return nil, err
	}
	return &order{fetcher: svc.newFetcher(f, pool, progress{}), Request: req, subject: r.Address, replica: &r}, nil
}

// history returns the snapshots that o chooses from, oldest first.
func (o *order) history() []model.Snapshot {
	f := o.finder
	switch {
	case o.task != nil:
		return f.history(o.task.ShareUUID, f.siblingsOf(*o.task))
	case o.replica != nil:
		return f.historyOfReplica(*o.replica)
	default:
		return f.historyOf(o.shelves)
	}
}

// choose selects the snapshots of o. If the local copies of a replica fall short, it also asks the places that
// they were relayed to.
func (o *order) choose(ctx context.Context) (choice, error) {
	c, err := o.chooseAmongKnown()
	if (err != nil || !o.finder.isAnsweredHere(c)) && o.finder.awaitLate() {
		c, err = o.chooseAmongKnown()
	}
	isFlawed := err == nil && (c.passed != "" || o.finder.check(c, o.subject, Tolerance{}) != nil)
	if isFlawed && o.replica != nil && !o.finder.hasAskedRelays {
		o.askRelayTargets(ctx, o.finder, *o.replica)
		c, err = o.chooseAmongKnown()
	}
	if ctx.Err() != nil {
		return choice{}, context.Cause(ctx)
	}
	return c, err
}

func (o *order) chooseAmongKnown() (choice, error) {
	history := o.history()
	c, found := o.Snapshot.choose(history, o.Accept)
	var err error
	switch {
	case o.task != nil:
		err = o.checkSearch(history, c.root, found)
	case found:
	case o.replica != nil:
		c, err = o.chooseModified(history)
	default:
		err = fail.NoSnapshotsFound(o.subject)
	}
	if err != nil {
		return choice{}, err
	}
	return o.limitToFolder(o.complete(c))
}

// keepersOf returns the tasks that hold a fetched snapshot as a parent, because their targets may have it too. That
// also spares a repeated restore the transfer.
func (o *order) keepersOf(s model.Snapshot) []string {
	if name, isKept := o.keepers[s.Origin]; isKept {
		return []string{name}
	}
	if o.task == nil || (!o.Snapshot.IsNewest() && !o.finder.needsBase(s)) {
		return nil
	}
	var names []string
	for _, t := range o.finder.tasksOf(s) {
		isFirst := len(names) == 0 && (t.Phase != task.Archived || t.Name == o.task.Name)
		if isFirst || t.Enabled || t.Base == s.Origin {
			names = append(names, t.Name)
		}
	}
	return names
}
