package api

import (
	"fmt"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// Tasks find a rotating btrfs disk by the name of its pool, so that a replacement needs no command. Only the owner knows
// whether a second disk of that name replaces the first or takes turns with it.

// sameNameNote says how to tell the disk of v from another with its name. It reports false if there is none.
func (a *API) sameNameNote(v pools.View, u inventory.Usage) (control.Condition, bool) {
	isFound := len(a.Engine.Pools.Want) == 0
	hint := "to rotate them, give each its own mount point and its own line under [pools] in the configuration"
	if isFound {
		hint = shell.Command("to rotate them, give this one its own label: sudo btrfs filesystem label %s %s && sudo btrmesh protect --to %[1]s",
			v.Path, a.freeLabel(v.There.Label, u))
	}
	isOnOtherDisk := func(r state.Replica) bool {
		hasNewName := func(t state.Task) bool { return t.TargetDisk == r.Pool && t.TargetPool != v.Name }
		return r.Source == a.Me && r.PoolName == v.Name && r.Pool != v.UUID && !slices.ContainsFunc(u.Tasks, hasNewName)
	}
	namesake, _ := a.Engine.Pools.Named(v.There.Label)
	hasTemporaryName := isFound && v.There.Label != "" && v.Name != v.There.Label && !u.UsesPool(namesake.UUID)
	var text string
	switch {
	case isFound && u.UsesPool(v.UUID): // its name no longer follows its label
		return control.Condition{}, false
	case slices.ContainsFunc(u.Replicas, isOnOtherDisk):
		text = fmt.Sprintf("another disk called %s has copies too, and the one at %s counts as its replacement", v.Name, v.Path)
	case hasTemporaryName:
		text = fmt.Sprintf("another disk has the same label, so the one at %s is called %s only while both are mounted", v.Path, v.Name)
	default:
		return control.Condition{}, false
	}
	return apiview.Condition("disk.same_name", v.Name, control.Note, []string{hint}, "%s.", text), true
}

// freeLabel numbers a label until no pool has or had that name.
func (a *API) freeLabel(label string, u inventory.Usage) string {
	for n := 2; ; n++ {
		free := fmt.Sprint(label, n)
		_, isListed := a.Engine.Pools.Named(free)
		hasCopies := slices.ContainsFunc(u.Replicas, func(r state.Replica) bool { return r.PoolName == free })
		isTarget := slices.ContainsFunc(u.Tasks, func(t state.Task) bool { return t.TargetPool == free })
		if !isListed && !hasCopies && !isTarget {
			return free
		}
	}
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
