package target

import (
	"testing"

	"btrmesh/btrfs/receive"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

func TestAdmission_RequiresGrant(t *testing.T) {
	offer := wire.Offer{Share: "photos", Pool: "tank"}
	for name, c := range map[string]struct {
		a    admission
		want wire.RefusalCode
	}{
		"granted":                {admission{poolFound: true, granted: true}, ""},
		"granted by name":        {admission{poolFound: true, granted: true, grant: state.Grant{Shares: []string{"music", "photos"}}}, ""},
		"another share":          {admission{poolFound: true, granted: true, grant: state.Grant{Shares: []string{"music"}}}, wire.NotGranted},
		"not granted":            {admission{poolFound: true}, wire.NotGranted},
		"no such pool":           {admission{granted: true}, wire.PoolNotFound},
		"service off":            {admission{poolFound: true, granted: true, serviceOff: true}, wire.ServiceOff},
		"nothing is right":       {admission{serviceOff: true}, wire.ServiceOff},
		"neither pool nor grant": {admission{}, wire.PoolNotFound},
	} {
		c.a.offer = offer
		no := c.a.decide()
		if no == nil && c.want != "" || no != nil && (no.Code != c.want || no.Text == "") {
			t.Errorf("%s: %v, want %s", name, no, c.want)
		}
	}
}

func TestAdmission_ModifiedReplicaNeedsFullRun(t *testing.T) {
	sound, changed := receive.Received{}, receive.Received{Modified: true}
	for name, c := range map[string]struct {
		full  bool
		snaps []receive.Received
		want  bool
	}{
		"empty":               {false, nil, true},
		"sound":               {false, []receive.Received{sound, sound}, true},
		"an old one changed":  {false, []receive.Received{changed, sound}, true},
		"the newest changed":  {false, []receive.Received{sound, changed}, false},
		"changed, full asked": {true, []receive.Received{changed}, true},
	} {
		a := admission{offer: wire.Offer{Full: c.full}}
		if no := a.judge(receive.Replica{Snapshots: c.snaps}); (no == nil) != c.want {
			t.Errorf("%s: %v", name, no)
		}
	}
}
