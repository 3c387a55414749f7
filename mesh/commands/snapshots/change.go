package snapshots

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// Limits of a pin.
const (
	maxNoteBytes  = 200
	maxPinSeconds = 100 * 365 * 24 * 3600
)

// Change is the result of creating, pinning, unpinning, acknowledging or deleting snapshots.
type Change struct {
	Snapshots  []string
	Unchanged  bool
	Pin        *model.Pin
	Copies     []Copy       // of a share's snapshot in its places, except those that a new pin covers
	Reached    []state.Task // their next runs bring a new pin to their places
	Removed    []model.Pin  // by Unpin
	Gaps       []model.Gap  // the places that the change does not cover
	Objections []Objection  // to a deletion
	Loss       loss.Account // of a deletion

	DeletedUntil time.Time // the last day whose deleted files a deletion takes, or zero
	GoneBy       time.Time // the files that a deletion takes had left the share by then, on the clock of its source
}

// PinTerms are the options of a new pin.
type PinTerms struct {
	ForSeconds int64 // 0: no expiry
	Note       string
}

// change opens the pool of s and calls do with the local snapshots.
func (svc *Service) change(ctx context.Context, s Subject, do func(*pools.Pool, []catalog.Item) (Change, error)) (Change, error) {
	at := svc.poolOf(s)
	pool, leave, err := svc.Pools.Writable(ctx, at.UUID, at.Name)
	if err != nil {
		return Change{}, err
	}
	defer leave()
	list, err := svc.read(ctx, pool, s)
	if err != nil {
		return Change{}, err
	}
	return do(pool, list)
}

// find returns the item of list that given selects among all snapshots of s. If only a target has it, the
// error suggests running command there.
func (svc *Service) find(ctx context.Context, s Subject, list []catalog.Item, given string, command commandOn) (catalog.Item, error) {
	all, err := svc.list(ctx, s)
	if err != nil {
		return catalog.Item{}, err
	}
	return svc.findAmong(all.Items, s, list, given, command)
}

// commandOn returns the hint that runs a command on a snapshot of a replica.
type commandOn func(replica, snapshot string) hint.Hint

func withOperands(command hint.Hint) commandOn {
	return func(replica, snapshot string) hint.Hint { return command.For(replica, snapshot) }
}

// findAmong is like find, for a caller that has listed all snapshots of s.
func (svc *Service) findAmong(all []Snapshot, s Subject, list []catalog.Item, given string, command commandOn) (catalog.Item, error) {
	chosen, err := svc.choose(given, all)
	if err != nil {
		return catalog.Item{}, err
	}
	if i := slices.IndexFunc(list, func(item catalog.Item) bool { return item.Name == chosen.Name }); i >= 0 {
		return list[i], nil
	}
	held := chosen.Copies[0]
	holder := svc.Peers.NameOf(held.Holder)
	return catalog.Item{}, problem.Errorf(problem.CodeSnapshotNotFound, "snapshot %s of %s is kept only on %s.",
		phrase.Snapshot(chosen.Name), s.Name, phrase.Place(holder, held.Pool)).
		Hint(command(held.Replica, chosen.Name).On(holder))
}

func (svc *Service) newPin(kind model.PinKind, terms PinTerms) (model.Pin, error) {
	pin := model.Pin{Kind: kind, Note: terms.Note, CreatedAt: svc.Now()}
	switch {
	case len(terms.Note) > maxNoteBytes:
		return model.Pin{}, problem.Usage("the note is longer than %d bytes.", maxNoteBytes)
	case terms.ForSeconds < 0 || terms.ForSeconds > maxPinSeconds:
		return model.Pin{}, problem.Usage("a pin can expire after at most 100 years.")
	case terms.ForSeconds > 0:
		pin.Until = pin.CreatedAt.Add(time.Duration(terms.ForSeconds) * time.Second)
	}
	return pin, nil
}

// Create takes a snapshot for the enabled tasks of a share and requests their runs. It pins the snapshot
// unless terms is nil.
func (svc *Service) Create(ctx context.Context, s Subject, terms *PinTerms) (Change, error) {
	var pin *model.Pin
	if terms != nil {
		wanted, err := svc.newPin(model.PinManual, *terms)
		if err != nil {
			return Change{}, err
		}
		pin = &wanted
	}
	if s.Replica != nil || !lifecycle.KindOf(s.Tasks[0]).OfShare() {
		return Change{}, problem.Usage("%s is a replica. Create snapshots on its source.", s.Name)
	}
	enabled := seq.Filter(s.Tasks, func(t state.Task) bool { return t.Enabled })
	if len(enabled) == 0 {
		return Change{}, fail.TaskDisabled(s.Tasks[0].Name)
	}
	return svc.change(ctx, s, func(pool *pools.Pool, before []catalog.Item) (Change, error) {
		snap, err := svc.CaptureAnew(ctx, pool, enabled[0])
		if err != nil {
			return Change{}, svc.Contact.Explainer(enabled[0].Target, enabled[0]).Explain(err)
		}
		if pin != nil {
			if err := svc.Catalog.In(pool).AddPin(snap.UUID, *pin); err != nil {
				return Change{}, err
			}
		}
		if err := svc.Send(ctx, pool, snap, enabled); err != nil {
			return Change{}, err
		}
		existed := slices.ContainsFunc(before, func(item catalog.Item) bool { return item.Local == snap.UUID })
		change := Change{Snapshots: []string{snap.Name}, Unchanged: existed, Pin: pin}
		if pin != nil {
			change.Reached = seq.Filter(enabled, svc.carriesPins)
		}
		return change, nil
	})
}
