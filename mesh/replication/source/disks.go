package source

import (
	"errors"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// NoticeDisks detects that a pool of a target is now a different file system. The replicas on
// the old one are gone, so it requests a run of their tasks.
func (svc *Service) NoticeDisks(peer certs.ID, pools []wire.PoolInfo) {
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	for _, t := range tasks {
		i := slices.IndexFunc(pools, func(p wire.PoolInfo) bool { return p.Name == t.TargetPool && p.Problem == "" && !p.UUID.IsZero() })
		if t.Target != peer || i < 0 {
			continue
		}
		if pools[i].UUID == t.TargetDisk {
			continue
		}
		err = errors.Join(err, svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(t.Name, func(t *state.Task) {
				if !t.TargetDisk.IsZero() {
					t.FreshAt, t.RunRequested = time.Time{}, svc.Now()
				}
				t.TargetDisk = pools[i].UUID
			})
		}))
		if !t.TargetDisk.IsZero() {
			event.PoolReplaced(t.Name, t.TargetPool, t.TargetDisk, pools[i].UUID).Publish(svc.Log)
			svc.Fresh.Note(runs.FreshKey{Task: t.Name}, time.Time{})
			svc.WakeUp()
		}
	}
	if err != nil {
		svc.Log.Error("disks of a target not compared", "peer", peer.Short(), "err", err)
	}
}
