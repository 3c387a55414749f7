package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/runs"
)

func TestRateMeter_AveragesLastTenSeconds(t *testing.T) {
	start := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	var m runs.RateMeter
	at := func(seconds int, bytes int64) float64 {
		return m.Rate(start.Add(time.Duration(seconds)*time.Second), bytes)
	}
	for _, c := range []struct {
		seconds int
		bytes   int64
		want    float64
	}{
		{0, 0, 0},
		{0, 5, 0},
		{1, 100, 100},
		{2, 200, 100},
		{12, 200, 0},
		{13, 300, 100. / 11},
		{60, 300, 0},
		{61, 1300, 1000. / 48},
	} {
		if got := at(c.seconds, c.bytes); got < c.want*0.99 || got > c.want*1.01+0.001 {
			t.Errorf("at %d s: %g bytes/s, want %g", c.seconds, got, c.want)
		}
	}
	if len(m.Seen) > 3 {
		t.Errorf("%d samples are kept", len(m.Seen))
	}
}

func TestAddress_CleanAndFormat(t *testing.T) {
	given := []string{"10.0.0.1:7945", "nas-b:7945", "", "[fd00::1]:7945", "10.0.0.1", "10.0.0.1:99999", "fd00::1:7945"}
	if got, want := peers.CleanAddresses(given), []string{"10.0.0.1:7945", "[fd00::1]:7945"}; !slices.Equal(got, want) {
		t.Errorf("addresses are %q, want %q", got, want)
	}
	for given, want := range map[string]string{
		"10.0.0.1:7945": "10.0.0.1", "10.0.0.1:1": "10.0.0.1:1", "": "", "[fd00::1]:7945": "fd00::1", "nas-b": "nas-b",
	} {
		if got := view.WithoutPort(given); got != want {
			t.Errorf("%q is shown as %q, want %q", given, got, want)
		}
	}
}

func TestFullAddress_OptionalPortAndBrackets(t *testing.T) {
	for given, want := range map[string]string{
		"nas-b": "nas-b:7945", "nas-b.example:1": "nas-b.example:1", "müller": "müller:7945",
		"10.0.0.1": "10.0.0.1:7945", "10.0.0.1:1": "10.0.0.1:1",
		"fd00::1": "[fd00::1]:7945", "[fd00::1]": "[fd00::1]:7945", "[fd00::1]:1": "[fd00::1]:1",
		"fe80::1%eth0": "[fe80::1%eth0]:7945", "[fe80::1%eth0]": "[fe80::1%eth0]:7945",
		"[fe80::1%eth0]:1": "[fe80::1%eth0]:1",

		"": "", ":1": "", "nas-b:": "", "nas-b:0": "", "nas-b:99999": "", "nas-b:http": "", "a:b:c": "",
		"[fd00::1": "", "fd00::1]": "", "[[fd00::1]]": "",
		"http://nas-b": "", "nas-b/": "", "root@nas-b": "", "nas b": "", "[]": "", "[]:1": "", "nas-b%eth0": "",
		strings.Repeat("x", 256): "",
	} {
		got, err := peers.FullAddress(given)
		if got != want {
			t.Errorf("%q becomes %q, want %q", given, got, want)
		}
		if want == "" {
			wantCode(t, err, control.CodeBadAddress)
		}
	}
}
