package apiview

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
)

// RoomHints names the member with the most room for the share of a local task whose place is full. It goes by the last answers
// of the members, and returns nil if none could take even what this appliance has in the full place.
func (svc *Service) RoomHints(t inventory.Task) hint.List {
	isFull := t.Fault.Reason == copystate.ReasonNoSpace || t.Fault.Reason == copystate.ReasonQuota
	if !isFull || t.Kind != lifecycle.Replicate {
		return nil
	}
	var roomiest placement.Pool
	for _, pool := range svc.Peers.Get(t.Target).Info.Pools {
		if pool.Name == t.TargetPool {
			roomiest.Room = int64(pool.Grant.Used)
		}
	}
	var holder certs.ID
	for _, m := range svc.Peers.Others() {
		seen := svc.Peers.Get(m.ID)
		sendsThere := func(other inventory.Task) bool {
			return other.Share == t.Share && other.Target == m.ID && other.Phase.Runs()
		}
		if !seen.Online || m.ID == t.Target || slices.ContainsFunc(svc.Inventory.ReportOf(svc.Me).Tasks, sendsThere) {
			continue
		}
		for _, pool := range policy.UsablePools(seen.Info) {
			if pool.Room > roomiest.Room && pool.Shares.Allows(t.ShareName) {
				roomiest = pool
				holder = m.ID
			}
		}
	}
	if holder.IsZero() {
		return nil
	}
	name := svc.Peers.NameOf(holder)
	protect := hint.Protect.For(t.PoolName+":"+t.ShareName).With("--to", name+":"+roomiest.Name)
	return hint.List{protect.Introf("%s has room for %s", name, phrase.Size(uint64(roomiest.Room)))}
}
