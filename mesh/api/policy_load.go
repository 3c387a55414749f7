package api

import (
	"math"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/placement"
)

// addLoads describes the first copies of a change for each place, and warns of the vaults that are too small.
// A pool that is too small gets no task, which is a shortage of the share.
func (a *API) addLoads(shown *control.PolicyChange, c policy.Change) {
	for _, d := range c.Demands {
		load := a.loadOf(d, c.Settings)
		shown.Loads = append(shown.Loads, load)
		if vault, isVault := model.VaultOf(d.Place.Pool); isVault && load.TooSmall {
			shown.Caveats = append(shown.Caveats, phrase.Sprintf(
				"vault %s is too small for about %s, unless the data compresses well. Give it more room, or leave out some shares",
				vault, quantity.IEC.Size(load.EstimateBytes)))
		}
	}
}

func (a *API) loadOf(d placement.Demand, settings control.TaskSettings) control.PlaceLoad {
	pace := policy.Pace{Task: plan.HoursOf(settings), Place: a.Limits.OfPeer(d.Place.Appliance)}
	if v, err := a.svc.Vaults.OfPool(d.Place.Pool); err == nil {
		pace.Place = v.State().Limit()
		if d.Room == nil {
			d.Room = v.FreeForData()
		}
	}
	parallel := policy.Parallel(len(d.Sizes))
	load := control.PlaceLoad{
		Target: a.svc.View.Target(d.Place), EstimateBytes: d.Bytes(), ParallelTasks: int64(parallel),
		LimitBytesPerSecond: pace.Rate(parallel), PlaceLimitBytesPerSecond: pace.Place.Highest(),
		EstimateSeconds: math.Ceil(pace.Seconds(d.Sizes, a.Now().In(a.Zone()))),
	}
	if d.Room != nil {
		load.RoomBytes = new(max(*d.Room-d.Promised, 0))
		load.TooSmall = load.EstimateBytes > *load.RoomBytes
	}
	return load
}
