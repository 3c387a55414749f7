package warning

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func TestApplianceConditions_Protocol(t *testing.T) {
	for _, tt := range []struct {
		state    string
		protocol int64
		want     string
	}{
		{control.Incompatible, 1, "upgrade btrmesh on nas-b."},
		{control.Incompatible, 3, "version 0.1.0-dev) is too old to replicate with this appliance: upgrade btrmesh on nas-b."},
		{control.Incompatible, 9, "upgrade btrmesh on this appliance."},
		{control.Offline, 1, "is offline"},
		{control.Offline, 3, "is offline"},
	} {
		peer := control.Appliance{Name: "nas-b", Version: "0.1.0-dev", State: tt.state, Protocol: tt.protocol}
		got := applianceConditions(peer, time.Now(), time.UTC)
		if len(got) != 1 || !strings.Contains(got[0].Text.String(), tt.want) {
			t.Errorf("%s with protocol %d: %+v, want %q", tt.state, tt.protocol, got, tt.want)
		}
	}
}
