package recovery

import (
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// checkConsent marks the new tasks of s whose targets have only their own word. Any member can claim to hold a
// replica of any share, even of one that is live here, so a task needs a witness: either its target is one, or
// a witness knows that the lost appliance sent the share there.
func (svc *Service) checkConsent(s *lostShare) error {
	witnesses, err := svc.witnessesOf(s)
	if err != nil {
		return err
	}
	for i := range s.tasks {
		t := &s.tasks[i]
		isStored := !t.Created.IsZero() // by an interrupted recovery, which has decided
		if isStored || t.LocalOnly {
			continue
		}
		t.Unconfirmed = !slices.ContainsFunc(witnesses, func(w *restore.Shelf) bool { return vouchesFor(w, t.Target) })
	}
	return nil
}

// witnessesOf returns the replicas of s whose holders are trusted. Restoring a share from a holder implies no trust,
// because a member can invent a lost share in order to be sent the files that the owner then saves in it.
func (svc *Service) witnessesOf(s *lostShare) ([]*restore.Shelf, error) {
	var witnesses []*restore.Shelf
	for _, at := range s.shelves {
		trusted, err := svc.trustsHolder(at)
		if err != nil {
			return nil, err
		}
		if trusted {
			witnesses = append(witnesses, at)
		}
	}
	return witnesses, nil
}

func (svc *Service) trustsHolder(at *restore.Shelf) (bool, error) {
	holder := at.Copy.ID.Holder
	trusted, err := svc.Policies.Trusts(holder)
	if err != nil {
		return false, fmt.Errorf("read the trust in %s: %w", holder.Short(), err)
	}
	return trusted || holder == svc.Me, nil
}

// vouchesFor reports whether target holds s, or is known to its holder as another target of the share.
func vouchesFor(s *restore.Shelf, target certs.ID) bool {
	return s.Copy.ID.Holder == target || slices.ContainsFunc(s.Siblings, func(t inventory.Task) bool { return t.Target == target })
}

// untrustedHolders returns a notice for each holder whose tasks will wait for the owner's trust.
func untrustedHolders(shares []*lostShare) []finding.Notice {
	var holders []finding.HolderUntrusted
	for _, s := range shares {
		for _, t := range s.tasks {
			if s.problem != nil || !t.Recovering || !t.Unconfirmed {
				continue
			}
			i := slices.IndexFunc(holders, func(h finding.HolderUntrusted) bool { return h.Appliance == t.targetName })
			if i < 0 {
				i = len(holders)
				holders = append(holders, finding.HolderUntrusted{Appliance: t.targetName})
			}
			holders[i].Shares = append(holders[i].Shares, s.name)
		}
	}
	var notices []finding.Notice
	for _, h := range holders {
		notices = append(notices, finding.Of(h))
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
