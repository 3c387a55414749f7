package placement

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

// Demand is the data that the first copies of a policy bring to one place. It includes the shares for which a
// named place has no room, and omits those that it has a snapshot of.
type Demand struct {
	Policy   string
	Place    state.PolicyTarget
	Sizes    []int64      // estimated bytes of each subvolume
	Shares   []btrfs.UUID // those subvolumes
	Room     *int64       // nil for a vault or an unplugged disk
	Promised int64        // bytes of earlier first copies that are still to arrive
}

// Bytes returns the sum of Sizes.
func (d Demand) Bytes() (sum int64) {
	for _, size := range d.Sizes {
		sum += size
	}
	return sum
}

// demand adds the share of g to the Demand for a pool.
func (r *reconciler) demand(g *Goal, h *Holder, pool string) {
	place := state.PolicyTarget{Appliance: h.ID, Pool: pool}
	i := slices.IndexFunc(r.Demands, func(d Demand) bool { return d.Policy == g.Policy && d.Place == place })
	if i < 0 {
		d := Demand{Policy: g.Policy, Place: place, Promised: r.promised[place]}
		if at := slices.IndexFunc(h.Pools, func(p Pool) bool { return p.Name == pool }); at >= 0 && !model.IsVault(pool) {
			d.Room = new(h.Pools[at].Room)
		}
		i = len(r.Demands)
		r.Demands = append(r.Demands, d)
	}
	r.Demands[i].Shares = append(r.Demands[i].Shares, g.Share.UUID)
	r.Demands[i].Sizes = append(r.Demands[i].Sizes, g.Share.Size)
}
