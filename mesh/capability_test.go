package mesh

import "testing"

func TestOldKernel_WarnsBeforeLinux61(t *testing.T) {
	for release, old := range map[string]bool{
		"5.10.0-46-amd64": true, "5.15.0-130-generic": true, "6.0.19": true,
		"6.1.0-58-amd64": false, "6.12.121+deb13-amd64": false, "6.18-rc3": false, "7.0.0": false,
	} {
		if got := len(oldKernel(release)) > 0; got != old {
			t.Errorf("Linux %s: warned %t", release, got)
		}
	}
}
