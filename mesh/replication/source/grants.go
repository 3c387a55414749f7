package source

import (
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// NoticeGrants ends the backoff of the tasks that a target refused for lack of a grant that it has now given.
func (svc *Service) NoticeGrants(peer certs.ID, pools []wire.PoolInfo) {
	granted, err := state.Read(svc.Store, func(tx *state.Tx) ([]string, error) { return svc.newlyGranted(tx, peer, pools) })
	if err != nil {
		svc.Log.Error("grants of a target not compared", "peer", peer.Short(), "err", err)
		return
	}
	for _, name := range granted {
		if err := svc.Retry(name); err != nil {
			svc.Log.Warn("retry not scheduled", "task", name, "err", err)
		}
	}
}

// newlyGranted returns the names of the tasks that wait to retry a run which their grant now allows.
func (svc *Service) newlyGranted(tx *state.Tx, peer certs.ID, pools []wire.PoolInfo) ([]string, error) {
	tasks, err := tx.Tasks()
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	var names []string
	for _, t := range tasks {
		isWaiting := t.Target == peer && t.Enabled && t.Failures > 0 && t.NextTry.After(svc.Now())
		allows := func(p wire.PoolInfo) bool {
			return p.Name == t.TargetPool && p.Grant.Granted && contact.AllowedShares(p.Grant).Allows(t.Replica())
		}
		if !isWaiting || !slices.ContainsFunc(pools, allows) {
			continue
		}
		last, _, err := tx.LastRun(t.Name)
		if err != nil {
			return nil, fmt.Errorf("read the last run of %s: %w", t.Name, err)
		}
		if last.Code == problem.CodeNotGranted {
			names = append(names, t.Name)
		}
	}
	return names, nil
}
