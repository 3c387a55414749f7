package ownersim

import (
	"fmt"
	"slices"

	"btrmesh/mesh/core/control"
)

// expectOrder checks the promises that hold while the owner follows the manual: each share has its
// copies, each replica follows its share, and no appliance warns. It starts no run.
func (s *sim) expectOrder() {
	if !s.inOrder() {
		return
	}
	s.await(func(statuses map[*node]control.Status) error {
		for _, n := range s.running() {
			if err := s.checkOrder(statuses[n]); err != nil {
				return fmt.Errorf("%w\nstatus of %s: %s", err, n.Name(), describe(statuses[n]))
			}
		}
		return nil
	})
	s.Tally.add("checked: healthy mesh")
	for _, share := range s.wanted() {
		s.protected[share.UUID] = true
		s.homes[share.UUID] = nil
		for _, head := range s.currentCopies(share) {
			s.homes[share.UUID] = append(s.homes[share.UUID], head.replicaID())
		}
	}
}

// currentCopies returns the replicas' newest snapshots that equal a share.
func (s *sim) currentCopies(share volume) volumes {
	return filter(s.headsOf(share.UUID), func(v volume) bool { return v.content == share.content && v.good() })
}

func (s *sim) checkOrder(st control.Status) error {
	for _, share := range s.wanted() {
		if err := s.checkReplicated(share); err != nil {
			return err
		}
		if p, _ := protectionOf(st, share.UUID); p.State != stateSafe {
			return fmt.Errorf("a healthy share is shown as %q: %s", p.State, share)
		}
	}
	for _, w := range st.Warnings {
		countedByKernel := len(s.rotten) > 0 && w.Code == "pool.device_error"
		if w.Level != control.Note && !countedByKernel {
			return fmt.Errorf("a healthy mesh has the warning %s", w.Code)
		}
	}
	return nil
}

// checkReplicated checks that a share has the wanted number of current copies, in its usual replicas.
func (s *sim) checkReplicated(share volume) error {
	copies := s.currentCopies(share)
	for _, home := range s.homes[share.UUID] {
		if !slices.ContainsFunc(copies, func(v volume) bool { return v.replicaID() == home }) {
			return fmt.Errorf("the replica %s on %s does not follow its share: %s", home.name, home.on.Name(), share)
		}
	}
	if len(copies) < share.on.wantedCopies() {
		return fmt.Errorf("a share has %d current copies: %s", len(copies), share)
	}
	return nil
}
