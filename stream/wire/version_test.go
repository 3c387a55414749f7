package wire

import "testing"

func TestIsTooOld_Versions(t *testing.T) {
	for want, versions := range map[bool][]string{
		true:  {"0.1.0-dev", "0.1.0-dev+eca60df0123a", "0.9.0", "1.0.0", "1.1.0", "1.2.0", "1.2.0+6018cfc70123.dirty", "1.2.99"},
		false: {"1.3.0", "1.3.0+e39943f60123.dirty", "1.3.0~rc1", "1.10.0", "2.0.0-dev", "10.0.0", "test", "", "1", "6018cfc7"},
	} {
		for _, version := range versions {
			if got := IsTooOld(version); got != want {
				t.Errorf("IsTooOld(%q) = %t, want %t", version, got, want)
			}
		}
	}
}
