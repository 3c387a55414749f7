package health

import (
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// TrackKeys returns the places of an appliance's keys, updated from the state of its shares and from the reports of the
// holders. It forgets a copy only once its pool has been read without it.
func TrackKeys(stored []state.KeyPlace, inv *inventory.Inventory, tasks []inventory.Task, now time.Time) []state.KeyPlace {
	places := slices.Clone(stored)
	for _, t := range tasks {
		switch i := state.IndexOfKeyPlace(places, t.Share.Subvolume); {
		case t.Keys == shares.KeysPresent && i < 0:
			places = append(places, state.KeyPlace{Subvolume: t.Share.Subvolume})
		case t.Keys == shares.KeysPresent:
			places[i].LeftAt = time.Time{}
		case t.Keys == shares.KeysAbsent && i >= 0 && places[i].LeftAt.IsZero():
			places[i].LeftAt = now
		}
	}
	for i, place := range places {
		places[i].CopiedTo = poolsWithKeys(inv, place)
	}
	return places
}

func poolsWithKeys(inv *inventory.Inventory, place state.KeyPlace) (pools []state.PolicyTarget) {
	var seen []state.PolicyTarget
	for _, c := range CopiesWithKeys(inv, place) {
		seen = append(seen, state.PolicyTarget{Appliance: c.ID.Holder, Pool: c.PoolName})
	}
	for _, pool := range slices.Concat(place.CopiedTo, seen) {
		holder, _ := inv.Member(pool.Appliance)
		isClean := holder.Covers(pool.Pool) && !slices.Contains(seen, pool)
		if !isClean && !slices.Contains(pools, pool) {
			pools = append(pools, pool)
		}
	}
	return pools
}

// CopiesWithKeys returns the readable copies that have, or may have, a snapshot of a subvolume with the keys in it.
func CopiesWithKeys(inv *inventory.Inventory, place state.KeyPlace) (copies []inventory.Copy) {
	for _, c := range inv.Copies() {
		isOfPlace := c.Share == place.Subvolume || slices.Contains(c.EarlierShares, place.Subvolume)
		isAllLater := !place.LeftAt.IsZero() && c.OldestAt.After(place.LeftAt)
		hasUndated := slices.Contains(c.DamagedShares, place.Subvolume) // OldestAt covers only intact snapshots
		if !model.IsVault(c.PoolName) && (hasUndated || (isOfPlace && !isAllLater)) {
			copies = append(copies, c)
		}
	}
	return copies
}
