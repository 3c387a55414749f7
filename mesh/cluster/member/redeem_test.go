package member

import (
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

func TestRefuseInvite_Codes(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	joiner, other := certs.ID{1}, certs.ID{2}
	open := state.Invite{Created: now.Add(-time.Minute), Expires: now.Add(time.Minute), TriesLeft: InviteTries}
	for name, c := range map[string]struct {
		change func(*state.Invite)
		absent bool
		code   wire.RefusalCode
	}{
		"open":                     {func(*state.Invite) {}, false, ""},
		"the last try":             {func(i *state.Invite) { i.TriesLeft = 1 }, false, ""},
		"unknown":                  {func(*state.Invite) {}, true, wire.InviteUnknown},
		"expired just now":         {func(i *state.Invite) { i.Expires = now }, false, wire.InviteExpired},
		"the clock was set back":   {func(i *state.Invite) { i.Created = now.Add(time.Second) }, false, wire.InviteExpired},
		"too many failed attempts": {func(i *state.Invite) { i.TriesLeft = 0 }, false, wire.BadProof},
		"retry by the joiner":      {func(i *state.Invite) { i.UsedBy = joiner }, false, ""},
		"used by another":          {func(i *state.Invite) { i.UsedBy = other }, false, wire.InviteUsed},
		"retry after expiry": {
			func(i *state.Invite) { i.UsedBy, i.Expires = joiner, now }, false, wire.InviteExpired,
		},
	} {
		inv := open
		c.change(&inv)
		refusal := refuseInvite(inv, !c.absent, joiner, now)
		if refusal == nil && c.code != "" || refusal != nil && refusal.Code != c.code {
			t.Errorf("%s: %v, want code %q", name, refusal, c.code)
		}
	}
}
