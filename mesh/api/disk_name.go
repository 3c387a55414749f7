package api

import (
	"fmt"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// A configured pool is the disk at its mount point, so another disk there replaces it. Pools that are found by their labels
// get different names instead.

// sameNameNote says how to tell the disk of a configured pool from an earlier one. It reports false if there is none.
func (a *API) sameNameNote(v pools.View, u inventory.Usage) (control.Condition, bool) {
	isOnOtherDisk := func(r state.Replica) bool {
		hasNewName := func(t state.Task) bool { return t.TargetDisk == r.Pool && t.TargetPool != v.Name }
		return r.Source == a.Me && r.PoolName == v.Name && r.Pool != v.UUID && !slices.ContainsFunc(u.Tasks, hasNewName)
	}
	if len(a.Engine.Pools.Want) == 0 || !slices.ContainsFunc(u.Replicas, isOnOtherDisk) {
		return control.Condition{}, false
	}
	fix := hint.Say("to rotate them, give each its own mount point and its own line under [pools] in the configuration")
	return apiview.Condition(warncode.DiskSameName, phrase.Of(v.Name), hint.List{fix},
		"another disk called %s has copies too, and the one at %s counts as its replacement.", v.Name, v.Path), true
}

// sameNameNotes returns the sameNameNote of each usable local pool that is selected.
func (a *API) sameNameNotes(isSelected func(pool string) bool) (notes []control.Condition, _ error) {
	for _, v := range a.Engine.Pools.List() {
		if !v.IsOpen() || !isSelected(v.Name) {
			continue
		}
		u, err := state.Read(a.Store, inventory.ReadUsage)
		if err != nil {
			return nil, fmt.Errorf("read tasks and replicas: %w", err)
		}
		if note, found := a.sameNameNote(v, u); found {
			notes = append(notes, note)
		}
	}
	return notes, nil
}

// returnedDiskNotes explains the refusals that follow when a disk returns after another has taken its place.
func (a *API) returnedDiskNotes(tasks []control.Task) ([]control.Condition, error) {
	return a.sameNameNotes(func(pool string) bool {
		return slices.ContainsFunc(tasks, func(t control.Task) bool {
			return t.Target == a.Name() && t.TargetPool == pool && t.Code == problem.CodeNoCommonSnapshot
		})
	})
}
