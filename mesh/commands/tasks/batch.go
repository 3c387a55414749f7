package tasks

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Batch is shared by tasks that are added together. Each target is asked once, and the results of Add have no
// preview and no warnings. The caller ends a batch with Store.FlushMirror and WakeUp. The zero value is ready to use. A
// Batch is not safe for concurrent use.
type Batch struct {
	infos  map[certs.ID]answer[wire.Info]
	copies map[certs.ID]answer[[]inventory.Copy]

	tasks    []state.Task // by name; nil until read
	revision uint64       // of tasks
}

// answer includes a failure, so that a silent target costs one timeout.
type answer[T any] struct {
	value T
	err   error
}

func askOnce[T any](answers *map[certs.ID]answer[T], id certs.ID, ask func() (T, error)) (T, error) {
	known, isKnown := (*answers)[id]
	if isKnown {
		return known.value, known.err
	}
	value, err := ask()
	if *answers == nil {
		*answers = map[certs.ID]answer[T]{}
	}
	(*answers)[id] = answer[T]{value, err}
	return value, err
}

func (svc *Service) targetInfo(ctx context.Context, b *Batch, target state.Peer) (wire.Info, error) {
	return askOnce(&b.infos, target.ID, func() (wire.Info, error) { return svc.Contact.InfoOf(ctx, target) })
}

// targetCopies returns all replicas that a target holds.
func (svc *Service) targetCopies(ctx context.Context, b *Batch, target state.Peer) ([]inventory.Copy, error) {
	return askOnce(&b.copies, target.ID, func() (copies []inventory.Copy, err error) {
		err = svc.Contact.AskPeer(ctx, target, func(ctx context.Context) error {
			report, err := svc.Inventory.Ask(ctx, target.ID)
			copies = report.Copies
			return err
		})
		return copies, err
	})
}

// storedTasks returns all tasks, reading only those that have changed since the last call. The result is valid
// until the next call.
func (svc *Service) storedTasks(b *Batch) ([]state.Task, error) {
	changed, revision := svc.Store.ChangedTasks(b.revision)
	err := svc.Store.View(func(tx *state.Tx) (err error) {
		if b.tasks == nil {
			b.tasks, err = tx.Tasks()
			return err
		}
		for _, name := range changed {
			t, exists, err := tx.Task(name)
			if err != nil {
				return err
			}
			i, isListed := slices.BinarySearchFunc(b.tasks, name, func(t state.Task, name string) int { return cmp.Compare(t.Name, name) })
			switch {
			case exists && isListed:
				b.tasks[i] = t
			case exists:
				b.tasks = slices.Insert(b.tasks, i, t)
			case isListed:
				b.tasks = slices.Delete(b.tasks, i, i+1)
			}
		}
		return nil
	})
	if err != nil {
		b.tasks = nil
		return nil, err
	}
	b.revision = revision
	return b.tasks, nil
}

// tasksIn returns all tasks. tx must be a write transaction that has not changed any task yet.
func (svc *Service) tasksIn(tx *state.Tx, b *Batch) ([]state.Task, error) {
	if b != nil {
		return svc.storedTasks(b)
	}
	return tx.Tasks()
}
