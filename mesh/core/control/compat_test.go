package control_test

import (
	"encoding/json"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
)

func TestJSON_KeepsTwinFields(t *testing.T) {
	for want, value := range map[string]any{
		`"twins":[{"appliance":"nas-b"}]`: control.Status{Duplicates: []control.Duplicate{{Appliance: "nas-b"}}},
		`"twin":true`:                     control.MemberChange{Duplicate: true},
	} {
		if got, err := json.Marshal(value); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
