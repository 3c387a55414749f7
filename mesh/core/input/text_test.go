package input

import "testing"

func TestRateText_RepeatsTheUsualSpellings(t *testing.T) {
	for _, text := range []string{"100 Mbit/s", "50 Mbit/s", "10MB", "500KB", "1100KB", "5000K", "2M", "off"} {
		if rate, err := Rate("limit", text); err != nil || RateText(rate) != text {
			t.Errorf("%q became %q, %v", text, RateText(rate), err)
		}
	}
}
