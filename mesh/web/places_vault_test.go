package web

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/web/form"
	"btrmesh/vault/s3"
)

func TestPlaces_ListsVaultsAsPlaces(t *testing.T) {
	st := meshOfPlaces(2)
	st.Send = []control.Task{{Enabled: true, Pool: "tank", Target: "nas-0", TargetPool: "vault/cloud"}}
	st.MeshTasks = []control.MeshTask{{Appliance: "nas-1", Enabled: true, Target: "nas-1", TargetPool: "vault/usb"}}
	unconfirmed := control.CopyHealth{State: copystate.Uncounted, Reason: copystate.ReasonKeyUnconfirmed}
	st.Protection = []control.Protection{{Copies: []control.Copy{{Appliance: "nas-1", Pool: "vault/usb", Health: unconfirmed}}}}
	st.Disks = []control.Disk{{Appliance: "nas-0", Pool: "vault/safe", State: control.DiskAway}}
	vaults := []control.Vault{
		{Name: "cloud", Pool: "vault/cloud", IsBucket: true, State: control.VaultOK},
		{Name: "safe", Pool: "vault/safe", State: control.VaultUnavailable},
	}
	var got []string
	for _, p := range placesIn(st, vaults) {
		got = append(got, fmt.Sprintf("%s|%s|%s|%d", p.Name, p.Icon(), p.State, p.Out))
	}
	want := []string{
		"nas-0|nas|Online|0", "cloud|vault|Reachable|1", "safe|vault|Away|0", "nas-1|nas|Online|0", "usb of nas-1|vault|Key not confirmed|0",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVaultAccess_Credentials(t *testing.T) {
	const bucket = "s3:https://s3.example.org/bucket"
	for name, c := range map[string]struct {
		known, location, access, secret, region string
		isRefused                               bool
		want                                    string
	}{
		"directory":        {location: "/mnt/usb"},
		"no credentials":   {location: bucket, isRefused: true},
		"no secret":        {known: bucket, location: bucket, access: "id", isRefused: true},
		"keeps the stored": {known: bucket, location: bucket},
		"another server":   {known: bucket, location: bucket + "2", isRefused: true},
		"a region alone":   {known: bucket, location: bucket, region: "eu", isRefused: true},
		"a second line":    {location: bucket, access: "id", secret: "a\nb", isRefused: true},
		"punctuation survives": {
			location: bucket, access: " id ", secret: `a #b"=/+`, region: "eu",
			want: "AWS_ACCESS_KEY_ID='id'\nAWS_SECRET_ACCESS_KEY='a #b\"=/+'\nAWS_REGION='eu'\n",
		},
	} {
		a := &vaultAccess{knownLocation: c.known}
		f := form.State{Form: &form.Form{Fields: append(a.locationFields(), a.credentialFields()...)}}
		err := f.Parse(url.Values{"location": {c.location}, "access-key": {c.access}, "secret-key": {c.secret}, "region": {c.region}}, true)
		if (err != nil) != c.isRefused {
			t.Errorf("%s: %v", name, err)
		}
		got := a.request().Credentials
		if err == nil && got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if _, err := s3.ParseCredentials([]byte(got)); c.want != "" && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
