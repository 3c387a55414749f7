package member

import (
	"errors"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
)

const (
	// InviteTries is the number of wrong secrets after which an invite is closed.
	InviteTries = 5
	// inviteRetention is how long an expired invite is kept, so that a late joiner learns why it is refused.
	inviteRetention = time.Hour
)

// NewInvite creates an invite that gives the joiner grant; a grant without a pool gives no access.
// Only the second result contains the code, which is never stored. The first invite creates the
// mesh.
func (r *Registry) NewInvite(life time.Duration, grant state.Grant) (state.Invite, certs.Invite, error) {
	if err := r.ensureMesh(); err != nil {
		return state.Invite{}, certs.Invite{}, err
	}
	inv, err := certs.NewInvite(r.me)
	if err != nil {
		return state.Invite{}, certs.Invite{}, err
	}
	now := r.cfg.Now()
	kept := state.Invite{
		ID: inv.ID, Number: 1, Key: inv.Key(), Created: now, Expires: now.Add(life), TriesLeft: InviteTries,
		Grant: grant,
	}
	err = r.cfg.Store.Update(func(tx *state.Tx) error {
		if err := deleteEndedInvites(tx, now); err != nil {
			return err
		}
		others, err := tx.Invites()
		for _, other := range others {
			kept.Number = max(kept.Number, other.Number+1)
		}
		return errors.Join(err, tx.PutInvite(kept))
	})
	return kept, inv, err
}

// ended reports whether an invite has expired and its retention period has passed.
func ended(inv state.Invite, now time.Time) bool {
	inv.Expires = inv.Expires.Add(inviteRetention)
	return inv.Expired(now)
}

func deleteEndedInvites(tx *state.Tx, now time.Time) error {
	all, err := tx.Invites()
	for _, inv := range all {
		if ended(inv, now) {
			err = errors.Join(err, tx.DeleteInvite(inv.ID))
		}
	}
	return err
}

// Pairing reports whether connections from non-members are accepted. It is called for each of
// their handshakes. Used invites count, so that the joiner can retry and any other appliance
// learns who used the invite.
func (r *Registry) Pairing() bool {
	all, err := state.Read(r.cfg.Store, (*state.Tx).Invites)
	return err == nil && slices.ContainsFunc(all, func(inv state.Invite) bool { return !ended(inv, r.cfg.Now()) })
}

// InviteKeys returns the keys of the invites for which Pairing accepts connections.
func (r *Registry) InviteKeys() ([]certs.ProofKey, error) {
	all, err := state.Read(r.cfg.Store, (*state.Tx).Invites)
	var keys []certs.ProofKey
	for _, inv := range all {
		if !ended(inv, r.cfg.Now()) {
			keys = append(keys, inv.Key)
		}
	}
	return keys, err
}
