package tasks

import (
	"context"
	"fmt"

	"btrmesh/mesh/facts/ignored"
	"btrmesh/state"
)

// FollowPatterns gives the bound ignore patterns of all policies, places and tasks the present paths of their shares. Runs go by the
// bindings and do not need this, but forms and export have only the paths. A later call completes a failed one.
func (svc *Service) FollowPatterns(ctx context.Context) error {
	paths, err := ignored.ReadPaths(ctx, svc.Store, svc.Pools)
	if err != nil || paths == nil {
		return err
	}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return fmt.Errorf("read policies: %w", err)
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	defer svc.Store.FlushMirror()
	for _, p := range policies {
		if err := svc.Store.Update(func(tx *state.Tx) error { return followInPolicy(tx, p.Name, paths) }); err != nil {
			return fmt.Errorf("update the patterns of policy %s: %w", p.Name, err)
		}
	}
	if err := svc.Store.Update(func(tx *state.Tx) error { return followInPlaces(tx, paths) }); err != nil {
		return fmt.Errorf("update the patterns of places: %w", err)
	}
	for _, t := range all { // one transaction cannot hold hundreds of long lists
		if t.OwnSettings().Values.IgnoreBindings == "" {
			continue
		}
		if err := svc.Store.Update(func(tx *state.Tx) error { return followInTask(tx, t.Name, paths) }); err != nil {
			return fmt.Errorf("update the patterns of task %s: %w", t.Name, err)
		}
	}
	return nil
}

func followInPolicy(tx *state.Tx, name string, paths *ignored.Paths) error {
	p, _, err := tx.Policy(name)
	if err != nil {
		return err
	}
	moved := paths.Update(p.Settings)
	if moved == p.Settings {
		return nil
	}
	p.Settings = moved
	tx.DeferMirror()
	return tx.PutPolicy(p)
}

func followInPlaces(tx *state.Tx, paths *ignored.Paths) error {
	places, err := tx.Places()
	if err != nil {
		return err
	}
	tx.DeferMirror()
	for _, p := range places {
		moved := paths.Update(p.Settings.Values)
		if moved == p.Settings.Values {
			continue
		}
		if err := tx.SetPlaceSettings(p.ID, moved.Layer(p.Settings.Keys)); err != nil {
			return err
		}
	}
	return nil
}

func followInTask(tx *state.Tx, name string, paths *ignored.Paths) error {
	t, _, err := tx.Task(name)
	if err != nil {
		return err
	}
	moved := paths.Update(t.Settings)
	if moved == t.Settings {
		return nil
	}
	t.Settings = moved
	tx.DeferMirror()
	return tx.PutTask(t)
}
