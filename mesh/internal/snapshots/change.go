package snapshots

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Limits of a pin.
const (
	maxNoteBytes  = 200
	maxPinSeconds = 100 * 365 * 24 * 3600
)

// change opens the pool of s and calls do with the local snapshots and the response to complete.
func (svc *Service) change(
	ctx context.Context, s Subject, do func(*pools.Pool, []catalog.Item, *control.SnapshotChange) error,
) (control.SnapshotChange, error) {
	result := control.SnapshotChange{Share: s.Name, Appliance: svc.Name(), Snapshots: []string{}}
	view := svc.poolOf(s)
	pool, leave, err := svc.Pools.Writable(ctx, view.UUID, view.Name)
	if err != nil {
		return result, err
	}
	defer leave()
	list, err := svc.read(ctx, pool, s)
	if err == nil {
		err = do(pool, list, &result)
	}
	return result, err
}

// find returns the index in list of the snapshot that given selects among all snapshots of s. If only
// a target has it, the error suggests running the command verb there.
func (svc *Service) find(ctx context.Context, s Subject, list []catalog.Item, given, verb string) (int, error) {
	all, err := svc.list(ctx, s)
	if err != nil {
		return 0, err
	}
	chosen, err := svc.choose(given, all)
	if err != nil {
		return 0, err
	}
	if i := slices.IndexFunc(list, func(l catalog.Item) bool { return l.Name == chosen.Name }); i >= 0 {
		return i, nil
	}
	holder := chosen.Copies[0]
	return 0, control.Errorf(control.CodeSnapshotNotFound, "snapshot %s of %s is kept only on %s:%s.",
		chosen.Name, s.Name, holder.Appliance, holder.Pool).
		Hint(shell.Command("on %s: sudo btrmesh snapshot %s %s %s", holder.Appliance, verb, holder.Replica, chosen.Name))
}

func (svc *Service) newPin(terms control.PinTerms) (model.Pin, error) {
	pin := model.Pin{Kind: model.PinManual, Note: terms.Note, CreatedAt: svc.Now()}
	switch {
	case len(terms.Note) > maxNoteBytes:
		return pin, control.Usage("the note is longer than %d bytes.", maxNoteBytes)
	case terms.ForSeconds < 0 || terms.ForSeconds > maxPinSeconds:
		return pin, control.Usage("a pin can expire after at most 100 years.")
	case terms.ForSeconds > 0:
		pin.Until = pin.CreatedAt.Add(time.Duration(terms.ForSeconds) * time.Second)
	}
	return pin, nil
}

// Create takes a snapshot for the enabled tasks of a share and requests their runs.
func (svc *Service) Create(ctx context.Context, s Subject, req control.CreateSnapshot) (control.SnapshotChange, error) {
	pin, err := svc.newPin(req.PinTerms)
	enabled := seq.Filter(s.Tasks, func(t state.Task) bool { return t.Enabled })
	switch {
	case err != nil:
		return control.SnapshotChange{}, err
	case s.Replica != nil || !lifecycle.KindOf(s.Tasks[0]).OfShare():
		return control.SnapshotChange{}, control.Usage("%s is a replica. Create snapshots on its source.", s.Name)
	case len(enabled) == 0:
		return control.SnapshotChange{}, fail.TaskDisabled(s.Tasks[0].Name)
	}
	return svc.change(ctx, s, func(pool *pools.Pool, before []catalog.Item, result *control.SnapshotChange) error {
		snap, err := svc.Capture(ctx, pool, enabled[0])
		if err != nil {
			return svc.Contact.Explainer(enabled[0].Target, enabled[0]).Explain(err)
		}
		result.Snapshots = []string{snap.Name}
		result.Unchanged = slices.ContainsFunc(before, func(l catalog.Item) bool { return l.Local == snap.UUID })
		if req.Pin || req.PinTerms != (control.PinTerms{}) {
			result.Pin = renderPin(pin)
			err = svc.Catalog.In(pool).AddPin(snap.UUID, pin)
		}
		return errors.Join(err, svc.send(ctx, pool, snap, enabled))
	})
}

// send adds a snapshot to the backlogs of tasks and requests their runs.
func (svc *Service) send(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, tasks []state.Task) (err error) {
	defer svc.WakeUp()
	for _, t := range tasks {
		err = errors.Join(err, catalog.Enqueue(ctx, pool, snap, t), svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(t.Name, func(t *state.Task) { t.RunRequested = time.Now().UTC() })
		}))
	}
	return err
}

// Pin pins the local copy of a snapshot.
func (svc *Service) Pin(ctx context.Context, s Subject, req control.PinSnapshot) (control.SnapshotChange, error) {
	pin, err := svc.newPin(req.PinTerms)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	if req.ForPath {
		pin.Kind = model.PinPath
	}
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item, result *control.SnapshotChange) error {
		i, err := svc.find(ctx, s, list, req.Snapshot, "pin")
		if err != nil {
			return err
		}
		for _, old := range list[i].Pins {
			if old.Kind == pin.Kind {
				pin.Note = cmp.Or(pin.Note, old.Note)
			}
			if req.ForPath && old.Kind == pin.Kind && old.Until.After(pin.Until) { // another reader relies on it
				pin.Until = old.Until
			}
		}
		result.Snapshots, result.Pin = []string{list[i].Name}, renderPin(pin)
		return svc.Catalog.In(pool).AddPin(list[i].Local, pin)
	})
}

// Unpin removes all pins from the local copy of a snapshot.
func (svc *Service) Unpin(ctx context.Context, s Subject, req control.UnpinSnapshot) (control.SnapshotChange, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item, result *control.SnapshotChange) error {
		i, err := svc.find(ctx, s, list, req.Snapshot, "unpin")
		if err != nil {
			return err
		}
		result.Snapshots, result.Unchanged = []string{list[i].Name}, len(list[i].Pins) == 0
		result.Plan = req.Would("unpin snapshot %s of %s", list[i].Name, s.Name)
		if req.DryRun {
			return nil
		}
		return svc.Catalog.In(pool).Unpin(list[i].Local)
	})
}
