package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/state"
)

// Claim gives this appliance to the owner who has the passphrase, which some member must know already. That owner's
// other appliances get grant. It is for local administrators only, like Create, Reset and Release.
func (s *Service) Claim(ctx context.Context, passphrase string, grant state.Grant) error {
	replies := s.exchangeWith(ctx, s.members())
	stored, err := s.Stored()
	if err != nil {
		return err
	}
	records := []certs.Ownership{stored.Record}
	for _, reply := range replies {
		records = append(records, reply.record)
	}
	record, key, err := s.unlockAny(passphrase, records)
	if errors.Is(err, certs.ErrNotOwner) {
		return problem.Fail(problem.CodeWrongPassphrase, "silent", silentOf(replies))
	}
	if err != nil {
		return err
	}
	me, err := state.Read(s.Store, (*state.Tx).Appliance)
	if err != nil {
		return fmt.Errorf("read appliance: %w", err)
	}
	record = record.EndorseSuccessor(key, s.Identity.ID(), me.Predecessor)
	if !record.Endorses(s.Identity.ID()) {
		return problem.Usage("this passphrase has claimed too many appliances. Change it, which forgets the removed ones.")
	}
	return s.adopt(ctx, record, grant)
}

// unlockAny returns the key that a passphrase has in one of the records, with all that they prove about its owner. A member
// may have an outdated record, so a passphrase that another shows to be former unlocks nothing.
func (s *Service) unlockAny(passphrase string, records []certs.Ownership) (certs.Ownership, *certs.OwnerKey, error) {
	for _, candidate := range records {
		key, err := s.unlock(candidate, passphrase)
		if errors.Is(err, certs.ErrNotOwner) {
			continue
		}
		if err != nil {
			return certs.Ownership{}, nil, err
		}
		merged := candidate.WithoutEndorsements()
		for _, record := range records {
			merged = merged.Merge(record)
		}
		if merged.KeyID() == key.ID() {
			return merged, key, nil
		}
	}
	return certs.Ownership{}, nil, certs.ErrNotOwner
}

func silentOf(replies []Reply) (names []string) {
	for _, reply := range replies {
		if reply.Err != nil {
			names = append(names, reply.Peer.Name)
		}
	}
	return names
}

// Create is like Reset, but fails with problem.CodePassphraseNeeded if the mesh may have an owner already.
func (s *Service) Create(ctx context.Context, grant state.Grant) (passphrase string, err error) {
	replies := s.exchangeWith(ctx, s.members())
	if i := slices.IndexFunc(replies, func(r Reply) bool { return r.record.Exists() }); i >= 0 {
		return "", problem.Fail(problem.CodePassphraseNeeded, "owned", replies[i].Peer.Name, "here", s.Name())
	}
	if silent := silentOf(replies); len(silent) > 0 {
		return "", problem.Fail(problem.CodePassphraseNeeded, "silent", silent)
	}
	return s.Reset(ctx, grant)
}

// Reset gives this appliance, and no other, a new owner. It returns the passphrase.
func (s *Service) Reset(ctx context.Context, grant state.Grant) (passphrase string, err error) {
	passphrase, key, err := certs.NewOwnerKey()
	if err != nil {
		return "", err
	}
	return passphrase, s.adopt(ctx, certs.NewOwnership(key).Endorse(key, s.Identity.ID()), grant)
}

// Release ends the ownership of this appliance. Its grants and its trust stay.
func (s *Service) Release(ctx context.Context) error {
	return s.adopt(ctx, certs.Ownership{}, state.Grant{})
}

// Choose changes the grant for the owner's other appliances.
func (s *Service) Choose(ctx context.Context, grant state.Grant) error {
	err := s.change(func(_ *state.Tx, o *state.Owner) error {
		choose(o, grant)
		return nil
	})
	if err != nil {
		return err
	}
	s.exchangeWith(ctx, s.members())
	return nil
}

func choose(o *state.Owner, grant state.Grant) {
	if o.Grant.Pool != grant.Pool {
		o.Welcomed = nil
	}
	o.Grant = grant
}

// adopt stores a record, and tells the members that answer. Run tells the others later.
func (s *Service) adopt(ctx context.Context, record certs.Ownership, grant state.Grant) error {
	err := s.change(func(_ *state.Tx, o *state.Owner) error {
		o.Record = record
		o.Left = nil
		choose(o, grant)
		return nil
	})
	if err != nil {
		return err
	}
	s.revise()
	s.exchangeWith(ctx, s.reachable())
	return nil
}

// reachable returns the members that are not known to be off.
func (s *Service) reachable() []state.Peer {
	return slices.DeleteFunc(s.members(), func(p state.Peer) bool { return s.Peers.Get(p.ID).IsKnownOffline() })
}

// ChangePassphrase replaces the passphrase on all of the owner's appliances. It calls show with the new one first, and
// changes nothing if that fails. An appliance whose Reply has an error gets the change when it meets another one.
func (s *Service) ChangePassphrase(ctx context.Context, current *Key, show func(passphrase string) error) ([]Reply, error) {
	// An outdated record would drop the appliances that it lacks, or give one key two successors.
	s.exchangeWith(ctx, s.reachable())
	if !current.IsCurrent() {
		return nil, problem.Fail(problem.CodeWrongPassphrase, "here", s.Name())
	}
	passphrase, next, err := certs.NewOwnerKey()
	if err != nil {
		return nil, err
	}
	if err := show(passphrase); err != nil {
		return nil, err
	}
	var others []state.Peer
	err = s.change(func(_ *state.Tx, o *state.Owner) error {
		if o.Record.KeyID() != current.key.ID() {
			return problem.Fail(problem.CodeWrongPassphrase, "here", s.Name())
		}
		others = s.othersOf(*o)
		former := o.Record
		o.Record = former.Succeed(current.key, next)
		for _, p := range append([]state.Peer{{ID: s.Identity.ID()}}, others...) {
			o.Record = o.Record.EndorseSuccessor(next, p.ID, former.PredecessorOf(p.ID))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	replies := s.exchangeWith(ctx, others)
	for i, reply := range replies {
		replies[i].Err = reply.refusal(next.ID())
	}
	return replies, nil
}

// refusal returns an error unless the member has answered, and accepts the key.
func (r Reply) refusal(key certs.ID) error {
	switch {
	case r.Err != nil:
		return r.Err
	case r.isOutdated:
		return problem.Fail(problem.CodeNotOwned, "outdated", r.Peer.Name)
	case !r.record.Exists():
		return problem.Fail(problem.CodeNotOwned, "unowned", r.Peer.Name)
	case r.record.KeyID() != key:
		return problem.Fail(problem.CodeNotOwned, "foreign", r.Peer.Name)
	}
	return nil
}
