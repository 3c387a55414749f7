package web

import (
	"net/url"
	"slices"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

func TestPolicyEditor_KeepsPoolLabelsWithSpaces(t *testing.T) {
	const offered, unplugged = "nas-b:My Passport", "nas-a:Old disk, red"
	choices := policyChoices{pools: []control.Pool{{Appliance: "nas-b", Name: "My Passport"}}}
	e, fields := newPolicyEditor(control.Policy{To: []string{unplugged}}, choices)
	places := fields[slices.IndexFunc(fields, func(f *form.Field) bool { return f.Name == "targets" })]

	text := places.Group.Join(url.Values{"mode": {"some"}, "ticked": {offered}, "other": {unplugged + "\r\nnas-c, nas-d:usb"}})
	if err := places.Read(places.Label, text); err != nil {
		t.Fatal(err)
	}
	if want := []string{unplugged, offered, "nas-c", "nas-d:usb"}; !slices.Equal(e.req.To, want) {
		t.Errorf("targets = %q, want %q", e.req.To, want)
	}
}
