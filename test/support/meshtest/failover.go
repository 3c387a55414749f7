package meshtest

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/commands/failover"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// TakeOver runs a failover, and returns its end with its error.
func (m *Member) TakeOver(req control.TakeOver) (last control.ShareOperation, err error) {
	err = m.Failover(m.Ctx(), req, LastOf(&last))
	return last, errorOf(last, err)
}

// TakeOverAs fails over to one replica. as may be empty.
func (m *Member) TakeOverAs(replica, as string) (control.ShareOperation, error) {
	return m.TakeOver(control.TakeOver{Shares: []string{replica}, As: as})
}

func errorOf(last control.ShareOperation, err error) error {
	if err == nil && last.Error != nil {
		return last.Error
	}
	return err
}

// FailOver makes one replica live, and returns the task that replicates it back.
func (m *Member) FailOver(replica string) control.Task {
	m.T.Helper()
	done, err := m.TakeOverAs(replica, "")
	m.Check(err)
	time.Sleep(10 * time.Second)
	all, err := m.Tasks(m.Ctx(), control.TasksRequest{Enabled: true})
	m.Check(err)
	i := slices.IndexFunc(all, func(t control.Task) bool { return t.Share == done.Shares[0].Share && t.Target == done.Peer })
	if i < 0 {
		m.T.Fatalf("no task sends %s back: %+v", replica, all)
	}
	return all[i]
}

// Promote leaves a replica live without tasks, as an interrupted failover does, and as "replica promote" did up to 1.3.0.
func (m *Member) Promote(replica string) { m.PromoteAs(replica, "") }

// PromoteAs is like Promote with a name for the share.
func (m *Member) PromoteAs(replica, as string) {
	m.T.Helper()
	ctx, services := m.Ctx(), m.Daemon.Services
	all, err := services.Inventory.ListInPools(ctx)
	m.Check(err)
	i := slices.IndexFunc(all.Items, func(r inventory.Replica) bool { return slices.Contains(r.Addresses(), replica) })
	if i < 0 {
		m.T.Fatalf("%s has no replica %s", m.Name, replica)
	}
	r := all.Items[i]
	pool, leave, err := services.Restores.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	m.Check(err)
	defer leave()
	req := restore.Request{As: cmp.Or(as, r.Share), Accept: restore.Tolerance{}.WithUncopied()}
	o, err := services.Restores.OrderOfReplica(ctx, pool, r, req)
	m.Check(err)
	o.Purpose = restore.ForPromotion
	planned, err := o.PrepareNew(ctx)
	m.Check(err)
	_, err = o.Assemble(ctx, planned, func(a *restore.Assembling) error { return failover.PublishPromoted(ctx, a) })
	m.Check(err)
	services.Inventory.Expire()
	_, err = services.Inventory.Ask(ctx, services.Restores.Me)
	m.Check(err)
}

// HandOver runs a handover to its end.
func (m *Member) HandOver(to string, shares ...string) (last control.ShareOperation, err error) {
	err = m.HandOverShares(m.Ctx(), control.HandOverShares{Shares: shares, To: to}, LastOf(&last))
	return last, errorOf(last, err)
}

// UndoHandover makes shares writable again. No names mean all.
func (m *Member) UndoHandover(shares ...string) (last control.ShareOperation, err error) {
	err = m.HandOverShares(m.Ctx(), control.HandOverShares{Shares: shares, Undo: true}, LastOf(&last))
	return last, errorOf(last, err)
}

// BeginHandover takes only the first step of a handover, along one task. "task handover" did that up to 1.3.0.
func (m *Member) BeginHandover(task string) error {
	t, err := state.Read(m.Daemon.Services.Tasks.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(task) })
	if err != nil {
		return err
	}
	_, err = m.Daemon.Services.Tasks.HandOver(m.Ctx(), t, false, func(string, uint64) error { return nil })
	return err
}

// MustHandOver begins the handover of a task's share and waits ten seconds.
func (m *Member) MustHandOver(task string) {
	m.T.Helper()
	m.Check(m.BeginHandover(task))
	time.Sleep(10 * time.Second)
}

// WarningsOf joins the warnings of an operation and of its shares.
func WarningsOf(o control.ShareOperation) string {
	warnings := slices.Clone(o.Warnings)
	for _, c := range o.Shares {
		warnings = append(warnings, c.Warnings...)
	}
	return strings.Join(warnings.Strings(), "; ")
}
