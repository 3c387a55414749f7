package recovery

import (
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// lacksConsent reports whether a recovered task would send to an appliance that is not trusted. Any member can
// claim to hold a replica of any share, even of one that is live here, so such a claim is no consent.
func (svc *Service) lacksConsent(t state.Task) (bool, error) {
	if t.LocalOnly || t.Target == svc.Me {
		return false, nil
	}
	trusted, err := svc.Trusts(t.Target)
	if err != nil {
		return true, fmt.Errorf("read the trust in %s: %w", t.Target.Short(), err)
	}
	return !trusted, nil
}

// untrustedHolders returns a notice for each holder whose tasks will wait for the owner's trust.
func untrustedHolders(shares []*lostShare) []Notice {
	var notices []Notice
	for _, s := range shares {
		for _, t := range s.tasks {
			if s.problem != nil || !t.Recovering || !t.Unconfirmed {
				continue
			}
			i := slices.IndexFunc(notices, func(n Notice) bool { return n.Appliance == t.targetName })
			if i < 0 {
				i = len(notices)
				notices = append(notices, Notice{Kind: HolderUntrusted, Appliance: t.targetName})
			}
			notices[i].Names = append(notices[i].Names, s.name)
		}
	}
	return notices
}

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
