package tasks

import (
	"context"

	"btrmesh/certs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Batch is shared by tasks that are added together. Each target is asked once, and the results of Add have no
// preview and no warnings. The caller ends a batch with Store.FlushMirror. The zero value is ready to use. A
// Batch is not safe for concurrent use.
type Batch struct {
	infos  map[certs.ID]answer[wire.Info]
	copies map[certs.ID]answer[[]inventory.Copy]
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
