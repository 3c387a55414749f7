package control

import "testing"

func TestSilences_CanBeReadRepeatedly(t *testing.T) {
	ctx, all := WithSilences(t.Context())
	NoteSilence(ctx, Silence{Appliance: "nas-b"})
	NoteSilence(ctx, Silence{Appliance: "nas-b"})
	for range 2 {
		if got := all(); len(got) != 1 || got[0].Appliance != "nas-b" {
			t.Errorf("got %+v", got)
		}
	}
}
