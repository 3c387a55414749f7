package roster

import (
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

func TestInviteState_AllStates(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	open := state.Invite{Created: now.Add(-time.Minute), Expires: now.Add(time.Minute), TriesLeft: 1}
	for want, change := range map[string]func(*state.Invite){
		control.OpenInvite:    func(*state.Invite) {},
		control.ExpiredInvite: func(i *state.Invite) { i.Expires = now },
		control.RevokedInvite: func(i *state.Invite) { i.TriesLeft = 0 },
		control.UsedInvite:    func(i *state.Invite) { i.UsedBy, i.Expires = certs.ID{1}, now },
	} {
		inv := open
		change(&inv)
		if got := inviteState(inv, now); got != want {
			t.Errorf("shown as %s, want %s", got, want)
		}
	}
}
