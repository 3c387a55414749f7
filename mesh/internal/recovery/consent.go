package recovery

import (
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// withholdTrust keeps a task or policy that is about to be stored from implying trust in its target, which
// a holder has reported. It leaves alone a target that is already named.
func (svc *Service) withholdTrust(tx *state.Tx, target certs.ID) error {
	if target.IsZero() || target == svc.Me {
		return nil
	}
	named, err := isNamed(tx, target)
	if err != nil {
		return err
	}
	if named {
		return nil
	}
	peer, _, err := tx.Peer(target)
	if err != nil {
		return fmt.Errorf("read peer %s: %w", target.Short(), err)
	}
	peer.ID = target
	peer.NamedByRecovery = true
	if err := tx.PutPeer(peer); err != nil {
		return fmt.Errorf("store peer %s: %w", target.Short(), err)
	}
	return nil
}

// isNamed reports whether a stored task or policy sends to an appliance.
func isNamed(tx *state.Tx, target certs.ID) (bool, error) {
	tasks, err := tx.Tasks()
	if err != nil {
		return false, fmt.Errorf("read tasks: %w", err)
	}
	policies, err := tx.Policies()
	if err != nil {
		return false, fmt.Errorf("read policies: %w", err)
	}
	byTask := slices.ContainsFunc(tasks, func(t state.Task) bool {
		return t.Target == target && t.Phase != task.Archived && lifecycle.KindOf(t) != lifecycle.Restore
	})
	byPolicy := slices.ContainsFunc(policies, func(p state.Policy) bool {
		return slices.ContainsFunc(p.Targets, func(to state.PolicyTarget) bool { return to.Appliance == target })
	})
	return byTask || byPolicy, nil
}
