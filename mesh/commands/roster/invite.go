package roster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
)

// InviteState says whether an invite can still be used.
type InviteState uint8

// The states of an invite.
const (
	InviteOpen InviteState = iota
	InviteUsed
	InviteRevoked
	InviteExpired
)

// StateOf returns the state of an invite at a time.
func StateOf(invite state.Invite, now time.Time) InviteState {
	switch {
	case !invite.UsedBy.IsZero():
		return InviteUsed
	case invite.TriesLeft == 0:
		return InviteRevoked
	case invite.Expired(now):
		return InviteExpired
	}
	return InviteOpen
}

// AwaitsJoiner reports whether the appliance that used an invite has yet to confirm its admission, and still has time for that.
func (svc *Service) AwaitsJoiner(invite state.Invite) bool {
	if invite.UsedBy.IsZero() || invite.Expired(svc.Now()) {
		return false
	}
	_, wasRemoved := svc.Members.Removed(invite.UsedBy)
	return !wasRemoved && !svc.Members.Has(invite.UsedBy)
}

// Invite creates an invite. Its code is not stored. Unless replaces is zero, the joiner succeeds that appliance.
func (svc *Service) Invite(life time.Duration, grant state.Grant, replaces certs.ID) (invite state.Invite, code string, err error) {
	invite, secret, err := svc.Members.NewInvite(life, grant)
	if err != nil {
		return state.Invite{}, "", err
	}
	if !replaces.IsZero() {
		invite.Replaces = replaces
		if err := svc.Store.Update(func(tx *state.Tx) error { return tx.PutInvite(invite) }); err != nil {
			return state.Invite{}, "", fmt.Errorf("store the invite: %w", err)
		}
	}
	event.InviteOpened(invite.Number, invite.Expires).Publish(svc.Log)
	return invite, secret.Code(), nil
}

// Invites lists the open invites by number.
func (svc *Service) Invites() ([]state.Invite, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Invites)
	if err != nil {
		return nil, fmt.Errorf("read invites: %w", err)
	}
	slices.SortFunc(all, func(a, b state.Invite) int { return cmp.Compare(a.Number, b.Number) })
	return seq.Filter(all, func(invite state.Invite) bool { return StateOf(invite, svc.Now()) == InviteOpen }), nil
}

// InviteNumber returns the invite with the given number.
func (svc *Service) InviteNumber(number uint64) (state.Invite, error) {
	return state.Read(svc.Store, func(tx *state.Tx) (state.Invite, error) { return numberedInvite(tx, number) })
}

func numberedInvite(tx *state.Tx, number uint64) (state.Invite, error) {
	all, err := tx.Invites()
	if err != nil {
		return state.Invite{}, fmt.Errorf("read invites: %w", err)
	}
	i := slices.IndexFunc(all, func(invite state.Invite) bool { return invite.Number == number })
	if i < 0 {
		return state.Invite{}, fail.InviteNotFound(number)
	}
	return all[i], nil
}

// RevokeInvite closes an open invite.
func (svc *Service) RevokeInvite(number uint64) (state.Invite, error) {
	var invite state.Invite
	err := svc.Store.Update(func(tx *state.Tx) (err error) {
		if invite, err = numberedInvite(tx, number); err != nil {
			return err
		}
		if StateOf(invite, svc.Now()) != InviteOpen {
			return fail.InviteNotFound(number)
		}
		invite.TriesLeft = 0
		return tx.PutInvite(invite)
	})
	if err != nil {
		return state.Invite{}, err
	}
	return invite, nil
}
