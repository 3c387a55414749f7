package roster

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/view"
	"btrmesh/state"
)

// Invite creates an invite. Its code appears only in the result.
func (svc *Service) Invite(life time.Duration, grant state.Grant) (control.Invite, error) {
	rec, inv, err := svc.Members.NewInvite(life, grant)
	if err != nil {
		return control.Invite{}, err
	}
	event.InviteOpened(rec.Number, rec.Expires).Publish(svc.Log)
	shown := svc.shownInvite(rec)
	shown.Code = inv.Code()
	return shown, nil
}

func (svc *Service) shownInvite(rec state.Invite) control.Invite {
	shown := control.Invite{
		Number: rec.Number, Appliance: svc.Name(), ApplianceID: svc.Me.String(), Address: svc.View.Address(),
		CreatedAt: rec.Created, ExpiresAt: rec.Expires,
		ReceiveInto: rec.Grant.PoolName, QuotaBytes: view.UnlessZero(rec.Grant.QuotaBytes),
		State: inviteState(rec, svc.Now()),
	}
	if !rec.UsedBy.IsZero() {
		shown.UsedBy = &control.Joiner{
			Name: svc.Peers.NameOf(rec.UsedBy), ID: rec.UsedBy.String(), Address: rec.UsedFrom, At: rec.UsedAt,
		}
	}
	return shown
}

func inviteState(rec state.Invite, now time.Time) string {
	switch {
	case !rec.UsedBy.IsZero():
		return control.UsedInvite
	case rec.TriesLeft == 0:
		return control.RevokedInvite
	case rec.Expired(now):
		return control.ExpiredInvite
	}
	return control.OpenInvite
}

// Invites lists the open invites.
func (svc *Service) Invites() ([]control.Invite, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Invites)
	slices.SortFunc(all, func(a, b state.Invite) int { return cmp.Compare(a.Number, b.Number) })
	list := []control.Invite{}
	for _, rec := range all {
		if inviteState(rec, svc.Now()) == control.OpenInvite {
			list = append(list, svc.shownInvite(rec))
		}
	}
	return list, err
}

// InviteNumber returns the invite with the given number, without its code.
func (svc *Service) InviteNumber(number uint64) (control.Invite, error) {
	rec, err := state.Read(svc.Store, func(tx *state.Tx) (state.Invite, error) { return numberedInvite(tx, number) })
	return svc.shownInvite(rec), err
}

func numberedInvite(tx *state.Tx, number uint64) (state.Invite, error) {
	all, err := tx.Invites()
	if i := slices.IndexFunc(all, func(rec state.Invite) bool { return rec.Number == number }); i >= 0 {
		return all[i], nil
	}
	return state.Invite{}, cmp.Or(err, error(fail.InviteNotFound(number)))
}

// RevokeInvite closes an open invite.
func (svc *Service) RevokeInvite(number uint64) (control.Invite, error) {
	var shown control.Invite
	err := svc.Store.Update(func(tx *state.Tx) error {
		rec, err := numberedInvite(tx, number)
		if err != nil {
			return err
		}
		if inviteState(rec, svc.Now()) != control.OpenInvite {
			return fail.InviteNotFound(number)
		}
		rec.TriesLeft = 0
		shown = svc.shownInvite(rec)
		return tx.PutInvite(rec)
	})
	return shown, err
}
