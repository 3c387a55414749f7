package apiview

import "testing"

func TestWithoutPort_OmitsDefaultPort(t *testing.T) {
	for given, want := range map[string]string{
		"10.0.0.1:7945": "10.0.0.1", "10.0.0.1:1": "10.0.0.1:1", "": "", "[fd00::1]:7945": "fd00::1", "nas-b": "nas-b",
	} {
		if got := WithoutPort(given); got != want {
			t.Errorf("%q is shown as %q, want %q", given, got, want)
		}
	}
}
