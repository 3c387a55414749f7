package roster

import (
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
)

func TestInviteState_AllStates(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	open := state.Invite{Created: now.Add(-time.Minute), Expires: now.Add(time.Minute), TriesLeft: 1}
	for want, change := range map[InviteState]func(*state.Invite){
		InviteOpen:    func(*state.Invite) {},
		InviteExpired: func(i *state.Invite) { i.Expires = now },
		InviteRevoked: func(i *state.Invite) { i.TriesLeft = 0 },
		InviteUsed:    func(i *state.Invite) { i.UsedBy, i.Expires = certs.ID{1}, now },
	} {
		inv := open
		change(&inv)
		if got := StateOf(inv, now); got != want {
			t.Errorf("state is %d, want %d", got, want)
		}
	}
}
